/** Runs maintenance operations, compactions and backups, while clients use the store. */

import { rmSync, writeFileSync } from 'node:fs';
import { Rng } from '../../../src/lab/model/rng.ts';
import type { KeyValue } from '../../../src/store/mvcc/requests.ts';
import {
  type Backup as BackupFile,
  readBackup,
} from '../../../src/store/server/backup/read-backup.ts';
import { digestIfBallast } from './ballast.ts';
import type { Backup } from './checker/checker.ts';
import type { StoreEvent } from './checker/timeline.ts';
import { backUp, compact, listMembers } from './gateway.ts';
import { rotated } from './load.ts';
import type { TimeLimit } from './time-limit.ts';
import type { UserTest } from './users.ts';

export interface MaintenanceTestOptions {
  readonly endpoints: readonly string[];
  readonly seed: number;
  /** The path for temporary backup files. */
  readonly file: string;
  /** The latest events received by a watch. The test may compact the store at the revision of any of these events. */
  readonly seen: () => readonly StoreEvent[];
  readonly users: UserTest;
}

/** The maximum time between two backups, or between two compactions, in milliseconds. */
const maxPauseMs = 3000;

export class MaintenanceTest {
  readonly #options: MaintenanceTestOptions;
  /** The highest revision for which a compaction was requested. */
  compactRevision = 0;
  compactions = 0;
  readonly backups: Backup[] = [];
  readonly violations: string[] = [];

  constructor(options: MaintenanceTestOptions) {
    this.#options = options;
  }

  async run(limit: TimeLimit): Promise<void> {
    const { endpoints, seed } = this.#options;
    const rng = new Rng(seed + 2);
    const repeat = async (work: (members: readonly string[]) => Promise<void>): Promise<void> => {
      for (;;) {
        const pauseMs = rng.below(maxPauseMs);
        if (pauseMs >= limit.leftMs) return;
        await limit.sleep(pauseMs);
        await work(rotated(endpoints, rng.below(endpoints.length)));
      }
    };
    await Promise.all([
      repeat(([member = '']) => this.#backUp(member)),
      repeat((members) => this.#compact(members, rng.below(100) / 100)),
    ]);
  }

  /**
   * Compacts exactly at the revision of a deletion. Watches from that revision must still receive the delete event.
   * etcd once had a bug that lost this event.
   */
  async #compact(members: readonly string[], fraction: number): Promise<void> {
    const deletions = this.#options
      .seen()
      .filter(({ revision, value }) => revision > this.compactRevision && value === null);
    const revision = deletions[Math.floor(fraction * deletions.length)]?.revision;
    if (revision !== undefined) await this.#compactAt(members, revision);
  }

  /**
   * Compacts the history up to `revision`. Resolves to false if no watch has seen that revision yet, or if no member
   * responds.
   */
  async compactUpTo(revision: number): Promise<boolean> {
    const { seen, endpoints } = this.#options;
    if ((seen().at(-1)?.revision ?? 0) < revision) return false;
    return await this.#compactAt(endpoints, Math.max(revision, this.compactRevision));
  }

  async #compactAt(members: readonly string[], revision: number): Promise<boolean> {
    // Record the revision first, because the compaction may take effect even without a response.
    this.compactRevision = revision;
    for (const member of members) {
      // An "already compacted" error counts as success, because an earlier attempt may have succeeded without a
      // response.
      const isDone = await compact(member, revision).then(
        () => true,
        (error: Error) => /compacted/.test(error.message),
      );
      if (!isDone) continue;
      this.compactions++;
      return true;
    }
    return false;
  }

  /** Compacts once more after all faults have ended, so that the final watches start at a compacted revision. */
  async compactLast(): Promise<void> {
    await this.#compact(this.#options.endpoints, 0.5);
  }

  /** Whether each member lists all members, with their client URLs. */
  async areListed(names: readonly string[]): Promise<boolean> {
    const { endpoints } = this.#options;
    const expected = names.map((name, at) => `${name} http://${endpoints[at]}`).sort();
    const lists = await Promise.all(endpoints.map((one) => listMembers(one).catch(() => [])));
    return lists.every((list) => list.join() === expected.join());
  }

  /**
   * Takes a final backup of each member, and checks its users and leases.
   *
   * @param hasLeases whether unexpired leases may remain
   */
  async checkFinalBackups(hasLeases: boolean): Promise<void> {
    for (const endpoint of this.#options.endpoints) await this.#backUp(endpoint, true, hasLeases);
  }

  async #backUp(endpoint: string, isLast = false, hasLeases = true): Promise<void> {
    const { file } = this.#options;
    const bytes = await backUp(endpoint).catch(() => null);
    // The request may fail because of an injected fault.
    if (bytes === null) return;
    writeFileSync(file, bytes);
    try {
      const { revision, pairs, left, access } = await readBackup(file, {}, newestState);
      this.backups.push({ revision, pairs });
      if (isLast) {
        const names = access.users.map(({ name }) => name);
        this.violations.push(...this.#options.users.check(endpoint, names));
      }
      if (!hasLeases && left > 0) {
        this.violations.push(`the member at ${endpoint} still has ${left} expired leases`);
      }
    } catch (error) {
      this.violations.push(`cannot read a backup: ${(error as Error).message}`);
    } finally {
      rmSync(file);
    }
  }
}

function newestState(backup: BackupFile) {
  const newest = new Map<string, KeyValue>();
  for (const { key, kv, isDeletion } of backup.events()) {
    if (isDeletion) newest.delete(key);
    // Clear the lease ID, because the expected state comes from the client library's watch events, which have no lease
    // IDs.
    else newest.set(key, { ...kv, value: digestIfBallast(key, kv.value), lease: 0n });
  }
  const pairs = [...newest.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  const { revision, access } = backup;
  return { revision, pairs, left: [...backup.leases()].length, access };
}
