/** The quorum checks that reject unsafe membership changes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkAddition,
  checkRemoval,
  type Voter,
} from '../../../../src/store/server/cluster/reconfiguration.ts';

/** Builds voters from a string with one letter per voter: healthy, just connected, down, or never started. */
const votersOf = (letters: string): Voter[] =>
  [...letters].map((letter, at) => ({
    node: `n${at}`,
    hasStarted: letter !== 'n',
    connectedMs: { h: 5000, j: 4999 }[letter] ?? null,
  }));

function verdictOf(check: () => void): string {
  try {
    check();
    return 'accepted';
  } catch (error) {
    return /unhealthy|not enough started/.exec(String(error))?.[0] ?? String(error);
  }
}

test('a voter can be removed only if it is down or the remaining voters have a healthy quorum', () => {
  const removingFirst = (letters: string): string =>
    verdictOf(() => checkRemoval(votersOf(letters), 'n0'));
  const table = {
    hhh: 'accepted',
    hhd: 'unhealthy',
    hhj: 'unhealthy',
    dhj: 'accepted',
    hhn: 'not enough started',
    hhhhd: 'accepted',
    hhhdd: 'unhealthy',
  };
  for (const [letters, verdict] of Object.entries(table)) {
    assert.equal(removingFirst(letters), verdict, letters);
  }
  assert.doesNotThrow(() => checkRemoval(votersOf('hjd'), 'a learner'));
});

test('a member can be added only if the healthy voters are a quorum of the enlarged cluster', () => {
  const table = {
    h: 'accepted',
    hhh: 'accepted',
    hhd: 'unhealthy',
    hjj: 'unhealthy',
    hhn: 'not enough started',
    hhhd: 'accepted',
    hhhdd: 'unhealthy',
  };
  for (const [letters, verdict] of Object.entries(table)) {
    assert.equal(
      verdictOf(() => checkAddition(votersOf(letters), false)),
      verdict,
      letters,
    );
  }
});
