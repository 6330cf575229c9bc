/**
 * Exits with one line if this Node.js is too old. `make` runs this file first, and each program starts with it, so it
 * must avoid recent syntax.
 */

const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 26 || (major === 26 && minor < 10)) {
  const found = `${process.version} at ${process.execPath}`;
  process.stderr.write(`raftwright needs Node.js 26.10 or newer, but found ${found}\n`);
  process.exit(254);
}
