#!/bin/sh
# Runs the system's chown, with the id 1000 for the owner "zookeeper" if there is no such user.
# Manifests for the official ZooKeeper image name that owner. The image does not add the user,
# because a derived image could then neither add it nor give the id 1000 to a user of its own.
PATH=/usr/bin:/bin

options=
while case $1 in -[cfhvHLPR]*) true ;; *) false ;; esac; do
  options="$options $1"
  shift
done
case $1 in
  zookeeper) owner=1000 ;;
  zookeeper:zookeeper) owner=1000:1000 ;;
  *) owner= ;;
esac
if [ -n "$owner" ] && ! getent passwd zookeeper >/dev/null; then
  shift
  set -- "$owner" "$@"
fi
# shellcheck disable=SC2086
exec chown $options "$@"
