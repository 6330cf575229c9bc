/** Tests which grow-only set histories the checker accepts and rejects. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkGrowOnlySet, type SetFindings } from '../../../../src/lab/check/checker/index.ts';
import { createRandom, nextFraction, nextInteger } from '../../../../src/raft/index.ts';
import { setTimeline } from './timeline-calls.ts';

const check = (...diagram: readonly string[]): SetFindings =>
  checkGrowOnlySet(setTimeline(...diagram));

/** Lists the affected elements for each anomaly type. */
function anomalies(findings: SetFindings): object {
  const { lost, unexpected, duplicated, disputed } = findings;
  const found = {
    lost: lost.map(({ element }) => element),
    unexpected: unexpected.map(({ element, why }) => `${element} ${why}`),
    duplicated: duplicated.map(({ element, times }) => `${element} ${times}`),
    disputed: disputed.map(({ element }) => element),
  };
  return Object.fromEntries(Object.entries(found).filter(([, those]) => those.length > 0));
}

test('the set checker accepts an acknowledged element that is in every final read', () => {
  const findings = check(
    '|-add 1-|             |==read 1==|',
    '   |-add 2-?  |-read-|  |==read 1==|',
  );
  assert.deepEqual(anomalies(findings), {});
  assert.equal(findings.attempted, 2);
  assert.equal(findings.acknowledged, 1);
  assert.equal(findings.finalReads, 2);
});

test('the set checker reports a lost element, and lists which final reads contain it and which do not', () => {
  const findings = check('|-add 1-|           |==read==|', '             |-read 1-| |==read 1==|');
  assert.deepEqual(anomalies(findings), { lost: ['1'] });
  const [lost] = findings.lost;
  assert.deepEqual(
    lost?.missingIn.map(({ process }) => process),
    [0],
  );
  assert.deepEqual(
    lost?.presentIn.map(({ process }) => process),
    [1],
  );
  assert.deepEqual(
    lost?.adds.map(({ process }) => process),
    [0],
  );
});

test('the set checker reports an unacknowledged element as lost if it was read once and then disappeared', () => {
  const diagram = ['|-add 1-?                |==read==|', '           |-read 1-|'];
  assert.deepEqual(anomalies(check(...diagram)), { lost: ['1'] });
});

test('the set checker allows an indeterminate add to have no effect', () => {
  assert.deepEqual(anomalies(check('|-add 1-?  |==read==|', '  |-add 2->')), {});
});

test('the set checker lets a final read miss an add that was acknowledged after the read began', () => {
  assert.deepEqual(anomalies(check('|-----add 1-----|', '     |==read==|')), {});
});

test('the set checker allows stale reads, and reports the visibility latency', () => {
  const findings = check(
    '|-add 1-|                                |==read 1==|',
    '            |-read-|   |-read 1-|  |-read-|  |==read 1==|',
  );
  assert.deepEqual(anomalies(findings), {});
  assert.deepEqual(
    findings.stale.map(({ element, latencyMs, lastWithout }) => [
      ...[element, latencyMs, lastWithout.invoked.rank],
    ]),
    [['1', 35 - 8, 35]],
  );
  assert.deepEqual(findings.visibleAfterMs, [27]);
});

test('the set checker reports an element as never read if no read began after its acknowledgement', () => {
  assert.deepEqual(check('  |-add 1-|', '|-read-|').neverRead, ['1']);
});

test('the set checker reports elements that were never added, definitely rejected, or read too early', () => {
  const findings = check(
    '|-add 1-x           |-add 2-|',
    '            |-read 1,2,3-|       |==read 2==|',
  );
  assert.deepEqual(anomalies(findings), { unexpected: ['1 failed', '3 never-added'] });
  const early = check('               |-add 2-|', '|-read 2-|                 |==read 2==|');
  assert.deepEqual(anomalies(early), { unexpected: ['2 early'] });
});

test('the set checker accepts an element whose add failed once and later succeeded', () => {
  assert.deepEqual(anomalies(check('|-add 1-x |-add 1-|  |==read 1==|')), {});
});

test('the set checker reports an element that appears twice in any read', () => {
  const findings = check('|-add 1-|   |-read 1,1-|  |==read 1,1,1==|  |==read 1==|');
  assert.deepEqual(anomalies(findings), { duplicated: ['1 3'] });
});

test('the set checker reports concurrent final reads that disagree on an indeterminate add', () => {
  const diagram = ['|-add 1-?   |==read 1==|', '             |===read====|'];
  assert.deepEqual(anomalies(check(...diagram)), { disputed: ['1'] });
});

test('the set checker accepts correct gossip with any propagation delay', () => {
  for (let seed = 0; seed < 200; seed++) {
    const findings = checkGrowOnlySet(setTimeline(...gossip(seed, () => true)));
    assert.deepEqual(anomalies(findings), {}, `seed ${seed}`);
    assert.equal(findings.finalReads, 3);
  }
});

test('the set checker always detects gossip that never delivers an element to a node', () => {
  for (let seed = 0; seed < 200; seed++) {
    const findings = checkGrowOnlySet(setTimeline(...gossip(seed, (element) => element !== 0)));
    assert.deepEqual(anomalies(findings), { lost: ['0'] }, `seed ${seed}`);
  }
});

/**
 * Generates a history for three gossiping nodes with one client each. Node 0 has every element. The other nodes receive
 * an element after a delay, and only if `isDelivered` allows it.
 */
function gossip(seed: number, isDelivered: (element: number) => boolean): readonly string[] {
  const random = createRandom(seed);
  const lines = ['', '', ''];
  const elementsByNode: number[][] = [[], [], []];
  const undelivered: { readonly element: number; readonly node: number }[] = [];
  const appendOperation = (node: number, text: string): void => {
    const before = Math.max(...lines.map((line) => line.length));
    lines[node] = `${(lines[node] ?? '').padEnd(before + 1)}${text}`;
  };
  for (let element = 0; element < 8; element++) {
    const node = nextInteger(random, 0, 3);
    elementsByNode[node]?.push(element);
    appendOperation(
      node,
      `|-add ${element}-${nextFraction(random) < 0.2 && element > 0 ? '?' : '|'}`,
    );
    for (const other of [0, 1, 2]) {
      if (other !== node && isDelivered(element)) undelivered.push({ element, node: other });
    }
    for (let i = nextInteger(random, 0, 3); i > 0; i--) {
      const [arrived] = undelivered.splice(nextInteger(random, 0, undelivered.length + 1), 1);
      if (arrived !== undefined) elementsByNode[arrived.node]?.push(arrived.element);
    }
    const reader = nextInteger(random, 0, 3);
    appendOperation(reader, `|-read ${elementsByNode[reader]?.join(',')}-|`);
  }
  for (const { element, node } of undelivered) elementsByNode[node]?.push(element);
  for (const node of [0, 1, 2])
    appendOperation(node, `|==read ${elementsByNode[node]?.join(',')}==|`);
  return lines;
}
