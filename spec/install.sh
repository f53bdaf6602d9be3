#!/bin/sh
# Installs Spin, and the C compiler for the verifiers that it generates, from Debian.
set -eu
command -v spin >/dev/null && command -v gcc >/dev/null && exit
apt-get update -q
DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -q -y spin gcc libc6-dev
