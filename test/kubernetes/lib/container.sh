#!/bin/sh
# Runs as PID 1 of new mount and PID namespaces: container.sh ROOT MODE SOURCE:TARGET... -- COMMAND...
# MODE is ro or rw, for the root directory itself. The mounts are invisible outside.
set -eu
root=$1 mode=$2
shift 2
mount --bind "$root" "$root"
while [ "$1" != -- ]; do
  mount --rbind "${1%%:*}" "$root${1#*:}"
  shift
done
shift
mount -t proc proc "$root/proc"
mount -o "remount,bind,$mode" "$root"
exec unshare --root "$root" "$@"
