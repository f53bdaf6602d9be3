#!/usr/bin/env bash
# The health check of Confluent's image. It succeeds once a server grants a session.
if [[ $# != 3 || $1 != zk-ready || ! $3 =~ ^[0-9]+$ ]]; then
  echo 'Usage: cub zk-ready CONNECT_STRING TIMEOUT_SECONDS' >&2
  exit 2
fi
# A session needs none of the JVM options, which are meant for the server.
export QUOLL_CLIENT_JVMFLAGS=
# Like Confluent's check, it does not need the chroot to exist.
exec "$(dirname "$(readlink -f "$0")")/../bin/zkCli.sh" \
  --server "${2%%/*}" --wait --timeout "$((10#$3 > 0 ? 10#$3 : 1))s" </dev/null
