/** Checks how members handle low disk space, based on the actual file sizes and not on the members' own estimates. */

import { decodeManifest, manifestName, minKeysPerTable } from '../../../src/store/lsm/manifest.ts';
import { filterByRange } from '../store-test/checker/model.ts';
import type { Pair } from '../store-test/checker/timeline.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { type Model, operationsIn, type State } from './model.ts';
import type { HistoryEntry, ModelHistory } from './model-history.ts';
import type { Write } from './operations.ts';
import type { World } from './world.ts';

const pollIntervalMs = 50;

/** The maximum age of the free-space report that a member may rely on when it rejects a write. */
const maxReportAgeMs = 6000;

/** An upper bound on the bytes needed to change these key-value pairs: six copies of each key, and one of its value. */
const copyBytesOf = (pairs: readonly Pair[]): number =>
  pairs.reduce((sum, { key, value }) => sum + 6 * (key.length + 50) + value.length, 0);

export type RejectableWrite = Pick<Write, 'request' | 'takesSpace' | 'changes' | 'revokes'>;

/** An upper bound on the disk space that a write needs. For a put, this includes the space to revoke all leases. */
function neededBytes(write: RejectableWrite, { timeline }: Model, revision: number): number {
  const pairs = timeline.stateAt(revision);
  const leased = pairs.filter(({ lease }) => (write.takesSpace ? lease : lease === write.revokes));
  let bytes = 10 * write.request.length + copyBytesOf(leased);
  for (const { requestPut, requestDeleteRange } of write.changes
    ? operationsIn(write.changes)
    : []) {
    const keys = requestPut ? { ...requestPut, rangeEnd: '' } : requestDeleteRange;
    if (keys) bytes += 1000 + copyBytesOf(filterByRange(pairs, keys));
  }
  return bytes;
}

const revisionOf = ({ process }: Machine): number => process?.member?.machine.keys.revision ?? 0;

/** The free space of a disk, minus all margins that its member may reserve. */
export function availableBytes({ volume, process, thresholds }: Machine): number {
  const marginBytes = Math.min(thresholds.reserveBytes, volume.capacityBytes / 8);
  const unappliedBytes = process?.member?.replica.unappliedBytes ?? 0;
  const debtBytes =
    2 * thresholds.memtableBytes +
    4 * unappliedBytes +
    volume.largestBytes(/\.snapshot$/) +
    3 * volume.largestBytes(/manifest/i);
  return volume.writableBytes - volume.largestBytes(/\.table$/) - marginBytes - debtBytes;
}

/**
 * Returns 0 unless some SSTable's first or last key is longer than the limits in docs/store/disk-space.md allow. In
 * that case, returns the manifest's size divided by the number of SSTables.
 */
function longBoundsBytes({ volume, thresholds }: Machine): number {
  const maxKeyBytes = Math.min(
    volume.capacityBytes / 1000,
    thresholds.memtableBytes / minKeysPerTable,
  );
  try {
    const file = volume.tables.file(manifestName);
    const tables = decodeManifest(file.read(0, file.length)).levels.flat();
    const lengths = tables.flatMap(({ smallest, largest }) => [smallest.length, largest.length]);
    return Math.max(...lengths) > maxKeyBytes ? file.length / tables.length : 0;
  } catch {
    // The manifest may be missing or damaged.
    return 0;
  }
}

export class SpaceRules {
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #model: Model;
  readonly #history: readonly HistoryEntry[];
  /** Recent samples of each member's available disk space (`availableBytes`), and of its revision. */
  readonly #samples = new Map<Machine, { readonly bytes: number; readonly revision: number }[]>();
  /** When each member last dropped messages while the leader's SSTables did not fit on its disk. */
  readonly #behindMs = new Map<Machine, number>();
  /** When each member was last seen as the leader. */
  readonly #ledMs = new Map<Machine, number>();

