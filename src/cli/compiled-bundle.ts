/**
 * Runs a CommonJS bundle from the bytecode that the build has saved beside it. Parsing and compiling
 * would take a fifth of a node's start.
 */

import type { Script } from 'node:vm';

// An `import` would also load the lazy exports of these modules.
const { existsSync, readFileSync, writeFileSync } = process.getBuiltinModule('node:fs');
const { fileURLToPath } = process.getBuiltinModule('node:url');
const vm = process.getBuiltinModule('node:vm');

/** The name includes the version and platform, so another Node.js finds no bytecode and compiles the source. */
function bytecodeFile(bundle: URL): URL {
  return new URL(`${bundle}.${process.version}-${process.platform}-${process.arch}.bytecode`);
}

/** Uses the saved bytecode, if there is any and V8 accepts it. */
export function compileBundle(bundle: URL): Script {
  const file = bytecodeFile(bundle);
  // Three globals are parameters, because Node.js defines them by getters, which V8 calls at each use.
  const parameters = 'module, require, bundleUrl, Buffer, performance, process';
  return new vm.Script(
    `(function (${parameters}) {'use strict';${readFileSync(bundle, 'utf8')}})`,
    {
      filename: fileURLToPath(bundle),
      cachedData: existsSync(file) ? readFileSync(file) : undefined,
    },
  );
}

/** Returns the exports of a bundle that requires only modules of Node.js. */
export function runBundle<Exports>(bundle: URL): Exports {
  const module = { exports: {} as Exports };
  const run = compileBundle(bundle).runInThisContext();
  run(module, process.getBuiltinModule, bundle.href, Buffer, performance, process);
  return module.exports;
}

/** Compiles all functions of a new bundle. V8 notices only a change of its length, so never edit it afterwards. */
export function saveBytecode(bundle: URL): void {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  setFlagsFromString('--no-lazy');
  const script = compileBundle(bundle);
  // V8 accepts bytecode only under the flags with which it was saved.
  setFlagsFromString('--lazy');
  writeFileSync(bytecodeFile(bundle), script.createCachedData());
}
