/** Runs backup schedules for fake members, with real files and virtual time. */

import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { realLoop } from '../../../../src/replica/event-loop.ts';
import type { Clock } from '../../../../src/replica/index.ts';
import {
  authorTag,
  type NamedBackup,
  newestFirst,
  parseBackupName,
} from '../../../../src/store/server/backup/names.ts';
import { callTimeoutMs } from '../../../../src/store/server/backup-schedule/backup-directory.ts';
import { BackupSchedule } from '../../../../src/store/server/backup-schedule/schedule.ts';
import type { BackupSource } from '../../../../src/store/server/backup-schedule/source.ts';
import type { Problem } from '../../../../src/store/server/log/problems.ts';
import { wait } from '../../../../src/store/server/pauses.ts';

export const minute = 60_000;

/** The properties of a fake member, which a test may change at any time. */
export interface FakeMember {
  node: string;
  directory: string;
  cluster: string;
  keep: number;
  revision: number;
  /** How far the member's wall clock is ahead of the true time. */
  aheadMs: number;
  /** How long a backup takes. */
  takesMs: number;
  /** Why the member must not take a backup, or null if it may. */
  blockedReason: string | null;
  hasMajority: boolean;
  isConnected: boolean;
  /** Whether the member's disk corrupts writes. */
  writesWrong: boolean;
  availableSpace: () => Promise<number>;
}

export interface RunningSchedule {
  readonly member: FakeMember;
  readonly schedule: BackupSchedule;
  readonly problems: ReadonlyMap<string, Problem>;
}

/** A test fixture that runs backup schedules, each with an interval of ten minutes. */
export class ScheduleFixture {
  readonly root: string = mkdtempSync(join(tmpdir(), 'raftwright-schedule-'));
  readonly directory: string = join(this.root, 'some', 'backups');
  /** For each backup that was started, the node that started it. */
  readonly authors: string[] = [];
  /** Advances time even while file system calls are pending. */
  isHanging = false;
  readonly #clock = new VirtualClock();
  /** The deadlines of pending file system calls. Virtual time is frozen while there are any. */
  readonly #calls = new Set<object>();

  constructor(t: TestContext) {
    t.after(() => rmSync(this.root, { recursive: true }));
  }

  start(changes: Partial<FakeMember> = {}): RunningSchedule {
    const member: FakeMember = {
      ...{ node: 'a', directory: this.directory, cluster: 'c1', keep: 3, revision: 5 },
      ...{ aheadMs: 0, takesMs: 0, blockedReason: null, hasMajority: true, isConnected: true },
      ...{ writesWrong: false, availableSpace: async () => 1e9 },
      ...changes,
    };
    const problems = new Map<string, Problem>();
    const schedule = new BackupSchedule({
      flags: { directory: member.directory, intervalMs: 10 * minute, keep: member.keep },
      source: this.#sourceOf(member),
      availableSpace: () => member.availableSpace(),
      clock: this.#trackingClock(),
      loop: { ...realLoop, now: () => 0 },
      timeOfDayMs: () => Date.UTC(2030, 0, 1) + this.#clock.now() + member.aheadMs,
      log: () => {},
      problems: { set: (key, it) => void (it ? problems.set(key, it) : problems.delete(key)) },
    });
    return { member, schedule, problems };
  }

  #sourceOf(member: FakeMember): BackupSource {
    return {
      author: authorTag(member.node),
      cluster: () => member.cluster,
      isConnectedTo: () => member.isConnected,
      blockedReason: () => member.blockedReason,
      catchUp: async () => member.hasMajority,
      take: async (send, pause) => {
        this.authors.push(member.node);
        const contents = Buffer.alloc(8192, member.node);
        await send(member.writesWrong ? Buffer.alloc(8192) : contents, 0);
        if (member.takesMs > 0) await wait(this.#clock, member.takesMs);
        await pause();
        await send(createHash('sha256').update(contents).digest(), 0);
        return { revision: member.revision, appliedIndex: 1 };
      },
    };
  }

  /** Wraps the virtual clock to track pending file system calls. */
  #trackingClock(): Clock {
    const clock = this.#clock;
    const track = (work: unknown): void => {
      if (!(work instanceof Promise)) return;
      this.#calls.add(work);
      void work.finally(() => this.#calls.delete(work));
    };
    return {
      now: () => clock.now(),
      defer: (action) => clock.defer(action),
      every: (ms, action) => clock.every(ms, () => track(action())),
      after: (ms, action) => {
        const cancel = clock.after(ms, action);
        if (ms === callTimeoutMs) this.#calls.add(cancel);
        return () => {
          this.#calls.delete(cancel);
          cancel();
        };
      },
    };
  }

  async advance(ms: number): Promise<void> {
    const endMs = this.#clock.now() + ms;
    do {
      do await nextTurn();
      while (this.#calls.size > 0 && !this.isHanging);
    } while (this.#clock.runNext(endMs));
  }

  names(directory: string = this.directory): string[] {
    return existsSync(directory) ? readdirSync(directory).sort() : [];
  }

  /** The backups in the directory, newest first. */
  backups(directory: string = this.directory): NamedBackup[] {
    return this.names(directory)
      .flatMap((name) => parseBackupName(name) ?? [])
      .sort(newestFirst);
  }

  get numbers(): number[] {
    return this.backups().map(({ number }) => number);
  }
}
