#!/bin/sh
# Installs QEMU's user-mode emulator, and puts Debian's Node.js and koffi for arm64 in .tmp/arm.
set -eu
export DEBIAN_FRONTEND=noninteractive
project="$(cd "$(dirname "$0")/../.." && pwd)"
mkdir -p "$project/.tmp/arm"
cd "$project/.tmp/arm"

if ! command -v qemu-aarch64 >/dev/null || ! command -v mmdebstrap >/dev/null; then
  apt-get update
  apt-get install -y --no-install-recommends qemu-user mmdebstrap
fi

if [ ! -d root ]; then
  rm -rf root.partial
  # Debian 13 is the first whose Node.js is new enough. Extracting runs no program of the target.
  unshare --mount mmdebstrap --quiet --variant=extract --architectures=arm64 --include=nodejs \
    trixie root.partial http://deb.debian.org/debian
  ln -sfn usr/lib root.partial/lib
  mv root.partial root
fi

# I/O threads need koffi's native package.
version=$(node -p "require('$project/package-lock.json').packages['node_modules/koffi'].version")
if ! grep -qs "\"$version\"" node_modules/@koromix/koffi-linux-arm64/package.json; then
  echo '{}' >package.json
  npm install --prefix . --silent --no-save --ignore-scripts --os=linux --cpu=arm64 "koffi@$version"
fi
