#!/bin/sh
# Puts Debian's nginx in .tmp/http-tools.
set -eu
tools="$(cd "$(dirname "$0")/../.." && pwd)/.tmp/http-tools"
mkdir -p "$tools"
cd "$tools"

# The package is only unpacked, because installing it starts a system service.
if [ ! -x nginx/usr/sbin/nginx ]; then
  apt-get download nginx || { apt-get update && apt-get download nginx; }
  dpkg-deb -x nginx_*.deb nginx
  rm nginx_*.deb
fi
nginx/usr/sbin/nginx -v
