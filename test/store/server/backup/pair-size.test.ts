/** A backup's page layout is computed from the predicted sizes of its key-value pairs, so these must be exact. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyValue } from '../../../../src/store/api/kv.ts';
import { encodedSizeOf } from '../../../../src/store/server/backup/schema.ts';

test('the computed size of a key-value pair equals its encoded length', () => {
  const lengths = [0, 1, 127, 128, 16_383, 16_384];
  const numbers = [0, 1, 127, 128, 2 ** 31, 2 ** 35 - 1, 2 ** 35, 2 ** 49, 2 ** 53 - 1];
  const leases = [0n, 1n, 127n, 128n, 2n ** 56n - 1n, 2n ** 56n, 2n ** 63n - 1n, -1n];
  for (const length of lengths) {
    for (const number of numbers) {
      for (const lease of leases) {
        const kv = keyValue.create({
          key: 'k'.repeat(length),
          value: 'v'.repeat(length),
          lease,
          createRevision: number,
          modRevision: number,
          version: number,
        });
        assert.equal(
          encodedSizeOf(kv).length,
          keyValue.encode(kv).length,
          `${length} ${number} ${lease}`,
        );
      }
    }
  }
});
