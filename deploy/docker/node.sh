#!/bin/bash
# Runs the image's quoll.cjs, whose path is the first argument.
[[ $QUOLL_IMAGE != drop-in || $EUID != 0 || $2 != serve ]] || exec /opt/quoll/docker/entrypoint.sh --as-server "$0" "$@"

# SIGUSR1 would open the debugger. The flag blocks that signal, which `quoll lock` must forward.
[[ " $* " != *' lock '* ]] || exec node "$@"
exec node --disable-sigusr1 "$@"
