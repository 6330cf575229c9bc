#!/bin/sh
# `run.sh NODE_PREFIX COMMAND…` runs a command in a copy of this clone that is not built yet, under the conditions
# that distinguish a Mac from CI: no root, a long TMPDIR behind a symlink, spaces in paths, and those of as-macos.cjs.
#
# NODE_PREFIX is a directory into which conda.sh has installed Node.js.
set -eu
prefix=$1
shift

# Another user may have no access to this clone, its Node.js or the caller's TMPDIR, so everything goes to /tmp.
top=$(mktemp -d /tmp/laptop.XXXXXX)
trap 'rm -rf "$top"' EXIT
trap 'exit 130' HUP INT TERM
home="$top/Jane Doe"
clone="$home/raftwright"
mkdir -p "$clone" "$top/bin"
{ git ls-files -z --cached --others --exclude-standard; printf 'node_modules\0.git\0'; } |
  tar -c --null --ignore-failed-read -T - | tar -x -C "$clone"
# The copy uses the packages of this clone, and downloads nothing.
touch "$clone/node_modules/.package-lock.json"
# The compiler and the bundler choose the package with their executable by process.platform.
for native in "$clone"/node_modules/@*/*linux-*; do
  ln -s "$native" "${native%linux-*}darwin-${native##*linux-}"
done
cp -RH "$prefix" "$top/node"
ln -s ../node/bin/node ../node/bin/npm "$top/bin"

# On macOS, TMPDIR is 49 bytes long and ends in a slash. Use 53, because Linux allows 4 more bytes in a socket path.
temporary='var/folders/zz/temporary files0/T/'
mkdir -p "$top/private/$temporary"
ln -s private/var "$top/var"

# Node.js would look for OpenSSL's configuration in the original prefix.
set -- env -i HOME="$home" TMPDIR="$top/$temporary" LIMIT="${LIMIT:-}" OPENSSL_CONF=/dev/null \
  PATH="$top/bin:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin" \
  NODE_OPTIONS="--require \"$clone/test/support/laptop/as-macos.cjs\"" "$@"

nobody=65534
as_nobody="setpriv --reuid $nobody --regid $nobody --clear-groups"
if [ "$(id -u)" != 0 ]; then
  user='the current user'
elif $as_nobody true; then
  user=nobody
  chown -hR $nobody:$nobody "$top"
  set -- $as_nobody "$@"
else
  user='ROOT, because setpriv cannot change the user here'
fi

echo "Emulating macOS in $clone, with Node.js $("$top/bin/node" --version), as $user"
cd "$clone"
"$@"
