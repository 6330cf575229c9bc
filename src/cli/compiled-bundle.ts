/**
 * Runs a CommonJS bundle from the bytecode that the build has saved beside it. Parsing and compiling
 * would take a fifth of a node's startup time.
 */

import type { Script } from 'node:vm';

// An `import` would also load the lazy exports of these modules.
const { readFileSync, writeFileSync } = process.getBuiltinModule('node:fs');
const { fileURLToPath } = process.getBuiltinModule('node:url');
const vm = process.getBuiltinModule('node:vm');
const { crc32 } = process.getBuiltinModule('node:zlib');

/** The name includes the version and platform, so another Node.js finds no bytecode and compiles the source. */
function bytecodeFile(bundle: URL): URL {
  return new URL(`${bundle}.${process.version}-${process.platform}-${process.arch}.bytecode`);
}

/** The file starts with a checksum, padded because V8 would copy bytecode that is not aligned. */
const headerBytes = 8;

/** V8 checks only lengths: it crashes on corrupt bytecode, and runs stale bytecode for an edited source. */
function checksum(source: Buffer, bytecode: Buffer): number {
  return crc32(bytecode, crc32(source));
}

/** Undefined if the file is missing, unreadable, corrupt or stale. */
function readBytecode(bundle: URL, source: Buffer): Buffer | undefined {
  try {
    const file = readFileSync(bytecodeFile(bundle));
    const bytecode = file.subarray(headerBytes);
    return file.readUInt32LE() === checksum(source, bytecode) ? bytecode : undefined;
  } catch {
    return undefined;
  }
}

/** Uses the saved bytecode, if it is intact and V8 accepts it. */
export function compileBundle(bundle: URL): Script {
  const source = readFileSync(bundle);
  // Three globals are parameters, because Node.js defines them by getters, which V8 calls at each use.
  const parameters = 'module, require, bundleUrl, Buffer, performance, process';
  return new vm.Script(`(function (${parameters}) {'use strict';${source}})`, {
    filename: fileURLToPath(bundle),
    cachedData: readBytecode(bundle, source),
  });
}

/** Returns the exports of a bundle that requires only modules of Node.js. */
export function runBundle<Exports>(bundle: URL): Exports {
  const module = { exports: {} as Exports };
  const run = compileBundle(bundle).runInThisContext();
  run(module, process.getBuiltinModule, bundle.href, Buffer, performance, process);
  return module.exports;
}

/** Compiles all functions of a new bundle, and saves their bytecode beside it. */
export function saveBytecode(bundle: URL): void {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  setFlagsFromString('--no-lazy');
  const script = compileBundle(bundle);
  // V8 accepts bytecode only under the flags with which it was saved.
  setFlagsFromString('--lazy');
  const bytecode = script.createCachedData();
  const header = Buffer.alloc(headerBytes);
  header.writeUInt32LE(checksum(readFileSync(bundle), bytecode));
  writeFileSync(bytecodeFile(bundle), Buffer.concat([header, bytecode]));
}
