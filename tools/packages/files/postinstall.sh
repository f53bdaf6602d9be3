#!/bin/sh
# Starts and restarts nothing, because a restart must wait for `quoll safe-to-stop`.
set -e

getent group quoll >/dev/null || groupadd --system quoll
getent passwd quoll >/dev/null || useradd --system --gid quoll --no-create-home \
  --home-dir /var/lib/quoll --shell /usr/sbin/nologin --comment Quoll quoll

# A link may lead to a volume that is not mounted now.
exists() { [ -e "$1" ] || [ -L "$1" ]; }

# The package does not own these directories, so no upgrade or removal changes them. The server
# must own its configuration, because a reconfig rewrites it.
exists /var/lib/quoll || install -d -o quoll -g quoll -m 0700 /var/lib/quoll
exists /var/log/quoll || install -d -o quoll -g quoll -m 0750 /var/log/quoll
if ! exists /etc/quoll; then
  install -d -m 0750 /etc/quoll
  install -o quoll -g quoll -m 0640 /usr/lib/quoll/zoo_sample.cfg /etc/quoll/zoo.cfg
  chown quoll:quoll /etc/quoll
fi

# A unit that was copied by hand searches PATH, so even a restart would run the old version.
if [ -e /usr/local/bin/quoll ] &&
  [ "$(readlink -f /usr/local/bin/quoll)" != "$(readlink -f /usr/bin/quoll)" ]; then
  echo '/usr/local/bin/quoll hides the version of this package. Remove it before you restart Quoll.'
fi

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if systemctl is-active --quiet quoll; then
    echo 'Quoll keeps running its previous version until you run: systemctl restart quoll'
    echo 'In an ensemble, first check: quoll safe-to-stop --config /etc/quoll/zoo.cfg'
  fi
fi
