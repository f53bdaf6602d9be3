#!/bin/sh
# Even a purge keeps the user, /var/lib/quoll and /etc/quoll, which may hold the key of a backup.
set -e

[ ! -d /run/systemd/system ] || systemctl daemon-reload || true
