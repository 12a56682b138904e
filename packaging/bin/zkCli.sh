#!/usr/bin/env bash
# Stands in for ZooKeeper's zkCli.sh: see `quoll zkcli --help`. The flags can hold passwords, so
# they are passed in the environment.
ZOOBINDIR=$(dirname "$(readlink -f "$0")")
# shellcheck source=zkEnv.sh
. "$ZOOBINDIR/zkEnv.sh" || exit 1

QUOLL_JVM_FLAGS="${CLIENT_JVMFLAGS:-} ${JVMFLAGS:-}" exec "$QUOLL" zkcli "$@"