  constructor(world: World, cluster: Cluster, { model, entries }: ModelHistory) {
    this.#world = world;
    this.#cluster = cluster;
    this.#model = model;
    this.#history = entries;
    for (const machine of [...cluster.machines, cluster.spare])
      machine.onNoSpace = () => this.#checkWait(machine);
    cluster.elections.isFull = (leader) => this.isLowOnSpace(leader);
    world.clock.every(pollIntervalMs, () => this.#poll());
  }

  #poll(): void {
    const { leader } = this.#cluster;
    if (leader !== null) this.#ledMs.set(leader, this.#world.clock.now());
    for (const machine of this.#cluster.machines) {
      const samples = this.#samples.get(machine) ?? [];
      this.#samples.set(machine, samples);
      const bytes = machine.volume.isLimited ? availableBytes(machine) : Number.POSITIVE_INFINITY;
      samples.push({ bytes, revision: revisionOf(machine) });
      if (samples.length > maxReportAgeMs / pollIntervalMs) samples.shift();
      // With keys beyond the limits, the reserve may not suffice for a compaction, or for a deletion on a filled disk.
      const isFilled = machine.volume.filledUntilMs > this.#world.clock.now();
      const needsReserve = machine.keepsGarbage || (isFilled && machine.hasAlarm);
      if (needsReserve && !machine.volume.isTiny && longBoundsBytes(machine) > 0)
        machine.volume.isTiny = this.#world.recordExemption('longKeys');
      if (this.#world.clock.now() - machine.lastDropMs > maxReportAgeMs) continue;
      if (availableBytes(machine) < (leader?.volume.tables.usedBytes ?? 0))
        this.#behindMs.set(machine, this.#world.clock.now());
    }
  }

  /** Whether a member has recently lacked the space for the smallest put. */
  isLowOnSpace(machine: Machine): boolean {
    const put = { request: new Uint8Array(0), takesSpace: true };
    return this.#lacksSpace(machine, neededBytes(put, this.#model, this.#model.state.revision));
  }

  /** Whether a member has recently had fewer than `bytes` available. */
  #lacksSpace(machine: Machine, bytes: number): boolean {
    const samples = this.#samples.get(machine) ?? [];
    const minBytes = Math.min(availableBytes(machine), ...samples.map(({ bytes }) => bytes));
    if (minBytes < bytes) return true;
    const sinceMs = this.#world.clock.now() - maxReportAgeMs;
    const { filledUntilMs, unexpectedEnospcMs } = machine.volume;
    if (filledUntilMs > sinceMs) return true;
    if ((this.#behindMs.get(machine) ?? sinceMs) > sinceMs)
      return this.#world.recordExemption('noSpaceForTables');
    if (minBytes - 32 * longBoundsBytes(machine) < bytes)
      return this.#world.recordExemption('longKeys');
    return (
      unexpectedEnospcMs > sinceMs - machine.thresholds.hiddenLimitMs &&
      this.#world.recordExemption('hiddenLimit')
    );
  }

  /**
   * Checks that a lack of disk space justified a NOSPACE error. Called for errors that the quota does not explain.
   * @param states the states that the member may have had
   */
  checkRejection(name: string, write: RejectableWrite, states: readonly State[]): void {
    const short = this.#shortMembers(write, states, 0);
    if (this.#blockMajority(name, short)) return;
    this.#fail(
      short.length > 0
        ? 'a faulty minority never blocks the majority'
        : 'NOSPACE is returned only when space is short',
      `${name} refuses a write`,
      write,
      states,
    );
  }

  /**
   * Checks that a lack of disk space justified the timeout of a write that waited for space.
   * @param open the other writes that are open at the member
   */
  checkLongWait(
    name: string,
    write: RejectableWrite,
    states: readonly State[],
    open: readonly RejectableWrite[],
  ): void {
    const sinceMs = this.#world.clock.now() - maxReportAgeMs;
    const hasLed = (machine: Machine): boolean => (this.#ledMs.get(machine) ?? sinceMs) > sinceMs;
    const short = this.#shortMembers(write, states, this.#reservedBytes(open));
    const isLagging = (machine: Machine): boolean =>
      short.some((it) => it.isVoter && revisionOf(it) > revisionOf(machine));
    const lacking = this.#cluster.machines.filter((it) => short.includes(it) || isLagging(it));
    if (this.#blockMajority(name, lacking) || short.some(hasLed))
      return void this.#world.recordExemption('reservedSpace');
    this.#fail(
      'a write waits for space only when space is short',
      `${name} times out a write`,
      write,
      states,
    );
  }

  /**
   * An upper bound on the space reserved for open writes, and for range deletions that some running voter has not
   * applied. A member assumes that each voter has admitted as much as it has itself.
   */
  #reservedBytes(open: readonly RejectableWrite[]): number {
    const voters = this.#cluster.machines.filter(({ isVoter }) => isVoter);
    const appliedRevision = Math.min(
      ...voters.filter(({ process }) => process?.member).map(revisionOf),
    );
    let bytes = 0;
    for (const write of open) bytes += neededBytes(write, this.#model, this.#model.state.revision);
    for (const [at, { write, state }] of this.#history.entries()) {
      if (state.revision < appliedRevision || !write?.changes) continue;
      if (!operationsIn(write.changes).some((it) => it.requestDeleteRange?.rangeEnd)) continue;
      bytes += neededBytes(write, this.#model, this.#history[at - 1]?.state.revision ?? 1);
    }
    return voters.length * bytes;
  }

  #maxNeededBytes(write: RejectableWrite, revisions: Iterable<number>): number {
    return Math.max(...Array.from(new Set(revisions), (it) => neededBytes(write, this.#model, it)));
  }

  /** The members that have recently lacked the space for a write and `extraBytes`. */
  #shortMembers(write: RejectableWrite, states: readonly State[], extraBytes: number): Machine[] {
    const bytes = this.#maxNeededBytes(
      write,
      states.map(({ revision }) => revision),
    );
    return this.#cluster.machines.filter((machine) => {
      // A member that lags, or whose last report does, still reserves space for leased keys that are already deleted.
      const sampled = this.#samples.get(machine)?.map(({ revision }) => revision) ?? [];
      const ownBytes = this.#maxNeededBytes(write, [...sampled, revisionOf(machine)]);
      return this.#lacksSpace(machine, Math.max(bytes, ownBytes) + extraBytes);
    });
  }

  /** Whether the member `name` reaches no quorum without the members that are short of space. */
  #blockMajority(name: string, short: readonly Machine[]): boolean {
    const { machines, activeFaults } = this.#cluster;
    const unreachable = machines.filter(
      (machine) => activeFaults.has(machine.name) || activeFaults.has(name),
    );
    return (
      short.some(({ isVoter }) => isVoter) && !this.#cluster.isMinority([...short, ...unreachable])
    );
  }

  #fail(rule: string, what: string, write: RejectableWrite, states: readonly State[]): void {
    const bytes = this.#maxNeededBytes(
      write,
      states.map(({ revision }) => revision),
    );
    const available = this.#cluster.machines.map(
      (it) => `${it.name} ${Math.round(availableBytes(it))}`,
    );
    this.#world.fail(
      rule,
      `${what} that needs at most ${bytes} bytes. Available: ${available.join(', ')}`,
    );
  }

  /**
   * Called when a member cannot write because even its reserved space is used up. Fails the run unless an exemption
   * applies (see exemptions.ts).
   */
  #checkWait(machine: Machine): void {
    const world = this.#world;
    const { name, volume } = machine;
    const waiting = this.#cluster.machines.filter((it) => it === machine || it.reportsLowSpace);
    if (
      Math.max(volume.filledUntilMs, volume.unexpectedEnospcMs) >
      world.clock.now() - maxReportAgeMs
    )
      world.recordExemption('externallyFilled');
    else if (volume.isTiny) world.recordExemption('tinyDiskFull');
    else if (this.#cluster.isMinority(waiting)) world.recordExemption('fullMinority');
    else if (longBoundsBytes(machine) > 0) volume.isTiny = world.recordExemption('longKeys');
    else {
      const detail = `${name} waits for disk space with ${volume.usedBytes} of ${volume.capacityBytes} bytes in use`;
      world.fail('a member does not fill its disk', detail);
    }
  }
}
