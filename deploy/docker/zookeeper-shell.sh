#!/usr/bin/env bash
# The shell of Confluent's image, which takes the server as its first argument.
if (($# == 0)); then
  echo 'Usage: zookeeper-shell HOST:PORT[/CHROOT] [COMMAND...]' >&2
  exit 1
fi
exec "$(dirname "$(readlink -f "$0")")/../bin/zkCli.sh" --server "$@"
