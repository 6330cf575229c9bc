import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHistory, type Verdict } from '../../../../src/lab/check/checker/index.ts';
import { timeline } from './timeline.ts';

interface Scenario {
  readonly shows: string;
  readonly drawing: readonly string[];
  readonly is: Verdict;
  /** The verdict in strict mode, if it differs. */
  readonly strictly?: Verdict;
}

const scenarios: readonly Scenario[] = [
  {
    shows: 'a read of the last written value',
    drawing: ['|--write 1--|  |--read 1--|'],
    is: 'valid',
  },
  {
    shows: 'a stale read after a completed write',
    drawing: ['|--write 1--|  |--write 2--|', '                              |--read 1--|'],
    is: 'invalid',
  },
  {
    shows: 'reads of the old or the new value during a write',
    drawing: [
      '|--write 1--|  |-----------write 2-----------|',
      '                 |--read 1--|  |--read 2--|',
    ],
    is: 'valid',
  },
  {
    shows: 'a read of the new value followed by a read of the old one during a write',
    drawing: [
      '|--write 1--|  |-----------write 2-----------|',
      '                 |--read 2--|  |--read 1--|',
    ],
    is: 'invalid',
  },
  {
    shows: 'a write that disappears without being overwritten',
    drawing: ['|--write 1--|  |--read null--|'],
    is: 'invalid',
  },
  {
    shows: 'a read of a value that was never written',
    drawing: ['|--write 1--|', '    |--read 7--|'],
    is: 'invalid',
  },
  {
    shows: 'a read of null before anything was written',
    drawing: ['|--read null--|  |--write 1--|'],
    is: 'valid',
  },
  {
    shows: 'a read of null after null was written',
    drawing: ['|--write 1--|  |--write null--|  |--read null--|'],
    is: 'valid',
  },
  {
    shows: 'two concurrent writes whose order all readers agree on',
    drawing: ['|--write 1--|   |--read 1--|', ' |--write 2--|   |--read 1--|'],
    is: 'valid',
  },
  {
    shows: 'two concurrent writes whose order readers disagree on',
    drawing: ['|--write 1--|   |--read 1--|', ' |--write 2--|   |--read 2--|'],
    is: 'invalid',
  },
  {
    shows: 'a successful cas from the current value',
    drawing: ['|--write 1--|  |--cas 1 2--|  |--read 2--|'],
    is: 'valid',
  },
  {
    shows: 'a successful cas from a value that the register does not have',
    drawing: ['|--write 1--|  |--cas 3 2--|'],
    is: 'invalid',
  },
  {
    shows: 'two successful cas operations from the same value',
    drawing: ['|--write 1--|  |--cas 1 2--|', '                 |--cas 1 3--|'],
    is: 'invalid',
  },
  {
    shows: 'a successful cas from null on an absent key',
    drawing: ['|--cas null 1--|  |--read 1--|'],
    is: 'valid',
  },
  {
    shows: 'concurrent cas operations that are ordered only by their values',
    drawing: [
      '|--write 0--|  |--cas 2 3--|',
      '                |--cas 1 2--|',
      '                 |--cas 0 1--| |--read 3--|',
    ],
    is: 'valid',
  },
  {
    shows: 'a failed write that has no effect',
    drawing: ['|--write 1--|  |--write 2--x  |--read 1--|'],
    is: 'valid',
  },
  {
    shows: 'a read of a failed write',
    drawing: ['|--write 1--|  |--write 2--x  |--read 2--|'],
    is: 'invalid',
  },
  {
    shows: 'a read of a write that fails later',
    drawing: ['|------write 2------x', '   |--read 2--|'],
    is: 'invalid',
  },
  {
    shows: 'a write of unknown outcome that takes effect late',
    drawing: ['|--write 1--|  |--write 2--?  |--read 1--|  |--read 2--|'],
    is: 'valid',
  },
  {
    shows: 'a write of unknown outcome that never takes effect',
    drawing: ['|--write 1--|  |--write 2--?  |--read 1--|  |--read 1--|'],
    is: 'valid',
  },
  {
    shows: 'a write of unknown outcome that takes effect twice',
    drawing: ['|--write 1--|  |--write 2--?  |--read 2--|  |--write 1--|  |--read 2--|'],
    is: 'invalid',
  },
  {
    shows: 'a write of unknown outcome that takes effect before its invocation',
    drawing: ['|--write 1--|  |--read 2--|  |--write 2--?'],
    is: 'invalid',
  },
  {
    shows: 'a write without a completion, treated as having an unknown outcome',
    drawing: ['|--write 1--|  |--write 2-->', '                               |--read 2--|'],
    is: 'valid',
  },
  {
    shows: 'a cas of unknown outcome that takes effect without its expected value',
    drawing: ['|--write 1--|  |--cas 3 2--?  |--read 2--|'],
    is: 'invalid',
  },
  {
    shows: 'operations of unknown outcome that depend on each other',
    drawing: ['|--write 1--|  |--cas 5 6--?  |--write 5--?  |--read 6--|'],
    is: 'valid',
  },
  {
    shows: 'a read of unknown outcome',
    drawing: ['|--write 1--|  |--read 9--?  |--read 1--|'],
    is: 'valid',
  },
  {
    shows: 'a write, a cas and a read that all occur during another write',
    drawing: [
      '|-------------------write 9-------------------|  |--read 9--|',
      '  |--write 1--|  |--cas 1 2--|   |--read 2--|',
    ],
    is: 'valid',
  },
  {
    shows: 'two reads of values that existed only during a third write',
    drawing: [
      '|--------write 1--------|  |--read 3--|',
      ' |--------write 2--------|',
      '  |--------write 3--------|',
      '   |--------read 1--------------|',
      '    |--------read 2--------------|',
    ],
    is: 'valid',
  },
  {
    shows: 'a cas that fails its precondition on a different value',
    drawing: ['|--write 1--|  |--cas 2 3--x22'],
    is: 'valid',
  },
  {
    shows: 'a cas that fails its precondition on the expected value',
    drawing: ['|--write 1--|  |--cas 1 3--x22'],
    is: 'valid',
    strictly: 'invalid',
  },
  {
    shows: 'a cas that fails its precondition on an absent key',
    drawing: ['|--cas 1 3--x22'],
    is: 'valid',
    strictly: 'invalid',
  },
  {
    shows: 'a cas that fails its precondition during a concurrent write',
    drawing: ['|--write 1--|  |--cas 1 3--x22', '                |---write 2---|'],
    is: 'valid',
  },
  {
    shows: 'a read that reports a missing key before the first write',
    drawing: ['|--read--x20  |--write 1--|'],
    is: 'valid',
  },
  {
    shows: 'a read that reports a missing key after null was written',
    drawing: ['|--write null--|  |--read--x20'],
    is: 'valid',
    strictly: 'invalid',
  },
  {
    shows: 'a cas that reports a missing key after a write',
    drawing: ['|--write 1--|  |--cas 1 2--x20'],
    is: 'valid',
    strictly: 'invalid',
  },
  {
    shows: 'a failure whose error code reveals nothing about the value',
    drawing: ['|--write 1--|  |--cas 1 2--x11'],
    is: 'valid',
  },
  {
    shows: 'a failed write with any error code',
    drawing: ['|--write 1--|  |--write 2--x20'],
    is: 'valid',
  },
];

for (const { shows, drawing, is, strictly } of scenarios) {
  const inStrictMode = strictly === undefined ? '' : ` (${strictly} in strict mode)`;
  test(`checkHistory returns ${is}${inStrictMode} for ${shows}`, () => {
    const history = timeline(...drawing);
    assert.equal(checkHistory(history).verdict, is);
    assert.equal(checkHistory(history, { strict: true }).verdict, strictly ?? is);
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
