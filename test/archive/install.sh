#!/bin/sh
# Puts SeaweedFS (conda-forge), an S3-compatible store, in .tmp/seaweedfs.
set -eu
prefix="$(cd "$(dirname "$0")/../.." && pwd)/.tmp/seaweedfs"
[ -x "$prefix/bin/weed" ] || micromamba create -q -y -p "$prefix" -c conda-forge 'seaweedfs=4.18'
