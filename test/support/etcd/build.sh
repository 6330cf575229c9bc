#!/bin/sh
# Builds etcd, etcdutl, bbolt and ./handshake into test/support/etcd/bin, in the versions of go.mod. Tests
# compare the store with them. Debian 12 has only etcd 3.4, which has no etcdutl.
#
# The programs are not optimized, because that builds faster. Do not use them for benchmarks.
set -eu
cd "$(dirname "$0")"
if ! command -v go >/dev/null; then
  echo "These tests build etcd and bbolt. Install Go $(sed -n 's/^go //p' go.mod) or newer first." >&2
  exit 1
fi

build() {
  CGO_ENABLED=0 go build -buildvcs=false -trimpath -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' \
    -o "bin/$1" "$2"
}
build etcd go.etcd.io/etcd/server/v3
build etcdutl go.etcd.io/etcd/etcdutl/v3
build bbolt go.etcd.io/bbolt/cmd/bbolt
build handshake ./handshake
