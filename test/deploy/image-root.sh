#!/usr/bin/env bash
# Runs a script in a directory that is laid out like the image, with a quoll that prints its uid.
#   unshare --mount --pid --net --fork bash image-root.sh DIRECTORY DEPLOY NODE SCRIPT
set -e
umask 022
mount -t tmpfs -o mode=755 tmpfs "$1"
cd "$1"
mkdir -p usr proc dev etc mnt run opt/quoll/dist var/lib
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
cp "$2"/../dist/image-start.cjs opt/quoll/dist
cat >opt/quoll/bin/node <<'END'
#!/bin/sh
case $1 in */image-start.cjs) exec /node/bin/node "$@" ;; esac
echo "$3 as $(id -u)"
END
install opt/quoll/docker/bitnami-entrypoint.sh entrypoint.sh
install opt/quoll/docker/run.sh run.sh
install -D opt/quoll/docker/run.sh etc/confluent/docker/run
mkdir node
mount --bind -o ro "${3%/bin/node}" node
echo '#!/usr/bin/env /opt/quoll/docker/node.sh' >opt/quoll/bin/quoll
chmod -R 755 opt/quoll

volume() { for point; do mount -t tmpfs -o mode=755 tmpfs "$point"; done; }
as() { setpriv --reuid="$1" --regid="$1" --clear-groups "${@:2}"; }
owners() { stat -c %u "$@" | xargs; }
export -f volume as owners
PATH=/opt/quoll/bin:/opt/quoll/docker:/usr/bin:/usr/sbin exec chroot . bash -ec "$4"
