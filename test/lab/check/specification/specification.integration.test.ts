/** Tests that the executable specification accepts every transition of the real Raft core. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EffectView, InputView } from '../../../../src/lab/check/specification/step-view.ts';
import type { NodeView } from '../../../../src/lab/check/specification/view.ts';
import type { Effect, Input, RaftView } from '../../../../src/raft/index.ts';
import { isDeep } from '../../../support/tiers.ts';
import { World } from './world.ts';

/** A compile-time check that the core's types are assignable to the specification's views. */
export const assignableViews: {
  readonly view: (view: RaftView) => NodeView;
  readonly input: (input: Input<unknown>) => InputView;
  readonly effect: (effect: Effect<unknown>) => EffectView;
} = { view: (view) => view, input: (input) => input, effect: (effect) => effect };

const seeds = Number(process.env['SPECIFICATION_SEEDS'] ?? (isDeep ? 1000 : 60));
const firstSeed = Number(process.env['SPECIFICATION_SEED'] ?? 1);

test(`the specification allows every step of the core in ${seeds} random runs`, () => {
  const seen: Record<string, number> = {};
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const world = new World(seed);
    try {
      world.run(400);
    } catch (error) {
      const how = `SPECIFICATION_SEED=${seed} SPECIFICATION_SEEDS=1`;
      throw new Error(`seed ${seed} (${how})`, { cause: error });
    }
    for (const kind of ['apply', 'readReady', 'restore', 'takeSnapshot', 'transferred']) {
      seen[kind] = (seen[kind] ?? 0) + world.count(kind);
    }
  }
  // Check that the runs were not trivial.
  assert.ok((seen['apply'] ?? 0) > seeds * 10, JSON.stringify(seen));
  assert.ok((seen['readReady'] ?? 0) > seeds, JSON.stringify(seen));
  assert.ok((seen['restore'] ?? 0) > seeds / 10, JSON.stringify(seen));
  assert.ok((seen['transferred'] ?? 0) > seeds / 20, JSON.stringify(seen));
});
