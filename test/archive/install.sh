#!/bin/sh
# Puts two S3-compatible stores from conda-forge, SeaweedFS and MinIO, in .tmp.
set -eu
prefix="$(cd "$(dirname "$0")/../.." && pwd)/.tmp/seaweedfs"
[ -x "$prefix/bin/weed" ] || micromamba create -q -y -p "$prefix" -c conda-forge 'seaweedfs=4.18'
prefix="${prefix%/*}/minio"
[ -x "$prefix/bin/minio" ] || micromamba create -q -y -p "$prefix" -c conda-forge 'minio-server=2025.01.20.14.49.07'
