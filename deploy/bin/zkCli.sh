#!/usr/bin/env bash
# Runs quoll shell with the options of ZooKeeper's zkCli.sh.
built="$(dirname "$(readlink -f "$0")")/../../dist/quoll.cjs"
[[ -z $QUOLL_BIN && -x $built ]] && QUOLL_BIN=$built
exec "${QUOLL_BIN:-quoll}" shell "$@"
