/**
 * Lets a busy member reach its full speed sooner. Node.js 20 has only one optimizing compiler. It is slow,
 * and comes late to code that runs once for a batch of requests. Later versions have a quick compiler, too,
 * and other flags.
 */

import { setFlagsFromString } from 'node:v8';

/**
 * V8 begins earlier, and saves time by inlining less. It also records types from a function's first call on,
 * so that a later heartbeat or connection does not make it compile again.
 */
export function compileEarly(): void {
  if (!process.versions.node.startsWith('20.')) return;
  setFlagsFromString('--interrupt-budget=2000');
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=500');
  setFlagsFromString('--no-lazy-feedback-allocation');
}
