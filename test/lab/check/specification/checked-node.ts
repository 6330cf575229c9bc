/**
 * Runs a Raft core on a simulated disk that can be slow, write partially and lose data. Checks each transition against
 * the specification.
 */

import type { Specification } from '../../../../src/lab/check/specification/specification.ts';
import {
  DrivenDisk,
  Driver,
  type StoredSnapshot,
} from '../../../../src/lab/simulate/scenario/driver.ts';
import {
  asNodeId,
  asRequestId,
  type Effect,
  type Entry,
  type Input,
  type Message,
  membershipOf,
  Raft,
  type Settings,
} from '../../../../src/raft/index.ts';

export interface Command {
  readonly key: string;
  readonly value: number;
}

export interface CheckedNodeOptions {
  readonly id: string;
  readonly voters: readonly string[];
  readonly settings: Settings;
  readonly seed: number;
  readonly specification: Specification;
}

export class CheckedNode {
  readonly options: CheckedNodeOptions;
  raft: Raft<Command>;
  /** The state that would be recovered after a crash. */
  readonly durable: DrivenDisk<Command> = new DrivenDisk();
  readonly #driver: Driver<Command>;
  /** Snapshots whose writes failed. They may or may not be on the disk. */
  readonly #failed: StoredSnapshot[] = [];
  readonly outgoing: Message<Command>[] = [];
  readonly counts: Map<string, number> = new Map();
  #applied: Entry<Command>[] = [];
  #starts = 0;
  #requests = 0;

  constructor(options: CheckedNodeOptions) {
    this.options = options;
    this.#driver = new Driver({
      disk: this.durable,
      step: (input) => this.step(input),
      drain: () => this.#takeEffects(),
      isInstant: (work) => work === 'readSnapshot',
      send: (message) => void this.outgoing.push(message),
      onEffect: (effect) => {
        if (effect.kind === 'apply') this.#applied.push(...effect.entries);
        if (effect.kind === 'restore') this.#applied = this.#restored();
      },
      snapshot: () => new TextEncoder().encode(JSON.stringify(this.#applied.slice(-3))),
    });
    this.raft = this.#boot();
  }

  get id(): string {
    return this.options.id;
  }

  get role(): string {
    return this.raft.state.role.kind;
  }

  #boot(): Raft<Command> {
    const { id, voters, settings, seed, specification } = this.options;
    const raft = Raft.create<Command>({
      id: asNodeId(id),
      membership: membershipOf(voters.map(asNodeId)),
      seed: seed + 1000 * this.#starts++,
      settings,
      hardState: this.durable.hardState,
      snapshot: this.durable.snapshot?.meta ?? null,
      entries: this.durable.entries,
    });
    specification.started(id, raft.state);
    return raft;
  }

  get hasFailed(): boolean {
    return this.raft.state.haltReason !== null;
  }

  /** Fails the oldest pending write, and thereby all later ones. */
  failStorage(): void {
    if (this.durable.pending.length === 0 && this.durable.saving.length === 0) return;
    this.durable.pending.length = 0;
    for (const snapshot of this.durable.saving.splice(0)) {
      this.#failed.push(snapshot);
      this.step({ kind: 'snapshotFailed', index: snapshot.meta.index });
    }
    this.step({ kind: 'storageFailed', reason: 'the disk is full' });
  }

  /**
   * Discards volatile state. A prefix of the pending writes may survive, the last of them partially. So may snapshots
   * that were reported as failed.
   */
  crash(writesDone: number, entriesOfNext: number): void {
    const [failed] = this.#failed.splice(0);
    const failedSnapshotSurvives = failed !== undefined && entriesOfNext > 0;
    if (failedSnapshotSurvives) this.durable.saveSnapshot(failed.meta, failed.data);
    this.options.specification.crashed(this.id);
    for (const write of this.durable.pending.splice(0, writesDone)) this.durable.write(write);
    const [torn] = this.durable.pending.splice(0);
    if (torn !== undefined && entriesOfNext > 0) {
      const entries = torn.entries.slice(0, entriesOfNext);
      this.durable.write({ ...torn, snapshotChunk: null, entries });
    }
    this.outgoing.length = 0;
    this.durable.restart();
    this.#applied = this.#restored();
    this.raft = this.#boot();
  }

  step(input: Input<Command>): void {
    this.raft.step(input);
    this.options.specification.stepped(this.id, input, this.raft.state);
  }

  requestId(): ReturnType<typeof asRequestId> {
    return asRequestId(++this.#requests);
  }

  drain(): void {
    while (this.#driver.drainOnce());
  }

  #takeEffects(): readonly Effect<Command>[] {
    const effects = this.raft.drain();
    if (effects.length > 0) this.options.specification.drained(this.id, effects, this.raft.state);
    for (const { kind } of effects) this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    return effects;
  }

  #restored(): Entry<Command>[] {
    const { snapshot } = this.durable;
    return snapshot === null ? [] : JSON.parse(new TextDecoder().decode(snapshot.data));
  }

  /** Whether a snapshot is being taken. */
  get isSaving(): boolean {
    return this.durable.saving.length > 0;
  }

  /** Makes the requested snapshots durable. */
  save(): void {
    while (this.isSaving) this.#driver.save();
  }

  /** Makes the oldest pending write durable, and sends the messages that waited for it. */
  sync(): void {
    this.#driver.sync();
  }
}
