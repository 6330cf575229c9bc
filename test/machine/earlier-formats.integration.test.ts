/** During a rolling upgrade, this version and the last release read each other's JSON values. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as current from '../../src/library/index.ts';
import { earlierLibrary, releases } from '../store/server/earlier-version.ts';

const earlier = await earlierLibrary(releases['0.8.0']);

/** In 0.8.0, `jsonFormat` has a separate method for snapshots. */
type Format = current.Format<unknown[]> & { encodeSnapshot?(snapshot: unknown[]): Uint8Array };

const formats: { readonly [name: string]: (library: typeof current) => Format } = {
  jsonFormat: (library) => library.jsonFormat((value) => value as unknown[]),
  linesFormat: (library) =>
    library.linesFormat<unknown[]>(
      (items) => items,
      (items) => [...items],
    ),
};

const [user, job, counts] = [{ credit: -0 }, Object.freeze({ id: 0 }), Object.create(null)];
const snapshot = [user, job, job, counts, user, -0];
const withPositiveZeros = [{ credit: 0 }, job, job, counts, { credit: 0 }, 0];

for (const [name, formatOf] of Object.entries(formats)) {
  test(`0.8.0 reads a snapshot of ${name} with its shared objects, and -0 as 0`, () => {
    const restored = formatOf(earlier).decode(formatOf(current).encode(snapshot));
    assert.deepEqual(restored, withPositiveZeros);
    assert.equal(restored[0], restored[4]);
    assert.equal(restored[1], restored[2]);
  });

  test(`${name} reads a snapshot of 0.8.0 as that release does`, () => {
    const format = formatOf(earlier);
    const restored = formatOf(current).decode((format.encodeSnapshot ?? format.encode)(snapshot));
    assert.deepEqual(restored, withPositiveZeros);
    assert.equal(restored[0], restored[4]);
    assert.notEqual(restored[1], restored[2]);
  });
}
