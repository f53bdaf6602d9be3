#!/bin/sh
# Installs the Debian packages that test/interop, test/applications, test/examples, test/differential
# and test/durability need. Only CI runs this: the tests say what is MISSING and install no package.
set -eu
export DEBIAN_FRONTEND=noninteractive

missing=''
for package in \
  btrfs-progs \
  chromium firefox-esr \
  e2fsprogs \
  fish \
  gcc \
  iproute2 \
  krb5-admin-server \
  krb5-kdc \
  krb5-user \
  libc6-dev \
  libcurator-client-java \
  libcurator-discovery-java \
  libcurator-framework-java \
  libcurator-recipes-java \
  libslf4j-java \
  libzookeeper-java \
  libzookeeper-mt-dev \
  nftables \
  openjdk-17-jdk-headless \
  openssl \
  python3-kazoo \
  python3-kerberos \
  python3-pip \
  python3-pure-sasl \
  python3-pytest \
  redis-server \
  strace \
  tmux \
  zookeeper \
  zookeeper-bin \
  zsh; do
  status=$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)
  [ "$status" = installed ] || missing="$missing $package"
done

# The Java of ZooKeeper 3.9 comes from Maven Central.
command -v mvn >/dev/null || missing="$missing maven"

# The Go clients need Go 1.19. Building nFPM, unless it is on PATH, needs 1.21.
command -v go >/dev/null || missing="$missing golang-go"

if [ -n "$missing" ]; then
  apt-get update
  # shellcheck disable=SC2086  # one word for each package
  apt-get install -y --no-install-recommends $missing
fi
