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

# unix_text FILE prints a file without its byte order mark and carriage returns.
unix_text() { LC_ALL=C sed $'1s/^\xef\xbb\xbf//; s/\r$//' "$1"; }

# A file that cannot be read whole may lose security settings, so zkServer.sh will not start a
# server if BAD_ENV_FILE is set.
BAD_ENV_FILE=
# shellcheck source=/dev/null disable=SC2034
for file in zookeeper-env.sh java.env; do
	file=$ZOOCFGDIR/$file
	[ -f "$file" ] || continue
	if [ ! -r "$file" ] || LC_ALL=C grep -qaE $'^(\xff\xfe|\xfe\xff)' "$file" ||
		! unix_text "$file" | "$BASH" -O extglob -n 2>/dev/null; then
		BAD_ENV_FILE=$file
	fi
	if LC_ALL=C grep -qsE $'^\xef\xbb\xbf|\r$' "$file"; then
		. <(unix_text "$file")
	else
		. "$file"
	fi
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
