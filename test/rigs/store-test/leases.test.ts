import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaseAges, LeaseTimes } from './leases.ts';

/** Runs `then` against a lease with a TTL of 5 s and two keys, and returns the violations. */
function lease(then: (times: LeaseTimes) => void): string {
  const times = new LeaseTimes();
  times.recordRenewal('a', 5, 1000);
  then(times);
  return times.violations.join();
}
const deleteKeys = (
  times: LeaseTimes,
  ms: number,
  revisions: readonly [number, number] = [7, 7],
): void => {
  for (const [at, key] of ['a', 'a/second'].entries()) {
    times.recordEvent({ key, value: null, revision: revisions[at] ?? 0 }, ms);
  }
};

test('the lease checker allows expiry only after the TTL, with all keys deleted together', () => {
  assert.equal(
    lease((times) => deleteKeys(times, 6000)),
    '',
  );
  assert.match(
    lease((times) => deleteKeys(times, 5900)),
    /^the lease of a ended 100 ms early$/,
  );
  assert.match(
    lease((times) => deleteKeys(times, 6000, [7, 8])),
    /were not deleted in one revision/,
  );
});

test('the lease checker requires a lease that is renewed just as it expires to last for another full TTL', () => {
  const renewed = (deletedMs: number): string =>
    lease((times) => {
      deleteKeys(times, deletedMs);
      // The renewal response arrives after the deletion event.
      times.recordRenewal('a', 5, 6010);
    });
  assert.match(renewed(6020), /was renewed after it had ended, 4990 ms early/);
  assert.equal(renewed(11_010), '');
});

test('the lease checker detects a lease that is reported as expired too early', () => {
  assert.match(
    lease((times) => times.reportedExpired('a', 5000)),
    /was reported as expired 1000 ms early/,
  );
  assert.equal(
    lease((times) => times.reportedExpired('a', 6000)),
    '',
  );
});

test('the lease checker detects a lease far past its TTL, except after an outage or leader change', () => {
  /** Reports a lease with a 4 s TTL as still existing after each of the given intervals, in seconds. */
  const check = (pausesSeconds: readonly number[], terms = 1): string => {
    const ages = new LeaseAges();
    ages.recordLeaseList(1, [], 0);
    ages.recordRenewal(7n, 4);
    let nowMs = 0;
    for (const [at, pause] of pausesSeconds.entries()) {
      nowMs += 1000 * pause;
      ages.recordLeaseList(1 + (at % terms), [7n], nowMs);
    }
    return ages.violations.join();
  };
  assert.equal(check(Array(14).fill(1)), '');
  assert.match(
    check(Array(15).fill(1)),
    /lease 7 with a TTL of 4 s still exists 15 s after its last renewal/,
  );
  assert.equal(check([1, 60, 1]), '');
  assert.equal(check(Array(15).fill(1), 10), '');
});

test('the lease checker verifies the reported keys and remaining TTL of a lease', () => {
  const check = (leftSeconds: number, keys: readonly string[]): string =>
    lease((times) => times.checkTimeToLive('a', 5, { leftSeconds, keys }, 5000));
  assert.equal(check(5, ['a', 'a/second']), '');
  assert.match(check(15, ['a', 'a/second']), /was reported to have 15 s left, but its TTL is 5 s/);
  assert.match(check(5, ['a']), /was reported to have the keys a/);
});

test("the lease checker does not attribute a key's deletion under an earlier lease to its current lease", () => {
  const times = new LeaseTimes();
  const change = (value: string | null, revision: number, nowMs: number): void =>
    times.recordEvent(
      { key: 'k', value, revision } as Parameters<LeaseTimes['recordEvent']>[0],
      nowMs,
    );
  times.recordRenewal('k', 2, 0);
  change(null, 5, 3000);
  change('x', 6, 3100);
  times.recordRenewal('k', 2, 4000);
  assert.equal(times.violations.length, 0);
  change(null, 7, 6500);
  times.recordRenewal('k', 2, 7000);
  assert.match(times.violations.join(), /was renewed after it had ended/);
});
