#!/bin/sh
# Installs aiozk, and builds the Rust client, in .tmp/reply-order.
set -eu
cd "$(dirname "$0")/../.."
home=$PWD/.tmp/reply-order

if [ ! -d "$home/python/aiozk" ]; then
  /usr/bin/python3 -m pip install -q --target "$home/python" aiozk==0.32.0
fi

if ! command -v cargo >/dev/null; then
  [ -x "$home/toolchain/bin/cargo" ] || micromamba create -q -y -p "$home/toolchain" -c conda-forge rust
  PATH=$home/toolchain/bin:$PATH
fi
cp -R test/reply-order/rust "$home/"
cargo build -q --manifest-path "$home/rust/Cargo.toml" --target-dir "$home/target"
