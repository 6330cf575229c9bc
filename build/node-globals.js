/**
 * For the bundles: imports in place of globals of Node.js. It defines these by getters, which V8 calls at
 * each use. Requests take a twentieth less processor time without them.
 */

export { Buffer } from 'node:buffer';
export { performance } from 'node:perf_hooks';
export { default as process } from 'node:process';
