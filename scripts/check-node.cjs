/**
 * Exits with one line if this Node.js is too old. `make` runs this file first, and each program starts with it, so it
 * must avoid recent syntax.
 */

if (Number.parseInt(process.versions.node, 10) < 26) {
  const found = `${process.version} at ${process.execPath}`;
  process.stderr.write(`raftwright needs Node.js 26 or newer, but found ${found}\n`);
  process.exit(254);
}
