# shellcheck shell=bash
# Sourced by zkServer.sh, zkCli.sh and zkCleanup.sh, with their arguments. It consumes a leading
# `--config DIR`, reads the environment files that ZooKeeper's scripts read, and sets ZOOCFGDIR,
# ZOOCFG and QUOLL. The caller sets ZOOBINDIR.
if [ "${1:-}" = --config ] && [ $# -ge 2 ]; then
	ZOOCFGDIR=$2
	shift 2
fi
if [ -z "${ZOOCFGDIR:=${ZOO_CONF_DIR:-}}" ]; then
	ZOOCFGDIR=/etc/quoll
	[ ! -d "$ZOOBINDIR/../conf" ] || ZOOCFGDIR=$ZOOBINDIR/../conf
fi
for file in zookeeper-env.sh java.env; do
	# shellcheck source=/dev/null
	[ ! -f "$ZOOCFGDIR/$file" ] || . "$ZOOCFGDIR/$file"
done

# use_config NAME selects a configuration file. A name without a slash is in ZOOCFGDIR.
use_config() {
	case $1 in
	*/*) ZOOCFG=$1 ;;
	*) ZOOCFG=$ZOOCFGDIR/$1 ;;
	esac
}
use_config "${ZOOCFG:-zoo.cfg}"

QUOLL=$ZOOBINDIR/quoll # cron's PATH may not include it
[ -x "$QUOLL" ] || QUOLL=quoll
set -f # do not expand * in JVM flags
