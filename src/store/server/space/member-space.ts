/** The accounts of a member: one for its data directory, and one more if its log is on another file system. */

import { join } from 'node:path';
import type { Clock } from '../../../replica/index.ts';
import type { FileStore } from '../../../storage/index.ts';
import type { Store } from '../../../storage/store.ts';
import { withLoading } from '../../../storage/with-loading.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { MemberFlags } from '../config/flags.ts';
import { reserveDirectory } from '../directory/state-directory.ts';
import type { Host } from '../host.ts';
import type { MemberState } from '../state/member-state.ts';
import { withoutSync } from '../state/without-sync.ts';
import { SpaceAccount } from './account.ts';
import { noUsage } from './margins.ts';
import { Reserve } from './reserve.ts';

type SpaceFlags = Pick<MemberFlags, 'dataDir' | 'walDir' | 'thresholds' | 'isWithoutSync'>;

/** What takes the space. */
export interface SpaceUsers {
  readonly state: Pick<MemberState, 'diskBytes' | 'leasedBytes' | 'tables' | 'unwrittenBytes'>;
  /** The size of the segments. */
  readonly logBytes: () => number;
}

/** A command needs up to this many times its size in the tables, apart from tiny ones. */
export const tableFactor = 2;

/** A flush and a merge may each prepare a manifest, and a snapshot has a copy. */
export const manifestCopies = 3;

export class MemberSpace {
  readonly data: SpaceAccount;
  /** The same as `data`, unless the log is on another file system. */
  readonly log: SpaceAccount;
  readonly accounts: readonly SpaceAccount[];
  onSnapshot: () => void = () => {};
  /** The size of the entries that are not applied yet. */
  unappliedBytes: () => number = () => 0;
  /** The size of the last snapshot, without its tables. */
  #snapshotBytes = 0;
  readonly #statfs: Host['statfs'];
  readonly #devices: readonly (number | undefined)[];
  readonly #thresholds: Thresholds;

  private constructor(
    [data, log]: readonly [SpaceAccount, SpaceAccount],
    devices: readonly (number | undefined)[],
    statfs: Host['statfs'],
    thresholds: Thresholds,
  ) {
    this.data = data;
    this.log = log;
    this.accounts = [...new Set([data, log])];
    this.#devices = devices;
    this.#statfs = statfs;
    this.#thresholds = thresholds;
  }

  static async open(flags: SpaceFlags, host: Host, clock: Clock): Promise<MemberSpace> {
    const { dataDir, walDir, thresholds } = flags;
    const open = async (path: string): Promise<SpaceAccount> => {
      const directory = join(path, reserveDirectory);
      const disk = host.disk(directory, undefined, true);
      const reserve = new Reserve({
        disk: flags.isWithoutSync ? withoutSync(disk) : disk,
        createDirectory: () => host.files.createDirectory(directory),
        randomBytes: host.randomBytes,
      });
      const account = new SpaceAccount({ path, statfs: host.statfs, reserve, clock, thresholds });
      await account.open();
      return account;
    };
    const deviceOf = async (path: string): Promise<number | undefined> =>
      (await host.statfs(path).catch(() => null))?.device;
    const devices = [await deviceOf(dataDir), await deviceOf(walDir ?? dataDir)];
    const isApart = walDir !== null && devices[0] !== devices[1];
    const data = await open(dataDir);
    const log = isApart ? await open(walDir) : data;
    return new MemberSpace([data, log], devices, host.statfs, thresholds);
  }

  /** What the entries may write that are not applied yet. A command may also copy the versions that it replaces. */
  get entryDebtBytes(): number {
    return 2 * tableFactor * this.unappliedBytes();
  }

  /** Tells the accounts what the member has on their file systems. */
  count({ state, logBytes }: SpaceUsers): void {
    const { data, log } = this;
    log.usage = () => ({ ...noUsage, ownBytes: logBytes(), dataBytes: logBytes() });
    data.usage = () => ({
      ownBytes: state.diskBytes + data.replacedBytes() + (log === data ? logBytes() : 0),
      dataBytes: state.diskBytes + this.#snapshotBytes,
      stepBytes: state.tables?.largestTableBytes ?? 0,
      renewedBytes: this.#snapshotBytes + manifestCopies * (state.tables?.manifestBytes ?? 0),
      leasedBytes: state.leasedBytes,
    });
    data.replacedBytes = () => state.tables?.replacedBytes ?? 0;
    data.unwrittenBytes = () => state.unwrittenBytes + this.entryDebtBytes;
  }

  /** The log store, which tells the accounts what a start has to apply again, before the state is opened. */
  counting<Command>(store: FileStore<Command>): Store<Command> {
    const loading = withLoading(store, {
      load: () => store.load(),
      loadLog: async () => {
        const log = await store.loadLog();
        const { snapshot, entries } = log;
        const unapplied = entries.filter(({ index }) => index > (snapshot?.index ?? 0));
        const bytes = unapplied.reduce((sum, entry) => sum + entry.bytes, 0);
        this.unappliedBytes = () => bytes;
        await this.log.look();
        if (snapshot !== null && this.log.isTight) store.compact(snapshot.index);
        return log;
      },
    });
    return {
      ...loading,
      saveSnapshotParts: (meta, parts, done) =>
        store.saveSnapshotParts(meta, this.#ifFitting(parts), done),
    };
  }

  /**
   * The first part of a snapshot has the results that members have not confirmed yet, which no request shows in advance.
   * If they do not fit twice, into this snapshot and the next, this one fails. `Member` confirms large results soon.
   */
  *#ifFitting(parts: Iterable<Uint8Array>): Iterable<Uint8Array> {
    const { availableBytes, margins } = this.data;
    let mostBytes = Math.max(2 * margins.floorBytes, (availableBytes + this.#snapshotBytes) / 2);
    for (const part of parts) {
      if (part.length > mostBytes) {
        if (part.length > margins.reserveBytes)
          this.#thresholds.onMode?.('results beyond the reserve fail a snapshot');
        throw new Error('the disk has no room for the results in the snapshot');
      }
      mostBytes = Number.POSITIVE_INFINITY;
      yield part;
    }
  }

  /** The member has taken or loaded a snapshot. */
  noteSnapshot(bytes: number): void {
    this.#snapshotBytes = bytes;
    this.onSnapshot();
  }

  /** How many bytes the member can spare for other files in a directory, such as backups. Infinite on another file system. */
  async spareFor(directory: string): Promise<number> {
    const { device } = await this.#statfs(directory);
    const account = this.accounts[this.#devices.indexOf(device)];
    await account?.look();
    return account?.optionalBytes ?? Number.POSITIVE_INFINITY;
  }

  async close(): Promise<void> {
    for (const account of this.accounts) await account.close();
  }
}
