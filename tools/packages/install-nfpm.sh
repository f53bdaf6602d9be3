#!/bin/sh
# Builds nFPM, which writes the deb and the rpm, into .tmp/nfpm. Needs Go 1.21 or later, which
# downloads the toolchain that nFPM asks for and verifies the checksum of every module.
set -eu
GOBIN="$(cd "$(dirname "$0")/../.." && pwd)/.tmp/nfpm"
export GOBIN
if command -v nfpm >/dev/null || [ -x "$GOBIN/nfpm" ]; then exit; fi
CGO_ENABLED=0 go install github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
