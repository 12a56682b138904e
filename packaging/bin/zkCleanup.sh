#!/usr/bin/env bash
# Stands in for ZooKeeper's zkCleanup.sh: see `quoll purge --help`.
ZOOBINDIR=$(dirname "$(readlink -f "$0")")
# shellcheck source=zkEnv.sh
. "$ZOOBINDIR/zkEnv.sh" || exit 1

[ $# -ne 2 ] || set -- "$ZOOCFG" "$@"
if [ $# -ne 3 ] || [ "$2" != -n ]; then
	echo "Usage: $0 [--config <conf-dir>] [<data-dir>] -n <snapshots to keep>" >&2
	exit 1
fi
"$QUOLL" purge --keep="$3" -- "$1" || exit 1
