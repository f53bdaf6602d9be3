#!/bin/sh
set -e

# V8's code cache, which a server writes if root starts it.
rm -f /usr/lib/quoll/dist/*.cache

# dpkg passes "remove" and rpm 0, unless this is an upgrade.
case $1 in remove | 0) ;; *) exit 0 ;; esac
if [ -d /run/systemd/system ]; then
  systemctl disable --quiet --no-reload quoll || true
  # The quorum may need this server.
  if systemctl is-active --quiet quoll; then
    echo 'Quoll keeps running until you stop it: systemctl stop quoll'
  fi
fi
