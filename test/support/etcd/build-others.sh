#!/bin/sh
# Builds other releases of etcd into test/support/etcd/bin, for `make deep`. Each takes about a minute.
set -eu
mkdir -p "$(dirname "$0")/bin"
bin=$(cd "$(dirname "$0")/bin" && pwd)
module=$(mktemp -d)
trap 'rm -rf "$module"' EXIT
cd "$module"

# build NAME MODULE VERSION [PACKAGE]
build() {
  [ ! -x "$bin/$1" ] || return 0
  rm -f go.sum
  printf 'module other\n\ngo 1.27\n\nrequire %s %s\n' "$2" "$3" >go.mod
  CGO_ENABLED=0 go build -mod=mod -buildvcs=false -trimpath -gcflags='all=-N -l -dwarf=false' \
    -ldflags='-s -w' -o "$bin/$1" "$2${4:-}"
}

# etcd 3.4 has no /v3 module path, so it needs a pseudo-version.
commit=v0.5.0-alpha.5.0.20200910180754-dd1b699fc489
build etcd-3.4.13 go.etcd.io/etcd $commit
build etcdctl-3.4.13 go.etcd.io/etcd $commit /etcdctl
for version in 3.5.0 3.5.16 3.5.37 3.7.5; do
  build etcd-$version go.etcd.io/etcd/server/v3 v$version
done
