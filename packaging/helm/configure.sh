# shellcheck shell=sh
# Writes /conf/zoo.cfg and /data/myid, in each pod's first init container.
set -eu

fail() {
	echo "$*" >&2
	exit 1
}

usual=$(umask)
umask 027 # zoo.cfg may hold secrets, and the pod's containers share a group
{
	printf '%s\n' "$CONFIG"

	# With BOOTSTRAP=true, only the first majority of the voters may bootstrap an empty tree, and that
	# takes all of them. So new servers can never outvote server 1, however many are added at once.
	if [ "$BOOTSTRAP" != true ] || [ "$ID" -gt $((VOTERS / 2 + 1)) ]; then
		echo db.autocreate=false
	else
		echo db.autocreate=true
	fi
	if [ "$BOOTSTRAP" = whenAllEmpty ] && [ "$ID" -le "$VOTERS" ]; then
		echo quoll.bootstrapWhenAllEmpty=true
	fi

	if [ -n "${SUPER_PASSWORD+set}" ]; then
		[ -n "$SUPER_PASSWORD" ] || fail "the password in superuser.secretName is empty"
		hex=$(printf 'super:%s' "$SUPER_PASSWORD" | sha1sum | cut -c1-40 | sed 's/../& /g')
		digest=$(for byte in $hex; do printf '%b' "\\0$(printf %o "0x$byte")"; done | base64)
		echo "DigestAuthenticationProvider.superDigest=super:$digest"
	fi
} >/conf/zoo.cfg
umask "$usual"

if [ ! -s /data/myid ]; then
	echo "$ID" >/data/myid
elif [ "$(tr -d '[:space:]' </data/myid)" != "$ID" ] && [ "$MAINTENANCE" != true ]; then
	fail "this is server $ID, but its volume belongs to server $(cat /data/myid): attach the right volume, or set maintenance=true and correct /data/myid"
fi
