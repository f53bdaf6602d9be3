#!/bin/sh
# Builds nFPM, which writes the deb and the rpm, into .tmp/nfpm. Needs Go 1.21 or later, which
# downloads the toolchain that nFPM asks for and verifies the checksum of every module.
set -eu
GOBIN="$(cd "$(dirname "$0")/../.." && pwd)/.tmp/nfpm"
export GOBIN
if command -v nfpm >/dev/null || [ -x "$GOBIN/nfpm" ]; then exit; fi
found=$(go version 2>/dev/null) || found='no Go'
minor=$(echo "$found" | sed -n 's/.*go1\.\([0-9]*\).*/\1/p')
if [ "${minor:-0}" -lt 21 ]; then
  echo "error: nFPM needs Go 1.21 or later, but PATH has $found; install Go from go.dev, or nFPM itself" >&2
  exit 1
fi
CGO_ENABLED=0 go install github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
