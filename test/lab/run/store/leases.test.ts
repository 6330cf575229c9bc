import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaseAges, LeaseTimes } from '../../../../src/lab/run/store/leases.ts';

/** A lease of 5 s whose two keys go in some revisions, at some time. */
function lease(then: (times: LeaseTimes) => void): string {
  const times = new LeaseTimes();
  times.renewed('a', 5, 1000);
  then(times);
  return times.faults.join();
}
const go = (times: LeaseTimes, ms: number, revisions: readonly [number, number] = [7, 7]): void => {
  for (const [at, key] of ['a', 'a/second'].entries()) {
    times.changed({ key, value: null, revision: revisions[at] ?? 0 }, ms);
  }
};

test('a lease may end when its time is over, and with all its keys', () => {
  assert.equal(
    lease((times) => go(times, 6000)),
    '',
  );
  assert.match(
    lease((times) => go(times, 5900)),
    /^the lease of a ended 100 ms early$/,
  );
  assert.match(
    lease((times) => go(times, 6000, [7, 8])),
    /did not go in one revision/,
  );
});

test('a renewal gives a lease its whole time, even if it comes just when the lease ends', () => {
  const renewed = (goneMs: number): string =>
    lease((times) => {
      go(times, goneMs);
      // The answer comes later than the news of the end.
      times.renewed('a', 5, 6010);
    });
  assert.match(renewed(6020), /was renewed after it had ended, 4990 ms early/);
  assert.equal(renewed(11_010), '');
});

test('a lease whose time is not over must not be said to be over', () => {
  assert.match(
    lease((times) => times.saidToBeOver('a', 5000)),
    /was said to be over 1000 ms early/,
  );
  assert.equal(
    lease((times) => times.saidToBeOver('a', 6000)),
    '',
  );
});

test('a lease that lives several times too long is found, unless the store or its leader was away', () => {
  /** Looks at a lease of 4 s after each of these times, in seconds. */
  const judge = (pausesSeconds: readonly number[], terms = 1): string => {
    const ages = new LeaseAges();
    ages.answered(1, [], 0);
    ages.renewed(7n, 4);
    let nowMs = 0;
    for (const [at, pause] of pausesSeconds.entries()) {
      nowMs += 1000 * pause;
      ages.answered(1 + (at % terms), [7n], nowMs);
    }
    return ages.faults.join();
  };
  assert.equal(judge(Array(14).fill(1)), '');
  assert.match(
    judge(Array(15).fill(1)),
    /lease 7 of 4 s is still there 15 s after its last renewal/,
  );
  assert.equal(judge([1, 60, 1]), '');
  assert.equal(judge(Array(15).fill(1), 10), '');
});

test('a lease must have its keys, and no more time than it was granted', () => {
  const judge = (leftSeconds: number, keys: readonly string[]): string =>
    lease((times) => times.told('a', 5, { leftSeconds, keys }, 5000));
  assert.equal(judge(5, ['a', 'a/second']), '');
  assert.match(judge(15, ['a', 'a/second']), /was said to have 15 s of 5 s/);
  assert.match(judge(5, ['a']), /was said to have the keys a/);
});

test('a key that went with its earlier lease says nothing about the next one', () => {
  const times = new LeaseTimes();
  const change = (value: string | null, revision: number, nowMs: number): void =>
    times.changed({ key: 'k', value, revision } as Parameters<LeaseTimes['changed']>[0], nowMs);
  times.renewed('k', 2, 0);
  change(null, 5, 3000);
  change('x', 6, 3100);
  times.renewed('k', 2, 4000);
  assert.equal(times.faults.length, 0);
  change(null, 7, 6500);
  times.renewed('k', 2, 7000);
  assert.match(times.faults.join(), /was renewed after it had ended/);
});
