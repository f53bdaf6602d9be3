# Stands in for three machines with systemd, for the manual's procedures. Each machine is the
# directory $SITE/HOST. The test puts /proc/self/cwd before the manual's /etc and /var.

quoll() { "$NODE" "$PROGRAM" "$@"; }

ssh() (
  cd "$SITE/$1"
  shift
  unset QUOLL_TLS_CA QUOLL_TLS_CERT
  eval "$*"
)

scp() {
  local target=${*: -1}
  cp "${@:1:$#-1}" "$SITE/${target%%:*}/${target#*:/proc/self/cwd/}"
}

chown() { test -e "${*: -1}"; }

install() {
  shift 3
  mkdir -p "${@#/proc/self/cwd/}"
}

# Runs the commands of deploy/systemd/quoll.service, but does not ignore their failure.
systemctl() {
  if [ "$1" = restart ]; then quoll safe-to-stop --config etc/quoll/zoo.cfg --timeout 60; fi
  if [ "$1" != start ]; then
    kill "$(cat pid)"
    flock pid true
  fi
  if [ "$1" != stop ]; then
    # These machines share their network, so each must bind to its own address.
    if grep -q ^secureClientPort= etc/quoll/zoo.cfg && ! grep -q ^secureClientPortAddress= etc/quoll/zoo.cfg; then
      printf '\nsecureClientPortAddress=%s\n' "${PWD##*/}" >> etc/quoll/zoo.cfg
    fi
    (flock 9 && exec "$NODE" "$PROGRAM" serve etc/quoll/zoo.cfg) 9>> pid >> log 2>&1 < /dev/null &
    echo $! > pid
  fi
  if [ "$1" = restart ]; then quoll wait --config etc/quoll/zoo.cfg --timeout 60; fi
}
