import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scrubber } from '../../../src/cluster/startup/scrubber.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { StoreRefusal } from '../../../src/persistence/index.ts';

const mebibyte = 2 ** 20;

/** Creates a scrubber over simulated files that total `bytes`. Each step takes `stepMs`. */
function createScrubber(bytes: number, stepMs = 0) {
  const clock = new VirtualClock();
  const events: string[] = [];
  /** The start time of each scrub. */
  const starts: number[] = [];
  const files = { error: null as Error | null, open: 0 };
  const scrub = new Scrubber({
    clock,
    onCorruption: ({ where }) => events.push(`damage of ${where}`),
    onRepaired: ({ where }) => events.push(`repair of ${where}`),
    onFailure: () => events.push('failure'),
  });
  async function* check(stepBytes: number) {
    starts.push(clock.now());
    files.open++;
    try {
      if (files.error !== null) throw files.error;
      for (let at = 0; at < bytes; at += stepBytes) {
        await new Promise<void>((resolve) => clock.after(stepMs, resolve));
        yield { bytes: stepBytes };
      }
    } finally {
      files.open--;
    }
  }
  const checkNow = (name: string): void => void scrub.checkNow().then(() => events.push(name));
  return { clock, scrub, events, starts, files, checkNow, begin: () => scrub.begin([check]) };
}

test('a small directory is scrubbed soon after startup, and then every 10 to 15 seconds', async () => {
  const { clock, scrub, starts, begin } = createScrubber(32 * mebibyte);
  begin();
  await clock.advance(30_000);
  assert.deepEqual(starts, [1000, 13_000, 25_000]);
  assert.equal(scrub.readBytes, 96 * mebibyte);
  assert.equal(scrub.lastPassMs, 27_000);
});

test('a large directory is scrubbed at an average of 4 MiB per second', async () => {
  const { clock, starts, begin } = createScrubber(400 * mebibyte);
  begin();
  await clock.advance(102_000);
  assert.deepEqual(starts, [1000, 101_000]);
});

test('a background scrub on a slow disk spends only a tenth of its time reading', async () => {
  const { clock, scrub, begin } = createScrubber(5 * mebibyte, 20);
  begin();
  await clock.advance(5000);
  assert.equal(scrub.lastPassMs, 1000 + 10 * 10 * 20);
});

test('checkNow calls made during a scrub share one new full-speed scrub', async () => {
  const { clock, events, starts, checkNow, begin } = createScrubber(50 * mebibyte, 1);
  begin();
  await clock.advance(1050);
  checkNow('a');
  await clock.advance(50);
  checkNow('b');
  checkNow('c');
  await clock.advance(60);
  assert.deepEqual(events, ['a']);
  await clock.advance(100);
  assert.deepEqual(events, ['a', 'b', 'c']);
  assert.deepEqual(starts, [1000, 1050, 1150]);
});

test('Scrubber.checkNow waits until the files are open, and resolves only after any corruption has been reported', async () => {
  const { clock, scrub, events, files, checkNow, begin } = createScrubber(mebibyte);
  files.error = new StoreRefusal('damaged', 'a.wal', 'it has changed', '.');
  checkNow('checked');
  await clock.advance(5000);
  begin();
  await clock.advance(0);
  assert.deepEqual(events, ['damage of a.wal', 'checked']);
  assert.equal(scrub.lastPassMs, null);
});

test('the scrub counts files that cannot be opened as neither corrupt nor verified', async () => {
  const { clock, events, files, checkNow, begin } = createScrubber(mebibyte);
  files.error = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  checkNow('checked');
  begin();
  await clock.advance(1500);
  files.error = null;
  await clock.advance(1000);
  assert.deepEqual(events, ['failure', 'failure', 'checked']);
});

test('a scrub pass that is stopped early does not count as complete', async () => {
  const { clock, scrub, events, checkNow, begin } = createScrubber(50 * mebibyte, 1);
  checkNow('checked');
  begin();
  await clock.advance(10);
  await Promise.all([scrub.stop(), clock.advance(1000)]);
  assert.deepEqual(events, []);
});

test('stopping a scrub in progress ends it and closes its files', async () => {
  const { clock, scrub, starts, files, begin } = createScrubber(50 * mebibyte);
  begin();
  await clock.advance(1100);
  assert.equal(files.open, 1);
  await scrub.stop();
  assert.equal(files.open, 0);
  await clock.advance(60_000);
  assert.equal(starts.length, 1);
});
