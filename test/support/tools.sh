#!/bin/sh
# The programs that `make integration` and `make deep` need, apart from Go.
#
#   tools.sh check     fails if one is missing
#   tools.sh install   installs the missing ones from Debian's packages, as root
#
# A second argument, `deep`, adds those that only `make deep` needs.
set -eu

programs='chromium prometheus promtool etcdctl openssl curl gcc python3 perl ip lsof strace'
[ "${2:-}" != deep ] || programs="$programs wine"

missing=
for program in $programs; do
  command -v "$program" >/dev/null && continue
  case $program in
    promtool) missing="$missing prometheus" ;;
    etcdctl) missing="$missing etcd-client" ;;
    ip) missing="$missing iproute2" ;;
    gcc) missing="$missing gcc libc6-dev" ;;
    wine) missing="$missing wine wine64 wine64-preloader" ;;
    *) missing="$missing $program" ;;
  esac
done
[ -n "$missing" ] || exit 0

if [ "${1:-}" != install ] || [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
  echo "These tests need the programs of these Debian packages:$missing" >&2
  echo "Install them first. On Debian, \`make tools${2:+ FOR=$2}\` does that when root runs it." >&2
  exit 1
fi
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
# shellcheck disable=SC2086
apt-get install -y -qq --no-install-recommends $missing >/dev/null
