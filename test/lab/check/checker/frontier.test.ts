import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Configuration,
  dominates,
  initialConfiguration,
} from '../../../../src/lab/check/checker/configuration.ts';
import { Frontier } from '../../../../src/lab/check/checker/frontier.ts';
import { seeded } from './random.ts';

test('Frontier prunes dominated search states, even if their bitsets differ only in high bits', () => {
  for (const position of [0n, 29n, 30n, 31n, 100n]) {
    const bit = 1n << position;
    const dominated = { ...initialConfiguration, spent: bit };
    const dominant = { ...initialConfiguration, done: bit };
    const frontier = new Frontier();
    assert.equal(frontier.add(dominated), true);
    assert.equal(frontier.add(dominant), true);
    assert.equal(frontier.add(dominated), false);
    assert.deepEqual(frontier.all, [dominant]);
  }
});

test('a small Frontier prunes all dominated search states, and a large one still prunes duplicates', () => {
  const random = seeded(1);
  const randomBitset = (): bigint => {
    const high = BigInt(Math.floor(random() * 4)) << 40n;
    return high | BigInt(Math.floor(random() * 8));
  };
  const randomConfiguration = (): Configuration => ({
    ...initialConfiguration,
    state: Math.floor(random() * 2),
    done: randomBitset(),
    spent: randomBitset(),
    shadow: Math.floor(random() * 3),
  });
  for (let round = 0; round < 50; round += 1) {
    const added = Array.from({ length: 100 }, randomConfiguration);
    const frontier = new Frontier();
    for (const it of added) frontier.add(it);
    assertCovered(added, frontier.all);
    for (const it of frontier.all) {
      const others = frontier.all.filter((other) => other !== it && other.state === it.state);
      assert.ok(!others.some((other) => dominates(other, it)));
    }
  }
  // None of these search states dominates another.
  const antichain = Array.from({ length: 500 }, (_, at) => {
    const number = BigInt(at);
    return { ...initialConfiguration, done: number, spent: number };
  });
  const frontier = new Frontier();
  for (const it of antichain) assert.equal(frontier.add(it), true);
  for (const it of antichain) assert.equal(frontier.add(it), false);
  assert.deepEqual(frontier.all, antichain);
});

function assertCovered(all: readonly Configuration[], kept: readonly Configuration[]): void {
  for (const it of all) {
    assert.ok(kept.some((other) => other.state === it.state && dominates(other, it)));
  }
}
