#!/bin/sh
# Installs ClickHouse as a Python library into .tmp/clickhouse. Its dependencies, pandas and
# pyarrow, serve only output formats that the suite does not use.
set -eu
cd "$(dirname "$0")/../.."
version=26.11.1
[ -d ".tmp/clickhouse/chdb_core-$version.dist-info" ] && exit 0
rm -rf .tmp/clickhouse
python3 -m pip install -q --no-deps --only-binary :all: --target .tmp/clickhouse "chdb-core==$version"
