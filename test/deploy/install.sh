#!/bin/sh
# Puts Helm (conda-forge) and Prometheus (Debian) in .tmp/deploy-tools. The Debian package is only
# unpacked, because installing it starts a system service.
set -eu
tools="$(cd "$(dirname "$0")/../.." && pwd)/.tmp/deploy-tools"
mkdir -p "$tools"
cd "$tools"

[ -x helm/bin/helm ] || micromamba create -q -y -p "$tools/helm" -c conda-forge kubernetes-helm

if [ ! -x debian/usr/bin/promtool ]; then
  apt-get download prometheus || { apt-get update && apt-get download prometheus; }
  dpkg-deb -x prometheus_*.deb debian
  # Releases after Debian 12 package promtool separately.
  if [ ! -x debian/usr/bin/promtool ]; then
    apt-get download promtool
    dpkg-deb -x promtool_*.deb debian
  fi
  rm ./*.deb
fi
