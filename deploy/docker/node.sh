#!/usr/bin/env -S -u LC_ALL quoll_locale=${LC_ALL} /bin/bash
# Runs the image's quoll.cjs, whose path is the first argument.

# Bash warns of an LC_ALL that the image lacks, so only the next program gets that variable.
# Debian's sh does not warn, but it drops the variables that have a dot in their names.
run() { exec /usr/bin/env -u quoll_locale ${quoll_locale:+"LC_ALL=$quoll_locale"} "$@"; }

[[ $QUOLL_IMAGE != drop-in || $EUID != 0 || $2 != serve ]] || run /opt/quoll/docker/entrypoint.sh --as-server "$0" "$@"

# Root must not run cached code from a directory that the server can write.
[[ $QUOLL_IMAGE != drop-in || $EUID != 0 ]] || unset NODE_COMPILE_CACHE

# SIGUSR1 would open the debugger. The flag blocks that signal, which `quoll lock` must forward.
[[ " $* " != *' lock '* ]] || run node "$@"
run node --disable-sigusr1 "$@"
