/** Auto-compaction, in virtual time. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { TimerScope } from '../../../../src/replica/timer-scope.ts';
import type { Retention } from '../../../../src/store/server/config/tuning-flags.ts';
import type { TextFiles } from '../../../../src/store/server/directory/text-files.ts';
import { compactRegularly } from '../../../../src/store/server/kv/auto-compaction.ts';
import { type Sample, SampleFile } from '../../../../src/store/server/kv/sample-file.ts';

const minuteMs = 60_000;
const hour: Retention = { mode: 'periodic', ms: 60 * minuteMs };

/** A fake member whose revision advances once a minute. */
class FakeMember {
  readonly #clock = new VirtualClock();
  /** The compactions so far, each formatted as `REVISION at MINUTE`. */
  readonly compactions: string[] = [];
  saved: readonly Sample[] = [];
  isLeader = true;
  lastRevision = Number.POSITIVE_INFINITY;
  #compactRevision = -1;
  #timers = new TimerScope(this.#clock);

  start(retention: Retention): this {
    const minute = (): number => Math.floor(this.#clock.now() / minuteMs);
    this.#timers = new TimerScope(this.#clock);
    compactRegularly({
      retention,
      clock: this.#timers,
      keyspace: () => ({
        revision: Math.min(minute(), this.lastRevision),
        compactRevision: this.#compactRevision,
      }),
      isLeader: () => this.isLeader,
      compact: async (revision) => {
        this.#compactRevision = revision;
        this.compactions.push(`${revision} at ${minute()}`);
      },
      file: {
        load: () => this.saved,
        save: async (samples) => {
          this.saved = samples;
        },
      },
    });
    return this;
  }

  stop(): void {
    this.#timers.end();
  }

  async advanceMinutes(minutes: number): Promise<void> {
    await this.#clock.advance(minutes * minuteMs);
  }
}

test('periodic auto-compaction keeps the last hour readable', async () => {
  const member = new FakeMember().start(hour);
  await member.advanceMinutes(80);
  assert.deepEqual(member.compactions, ['5 at 65', '10 at 70', '15 at 75', '20 at 80']);
});

test('revision auto-compaction keeps the last 1,000 revisions readable', async () => {
  const member = new FakeMember().start({ mode: 'revision', revisions: 1000 });
  await member.advanceMinutes(1011);
  assert.deepEqual(member.compactions, ['5 at 1005', '10 at 1010']);
});

test('a member that is leader only briefly still runs a due auto-compaction', async () => {
  const member = new FakeMember().start(hour);
  member.isLeader = false;
  await member.advanceMinutes(79);
  member.isLeader = true;
  await member.advanceMinutes(1);
  assert.deepEqual(member.compactions, ['20 at 80']);
});

test('restarts do not reset the auto-compaction period, and downtime does not count towards it', async () => {
  const member = new FakeMember();
  for (let starts = 0; starts < 3; starts++) {
    await member.start(hour).advanceMinutes(25);
    member.stop();
    await member.advanceMinutes(5);
  }
  assert.deepEqual(member.compactions, ['5 at 75', '10 at 80', '15 at 85']);
});

test('an idle store is auto-compacted only once', async () => {
  const member = new FakeMember().start(hour);
  member.lastRevision = 3;
  await member.advanceMinutes(200);
  assert.deepEqual(member.compactions, ['3 at 65']);
});

test('auto-compaction keeps few revision samples even with a long retention', async () => {
  const member = new FakeMember().start({ mode: 'periodic', ms: 10_000 * minuteMs });
  await member.advanceMinutes(10_010);
  assert.deepEqual(member.compactions, ['5 at 10005']);
  assert.ok(member.saved.length <= 502, `${member.saved.length} samples`);
});

test('auto-compaction ignores revision samples that are corrupt or from another cluster', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-samples-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const file = new SampleFile(directory, () => 'ours');
  assert.deepEqual(file.load(), []);
  await file.save([{ ageMs: 7, revision: 3 }]);
  assert.deepEqual(file.load(), [{ ageMs: 7, revision: 3 }]);
  assert.deepEqual(new SampleFile(directory, () => 'theirs').load(), []);
  // `load` rewrites a corrupt file in the background, which must finish before the directory is removed.
  const saves = context.mock.method(file, 'save').mock;
  for (const text of [
    '',
    'null',
    '{"cluster":"ours"}',
    '{"cluster":"ours","samples":[{"ageMs":"1"}]}',
  ]) {
    writeFileSync(join(directory, 'compaction.json'), text);
    assert.deepEqual(file.load(), [], text);
    await Promise.all(saves.calls.map(({ result }) => result));
  }
});

test('a corrupt revision sample file is rewritten immediately, so it is reported only once', () => {
  let text = '{"cluster":"ours","sam';
  const replace = (_: string, next: string): void => {
    text = next;
  };
  const files: TextFiles = {
    read: () => text,
    replace,
    replaceUnsynced: async (path, next) => replace(path, next),
    async createDirectory() {},
  };
  let reports = 0;
  const file = new SampleFile(
    'data',
    () => 'ours',
    files,
    () => reports++,
  );
  assert.deepEqual([file.load(), file.load(), reports], [[], [], 1]);
});

test('an auto-compaction is not proposed again while it is in flight', async () => {
  const clock = new VirtualClock();
  let proposals = 0;
  compactRegularly({
    retention: { mode: 'periodic', ms: 1000 },
    clock,
    keyspace: () => ({ revision: 5, compactRevision: 0 }),
    isLeader: () => true,
    compact: () => new Promise(() => void proposals++),
    file: { load: () => [], save: async () => {} },
  });
  await clock.advance(10_000);
  assert.equal(proposals, 1);
});
