import { setFlagsFromString } from 'node:v8';

/**
 * Lets a busy member reach its full speed sooner. Node.js 20 has only one optimizing compiler. It is slow,
 * and comes late to code that runs once for a batch of requests. With these flags it begins earlier, and
 * saves time by inlining less. V8 also records types from a function's first call on, so that a later
 * heartbeat or connection does not make it compile again. Later versions have a quick compiler, too, and
 * other flags.
 */
export function compileEarly(): void {
  if (!process.versions.node.startsWith('20.')) return;
  setFlagsFromString('--interrupt-budget=2000');
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=250');
  setFlagsFromString('--no-lazy-feedback-allocation');
}
