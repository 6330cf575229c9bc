/** Neighbouring colours are distinguishable, also for colour-blind readers. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { colourOf, difference, visionMatrices } from './colours.ts';

function assertDifferent(names: readonly string[], minDifference: number): void {
  for (const scheme of ['light', 'dark'] as const) {
    for (const [vision, matrix] of Object.entries(visionMatrices)) {
      for (const [at, name] of names.entries()) {
        for (const other of names.slice(at + 1)) {
          const distance = difference(colourOf(name, scheme), colourOf(other, scheme), matrix);
          const what = `${name} and ${other}, ${scheme}, ${vision}`;
          assert.ok(distance >= minDifference, `${what}: ${distance.toFixed(1)}`);
        }
      }
    }
  }
}

test('the colours of partitions, pre-candidates and failures are distinguishable', () => {
  assertDifferent(['partition', 'pre-candidate', 'fail'], 30);
});

test('the colours of fault kinds are distinguishable', () => {
  assertDifferent(['partition', 'kill', 'pause'], 30);
});

test('the colours of roles are distinguishable', () => {
  assertDifferent(['leader', 'follower', 'pre-candidate', 'candidate'], 20);
});

test('the colours of operation outcomes are distinguishable', () => {
  assertDifferent(['ok', 'fail', 'info', 'missed'], 20);
});
