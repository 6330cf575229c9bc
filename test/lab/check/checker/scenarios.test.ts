import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHistory, type Verdict } from '../../../../src/lab/check/checker/index.ts';
import { timeline } from './timeline.ts';

interface Scenario {
  readonly title: string;
  readonly diagram: readonly string[];
  readonly verdict: Verdict;
  /** The verdict in strict mode, if it differs. */
  readonly strictVerdict?: Verdict;
}

const scenarios: readonly Scenario[] = [
  {
    title: 'a read of the last written value',
    diagram: ['|--write 1--|  |--read 1--|'],
    verdict: 'valid',
  },
  {
    title: 'a stale read after a completed write',
    diagram: ['|--write 1--|  |--write 2--|', '                              |--read 1--|'],
    verdict: 'invalid',
  },
  {
    title: 'reads of the old or the new value during a write',
    diagram: [
      '|--write 1--|  |-----------write 2-----------|',
      '                 |--read 1--|  |--read 2--|',
    ],
    verdict: 'valid',
  },
  {
    title: 'a read of the new value followed by a read of the old one during a write',
    diagram: [
      '|--write 1--|  |-----------write 2-----------|',
      '                 |--read 2--|  |--read 1--|',
    ],
    verdict: 'invalid',
  },
  {
    title: 'a write that disappears without being overwritten',
    diagram: ['|--write 1--|  |--read null--|'],
    verdict: 'invalid',
  },
  {
    title: 'a read of a value that was never written',
    diagram: ['|--write 1--|', '    |--read 7--|'],
    verdict: 'invalid',
  },
  {
    title: 'a read of null before anything was written',
    diagram: ['|--read null--|  |--write 1--|'],
    verdict: 'valid',
  },
  {
    title: 'a read of null after null was written',
    diagram: ['|--write 1--|  |--write null--|  |--read null--|'],
    verdict: 'valid',
  },
  {
    title: 'two concurrent writes whose order all readers agree on',
    diagram: ['|--write 1--|   |--read 1--|', ' |--write 2--|   |--read 1--|'],
    verdict: 'valid',
  },
  {
    title: 'two concurrent writes whose order readers disagree on',
    diagram: ['|--write 1--|   |--read 1--|', ' |--write 2--|   |--read 2--|'],
    verdict: 'invalid',
  },
  {
    title: 'a successful cas from the current value',
    diagram: ['|--write 1--|  |--cas 1 2--|  |--read 2--|'],
    verdict: 'valid',
  },
  {
    title: 'a successful cas from a value that the register does not have',
    diagram: ['|--write 1--|  |--cas 3 2--|'],
    verdict: 'invalid',
  },
  {
    title: 'two successful cas operations from the same value',
    diagram: ['|--write 1--|  |--cas 1 2--|', '                 |--cas 1 3--|'],
    verdict: 'invalid',
  },
  {
    title: 'a successful cas from null on an absent key',
    diagram: ['|--cas null 1--|  |--read 1--|'],
    verdict: 'valid',
  },
  {
    title: 'concurrent cas operations that are ordered only by their values',
    diagram: [
      '|--write 0--|  |--cas 2 3--|',
      '                |--cas 1 2--|',
      '                 |--cas 0 1--| |--read 3--|',
    ],
    verdict: 'valid',
  },
  {
    title: 'a failed write that has no effect',
    diagram: ['|--write 1--|  |--write 2--x  |--read 1--|'],
    verdict: 'valid',
  },
  {
    title: 'a read of a failed write',
    diagram: ['|--write 1--|  |--write 2--x  |--read 2--|'],
    verdict: 'invalid',
  },
  {
    title: 'a read of a write that fails later',
    diagram: ['|------write 2------x', '   |--read 2--|'],
    verdict: 'invalid',
  },
  {
    title: 'a write of unknown outcome that takes effect late',
    diagram: ['|--write 1--|  |--write 2--?  |--read 1--|  |--read 2--|'],
    verdict: 'valid',
  },
  {
    title: 'a write of unknown outcome that never takes effect',
    diagram: ['|--write 1--|  |--write 2--?  |--read 1--|  |--read 1--|'],
    verdict: 'valid',
  },
  {
    title: 'a write of unknown outcome that takes effect twice',
    diagram: ['|--write 1--|  |--write 2--?  |--read 2--|  |--write 1--|  |--read 2--|'],
    verdict: 'invalid',
  },
  {
    title: 'a write of unknown outcome that takes effect before its invocation',
    diagram: ['|--write 1--|  |--read 2--|  |--write 2--?'],
    verdict: 'invalid',
  },
  {
    title: 'a write without a completion, treated as having an unknown outcome',
    diagram: ['|--write 1--|  |--write 2-->', '                               |--read 2--|'],
    verdict: 'valid',
  },
  {
    title: 'a cas of unknown outcome that takes effect without its expected value',
    diagram: ['|--write 1--|  |--cas 3 2--?  |--read 2--|'],
    verdict: 'invalid',
  },
  {
    title: 'operations of unknown outcome that depend on each other',
    diagram: ['|--write 1--|  |--cas 5 6--?  |--write 5--?  |--read 6--|'],
    verdict: 'valid',
  },
  {
    title: 'a read of unknown outcome',
    diagram: ['|--write 1--|  |--read 9--?  |--read 1--|'],
    verdict: 'valid',
  },
  {
    title: 'a write, a cas and a read that all occur during another write',
    diagram: [
      '|-------------------write 9-------------------|  |--read 9--|',
      '  |--write 1--|  |--cas 1 2--|   |--read 2--|',
    ],
    verdict: 'valid',
  },
  {
    title: 'two reads of values that existed only during a third write',
    diagram: [
      '|--------write 1--------|  |--read 3--|',
      ' |--------write 2--------|',
      '  |--------write 3--------|',
      '   |--------read 1--------------|',
      '    |--------read 2--------------|',
    ],
    verdict: 'valid',
  },
  {
    title: 'a cas that fails its precondition on a different value',
    diagram: ['|--write 1--|  |--cas 2 3--x22'],
    verdict: 'valid',
  },
  {
    title: 'a cas that fails its precondition on the expected value',
    diagram: ['|--write 1--|  |--cas 1 3--x22'],
    verdict: 'valid',
    strictVerdict: 'invalid',
  },
  {
    title: 'a cas that fails its precondition on an absent key',
    diagram: ['|--cas 1 3--x22'],
    verdict: 'valid',
    strictVerdict: 'invalid',
  },
  {
    title: 'a cas that fails its precondition during a concurrent write',
    diagram: ['|--write 1--|  |--cas 1 3--x22', '                |---write 2---|'],
    verdict: 'valid',
  },
  {
    title: 'a read that reports a missing key before the first write',
    diagram: ['|--read--x20  |--write 1--|'],
    verdict: 'valid',
  },
  {
    title: 'a read that reports a missing key after null was written',
    diagram: ['|--write null--|  |--read--x20'],
    verdict: 'valid',
    strictVerdict: 'invalid',
  },
  {
    title: 'a cas that reports a missing key after a write',
    diagram: ['|--write 1--|  |--cas 1 2--x20'],
    verdict: 'valid',
    strictVerdict: 'invalid',
  },
  {
    title: 'a failure whose error code reveals nothing about the value',
    diagram: ['|--write 1--|  |--cas 1 2--x11'],
    verdict: 'valid',
  },
  {
    title: 'a failed write with any error code',
    diagram: ['|--write 1--|  |--write 2--x20'],
    verdict: 'valid',
  },
];

for (const { title, diagram, verdict, strictVerdict } of scenarios) {
  const inStrictMode = strictVerdict === undefined ? '' : ` (${strictVerdict} in strict mode)`;
  test(`checkHistory returns ${verdict}${inStrictMode} for ${title}`, () => {
    const history = timeline(...diagram);
    assert.equal(checkHistory(history, { strict: false }).verdict, verdict);
    assert.equal(checkHistory(history).verdict, strictVerdict ?? verdict);
  });
}

test('checkHistory checks keys independently, and one invalid key makes the history invalid', () => {
  const good = timeline('|--write 1--|  |--read 1--|').keys;
  const bad = timeline('|--write 1--|  |--read 2--|').keys;

  const result = checkHistory({ keys: [...good, ...bad, ...good] });

  assert.equal(result.verdict, 'invalid');
  assert.deepEqual(
    result.keys.map((it) => it.verdict),
    ['valid', 'invalid', 'valid'],
  );
  assert.deepEqual(result.operations, { ok: 6, fail: 0, info: 0, open: 0 });
});
