#!/bin/sh
# `conda.sh DIRECTORY [FLAG…] PACKAGE…` installs programs of conda-forge that Debian lacks.
set -eu
if ! command -v micromamba >/dev/null; then
  echo "These tests install programs from conda-forge. Install micromamba first." >&2
  exit 1
fi
directory=$1
shift
rm -rf "$directory"
micromamba create --quiet --yes --override-channels --channel conda-forge --prefix "$PWD/$directory" "$@"
