#!/bin/sh
# Puts schemathesis (PyPI) in .tmp/http-tools.
set -eu
tools="$(cd "$(dirname "$0")/../.." && pwd)/.tmp/http-tools"
mkdir -p "$tools"
cd "$tools"

# In a directory of another name, Hypothesis would parse every library for constants on each run.
version=4.32.5
if [ ! -d "site-packages/schemathesis-$version.dist-info" ]; then
  rm -rf site-packages
  /usr/bin/python3 -m pip install -q --only-binary :all: --target site-packages "schemathesis==$version"
fi
