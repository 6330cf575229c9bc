// Loads a program: in a clone from its TypeScript source, and in the package from its bundle, because Node.js strips no
// types in node_modules. Old versions of Node.js must be able to parse this file.

require('./check-node.js');

const { existsSync, mkdirSync, rmSync, statSync } = require('node:fs');
const { enableCompileCache, flushCompileCache } = require('node:module');
const { basename, join } = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');

const root = join(__dirname, '..');
const cache = join(root, '.cache/node');

/** A process that has not filled the cache by then has probably been killed. */
const maxFillMs = 5000;

/**
 * Stripping the types takes as long as the rest of a start, and a test starts many nodes at once. So the first process
 * fills the compile cache, and the others wait for it.
 */
async function importSource(source) {
  const filled = join(cache, `${basename(source)}-${process.version}`);
  const filling = `${filled}.lock`;
  enableCompileCache(cache);
  if (!existsSync(filled) && !tryMkdir(filling)) {
    while (ageMs(filling) < maxFillMs) await sleep(20);
  }
  const program = await import(`../${source}`);
  // The cache is otherwise written at exit, which a killed node does not reach. The timer is for lazily loaded modules.
  flushCompileCache();
  setTimeout(flushCompileCache, 2000).unref();
  if (tryMkdir(filled)) rmSync(filling, { recursive: true, force: true });
  return program;
}

/** Returns false if the directory exists, or if the clone is read-only. */
function tryMkdir(path) {
  try {
    return mkdirSync(path, { recursive: true }) !== undefined;
  } catch {
    return false;
  }
}

function ageMs(path) {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats ? Math.abs(Date.now() - stats.mtimeMs) : Number.POSITIVE_INFINITY;
}

module.exports = (source, bundle) =>
  existsSync(join(root, 'src/main.ts'))
    ? importSource(source)
    : import(`../dist/programs/${bundle}.js`);
