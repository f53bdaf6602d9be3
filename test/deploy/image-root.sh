#!/usr/bin/env bash
# Runs a script in a directory that is laid out like the image, with a quoll that prints its uid.
#   unshare --mount --pid --net --fork bash image-root.sh DIRECTORY DEPLOY SCRIPT
set -e
umask 022
mount -t tmpfs -o mode=755 tmpfs "$1"
cd "$1"
mkdir -p usr proc dev etc mnt opt/quoll var/lib
mount --bind -o ro /usr usr
mount -t proc proc proc
ln -s usr/{bin,sbin,lib,lib64} .
ln -s /proc/self/fd dev/fd
touch dev/null
mount --bind /dev/null dev/null
printf '%s\n' root:x:0:0::/: quoll:x:1000:1000::/: zookeeper:x:1001:1001::/: >etc/passwd
install -d -m 1777 tmp
install -d -o 1000 -g 0 -m 0770 conf data datalog logs bitnami/zookeeper/data var/lib/zookeeper/{data,log}
cp -r "$2"/{bin,docker} opt/quoll
printf '#!/bin/sh\necho "$3 as $(id -u)"\n' >opt/quoll/bin/node
echo '#!/usr/bin/env /opt/quoll/docker/node.sh' >opt/quoll/bin/quoll
chmod -R 755 opt/quoll

volume() { for point; do mount -t tmpfs -o mode=755 tmpfs "$point"; done; }
as() { setpriv --reuid="$1" --regid="$1" --clear-groups "${@:2}"; }
owners() { stat -c %u "$@" | xargs; }
export -f volume as owners
PATH=/opt/quoll/bin:/opt/quoll/docker:/usr/bin:/usr/sbin exec chroot . bash -ec "$3"
