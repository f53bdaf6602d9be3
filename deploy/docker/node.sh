#!/bin/bash
# Runs the image's quoll.cjs, whose path is the first argument. SIGUSR1 would open the debugger.
# The flag blocks that signal, which `quoll lock` must forward.
[[ " $* " != *' lock '* ]] || exec node "$@"
exec node --disable-sigusr1 "$@"
