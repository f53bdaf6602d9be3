#!/usr/bin/env bash
# The shell of Confluent's image, which takes the server as its first argument.
if (($# == 0)); then
  echo 'Usage: zookeeper-shell HOST:PORT[/CHROOT] [-zk-tls-config-file FILE] [COMMAND...]' >&2
  exit 1
fi
[[ $2 != -zk-tls-config-file ]] || set -- "$1" --client-configuration "${@:3}"
export QUOLL_CLIENT_JVMFLAGS=$KAFKA_OPTS
exec "$(dirname "$(readlink -f "$0")")/../bin/zkCli.sh" --server "$@"
