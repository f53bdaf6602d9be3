#!/bin/sh
# Puts Helm, a Kubernetes control plane and actionlint (conda-forge) and Prometheus (Debian) in
# .tmp/deploy-tools.
# The Debian package is only unpacked, because installing it starts a system service.
set -eu
tools="$(cd "$(dirname "$0")/../.." && pwd)/.tmp/deploy-tools"
mkdir -p "$tools"
cd "$tools"

[ -x kubernetes/bin/helm ] || micromamba create -q -y -p "$tools/kubernetes" -c conda-forge \
  'kubernetes-server=1.34' 'kubernetes-client=1.34' 'kubernetes-helm=4' etcd
[ -x actionlint/bin/actionlint ] || micromamba create -q -y -p "$tools/actionlint" -c conda-forge \
  'actionlint=1.7'
command -v ip >/dev/null || { apt-get update && apt-get install -y iproute2; }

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
