/**
 * Lets a busy member reach its full speed sooner. Node.js 20 has only one optimizing compiler. It is slow,
 * and comes late to code that runs once for a batch of requests. Later versions have a quick compiler, too,
 * and other flags.
 */

import { setFlagsFromString } from 'node:v8';
import { KeyValueStore } from '../../mvcc/key-value-store.ts';
import { MemoryVersions } from '../state/memory-versions.ts';

/**
 * V8 begins earlier, and saves time by inlining less. It also records types from a function's first call on,
 * so that a later heartbeat or connection does not make it compile again.
 */
export function compileEarly(): void {
  if (!process.versions.node.startsWith('20.')) return;
  setFlagsFromString('--interrupt-budget=2000');
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=500');
  setFlagsFromString('--no-lazy-feedback-allocation');
  rehearsePuts();
}

/**
 * V8 compiles only the branches that have run. A new store gets only new keys at first, so its largest
 * functions would be compiled again when a key is replaced.
 */
function rehearsePuts(): void {
  const store = new KeyValueStore(new MemoryVersions());
  // Enough keys to split a leaf, in no order, and each more than once.
  const keys = Array.from({ length: 256 }, (_, at) => `key ${(37 * at) % 101}`);
  const puts = keys.map((key) => ({ key, value: key }));
  // After a view, as after a snapshot, the maps copy the nodes that they change.
  for (let round = 0; round < 2; round++) {
    store.putAll(puts);
    store.view();
  }
}
