# shellcheck shell=sh
# Makes the servers authenticate each other with SASL, in each pod's last init container.
set -eu
umask 027

fail() {
	echo "$*" >&2
	exit 1
}

case ${MODE:-none} in
none) exit 0 ;;
accept) presents=false requires=false ;;
prefer) presents=true requires=false ;;
require) presents=true requires=true ;;
*) fail "the mode in the peers' Secret is not none, accept, prefer or require" ;;
esac
[ -n "${PASSWORD:-}" ] || fail "the password in the peers' Secret is empty"
digest=$(printf %s "$PASSWORD" | sha256sum) # unlike the password, it needs no escaping
digest=${digest%% *}

# A server reads only one JAAS file, so it gets a copy of the one that config names.
own=${OWN_JAAS:-}
own=${own#=}
own=${own#file:}
[ -z "$own" ] || [ -r "$own" ] || fail "$own cannot be read: mount it with extraVolumeMounts, or create it in initContainers"
{
	[ -z "$own" ] || cat "$own"
	module='org.apache.zookeeper.server.auth.DigestLoginModule required'
	printf '\nQuollPeerServer { %s user_quoll="%s"; };\n' "$module" "$digest"
	printf 'QuollPeerLearner { %s username="quoll" password="%s"; };\n' "$module" "$digest"
} >/conf/peers.jaas

{
	grep -Ev '^(zookeeper\.)?(java\.security\.auth\.login\.config=|quorum\.auth\.)' /conf/zoo.cfg
	echo java.security.auth.login.config=/conf/peers.jaas
	echo quorum.auth.server.saslLoginContext=QuollPeerServer
	echo quorum.auth.learner.saslLoginContext=QuollPeerLearner
	echo quorum.auth.enableSasl=true
	echo quorum.auth.learnerRequireSasl=$presents
	echo quorum.auth.serverRequireSasl=$requires
} >/conf/zoo.cfg.new
mv -f /conf/zoo.cfg.new /conf/zoo.cfg
