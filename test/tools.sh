#!/bin/sh
# Installs the Debian packages that some tests need, if it runs as root. Without a package, its tests
# are skipped.
#
#   tools.sh [--demand] [PROGRAM...]
#
# --demand fails instead if a program stays missing. Without PROGRAM, all of them are meant.
set -eu
demand=false
if [ "${1:-}" = --demand ]; then demand=true && shift; fi
[ $# -gt 0 ] || set -- chromium prometheus promtool etcdctl openssl gcc

missing=
for program in "$@"; do
  command -v "$program" >/dev/null && continue
  case $program in
    promtool) missing="$missing prometheus" ;;
    etcdctl) missing="$missing etcd-client" ;;
    gcc) missing="$missing gcc libc6-dev" ;;
    *) missing="$missing $program" ;;
  esac
done
[ -n "$missing" ] || exit 0

install() {
  export DEBIAN_FRONTEND=noninteractive
  # shellcheck disable=SC2086
  apt-get update -qq && apt-get install -y -qq --no-install-recommends $missing >/dev/null
}
if command -v apt-get >/dev/null && [ "$(id -u)" = 0 ] && install; then exit 0; fi
if $demand; then
  echo "These tests need the programs of these Debian packages. Install them first:$missing" >&2
  exit 1
fi
echo "Not installed, so the tests that need it are skipped:$missing" >&2
