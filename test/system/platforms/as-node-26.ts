/** Wine runs only Node.js 22. Preloading this file gives it what the programs need of Node.js 26. */

import { statfsSync } from 'node:fs';

Object.defineProperty(process.versions, 'node', { value: '26.10.0' });

// `frsize` must be an own property, because results are copied with a spread.
Object.defineProperty(Object.getPrototypeOf(statfsSync('.')), 'bsize', {
  set(value) {
    const property = { value, enumerable: true };
    Object.defineProperties(this, { bsize: property, frsize: property });
  },
});

for (const { prototype } of [Map, WeakMap]) {
  Object.assign(prototype, {
    getOrInsertComputed<K, V>(this: Map<K, V>, key: K, create: (key: K) => V) {
      if (!this.has(key)) this.set(key, create(key));
      return this.get(key);
    },
    getOrInsert<K, V>(this: Map<K, V>, key: K, value: V) {
      return this.getOrInsertComputed(key, () => value);
    },
  });
}
