#!/bin/bash
# Runs Quoll with the Node.js of its own folder. Link to this file; a copy cannot find the folder.
quoll_script=$(readlink -f -- "$0") || exit
quoll_folder=${quoll_script%/*/*}
# SIGUSR1 would open the debugger. The flag blocks that signal, which `quoll lock` must forward.
quoll_flags=(--disable-sigusr1)
[[ " $* " != *' lock '* ]] || quoll_flags=()
exec "$quoll_folder/runtime/bin/node" "${quoll_flags[@]}" "$quoll_folder/dist/quoll.cjs" "$@"
