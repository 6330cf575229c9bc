/**
 * Runs a CommonJS bundle from the bytecode that the build has saved beside it. A node then starts with
 * a quarter less CPU time than from ES modules: see docs/maelstrom/running.md.
 */

import type { Script } from 'node:vm';

// Use `getBuiltinModule`, because an `import` would force these modules to load all their lazily loaded exports.
const { readFileSync, writeFileSync } = process.getBuiltinModule('node:fs');
const { fileURLToPath } = process.getBuiltinModule('node:url');
const vm = process.getBuiltinModule('node:vm');
const { crc32 } = process.getBuiltinModule('node:zlib');

/**
 * The path of a bundle's bytecode file. The name includes the Node.js version and the platform, so any other Node.js
 * build finds no file and compiles the source instead.
 */
function bytecodeFile(bundle: URL): URL {
  return new URL(`${bundle}.${process.version}-${process.platform}-${process.arch}.bytecode`);
}

/** The size of a bytecode file's header: a checksum, padded because V8 would copy bytecode that is not aligned. */
const headerBytes = 8;

/**
 * Computes a checksum over a bundle's source and bytecode. V8 itself checks only their lengths, so it would crash on
 * corrupt bytecode, and run stale bytecode after the source is edited.
 */
function checksum(source: Buffer, bytecode: Buffer): number {
  return crc32(bytecode, crc32(source));
}

/** Reads a bundle's saved bytecode. Returns undefined if the file is missing, unreadable, corrupt or stale. */
function readBytecode(bundle: URL, source: Buffer): Buffer | undefined {
  try {
    const file = readFileSync(bytecodeFile(bundle));
    const bytecode = file.subarray(headerBytes);
    return file.readUInt32LE() === checksum(source, bytecode) ? bytecode : undefined;
  } catch {
    return undefined;
  }
}

/** Compiles a bundle, reusing its saved bytecode if the bytecode is intact and V8 accepts it. */
export function compileBundle(bundle: URL): Script {
  const source = readFileSync(bundle);
  // Buffer, performance and process are passed as parameters, because Node.js defines these globals as getters, which
  // V8 would call on every use.
  const parameters = 'module, require, bundleUrl, Buffer, performance, process';
  return new vm.Script(`(function (${parameters}) {'use strict';${source}})`, {
    filename: fileURLToPath(bundle),
    cachedData: readBytecode(bundle, source),
  });
}

/** Runs a bundle and returns its exports. The bundle may require only built-in Node.js modules. */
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
