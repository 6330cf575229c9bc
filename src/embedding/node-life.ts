/**
 * Runs the incarnations of a node, one after the other, until the node stops or halts. The next one follows when a damaged
 * node has the consent to heal, or has waited for it in vain, because a disk may fail only for a while.
 */

import { Ending } from '../common/ending.ts';
import { messageOf } from '../common/message-of.ts';
import type { Consent } from '../identity/index.ts';
import { asNodeId, membershipOf, Raft, type RoleChange } from '../raft/index.ts';
import { joinObservers, type Observer } from '../replica/index.ts';
import { damageOf, type FileDamage } from '../storage/file-damage.ts';
import { CurrentReplica, isOfStop } from './current-replica.ts';
import { Incarnation, type Lasting } from './incarnation.ts';
import type { NodeDirectory } from './node-directory.ts';
import { exclusionOf } from './node-guard.ts';
import { Petitioning } from './petitioning.ts';
import { Recovery } from './recovery.ts';
import { noted } from './text-machine.ts';

export interface NodeLifeOptions<Query> extends Lasting<Query> {
  readonly seed: number;
  /** Returns the machine to its initial state. */
  readonly resetMachine: () => void;
  /** Ends the work that uses the replica. */
  readonly onEnding: () => Promise<void> | undefined;
}

/** Why an incarnation has ended, if the node goes on. */
type Cause =
  | { readonly kind: 'consent'; readonly consent: Consent }
  /** `error` is that of a start. */
  | { readonly kind: 'damage'; readonly damage: FileDamage; readonly error?: unknown };

export class NodeLife<Query> {
  readonly replica: CurrentReplica<Query>;
  readonly ending: Ending = new Ending();
  readonly recovery: Recovery;
  /** The one that runs, or the last one. */
  incarnation: Incarnation<Query> | null = null;
  readonly #options: NodeLifeOptions<Query>;
  #cause: Cause | null = null;
  #petitioning: Petitioning | null = null;
  #running: Promise<void> | undefined;
  /** The last one that the replica has reported. */
  #role: RoleChange | null = null;
  #hasStarted = false;
  #onStarted = (): void => {};

  constructor(options: NodeLifeOptions<Query>) {
    const { node, clock, seed, reports } = options;
    const membership = membershipOf(node.nodes.map(asNodeId));
    const blank = Raft.create({ id: asNodeId(node.id), membership, seed }).status();
    this.#options = options;
    this.replica = new CurrentReplica({ clock, blank, observer: node.observer ?? {} });
    this.recovery = new Recovery(clock, reports);
  }

  /**
   * Resolves when a replica runs, or the node waits for the consent to heal.
   *
   * @throws see `startNode`. Everything is closed by then
   */
  start(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#onStarted = () => {
        this.#hasStarted = true;
        resolve();
      };
      this.#running = this.#run().catch((error: unknown) => {
        if (this.#hasStarted) return this.#halt(messageOf(error));
        this.stop();
        void this.ending.ended.then(() => reject(error));
      });
    });
  }

  /** @param reason default: a normal stop */
  stop(reason?: string): void {
    if (this.ending.hasBegun) return;
    const { onEnding, instruments } = this.#options;
    void this.ending.end([onEnding, () => this.#running, async () => instruments.end()]);
    this.replica.stop(reason);
    this.recovery.stop();
    this.#petitioning?.stop();
  }

  /** Why the node takes no part in its cluster, and what helps; null if it does, or has stopped. */
  get exclusion(): string | null {
    if (this.ending.hasBegun) return null;
    const damage = this.recovery.hasState ? undefined : this.#options.reports.current?.message;
    return damage ?? exclusionOf(this.incarnation?.guard ?? null);
  }

  /** See `RaftNode.commandVersion`. */
  get commandVersion(): number {
    return Math.max(this.recovery.commandVersion, this.incarnation?.upkeep.commandVersion ?? 0);
  }

  async #run(): Promise<void> {
    const { directory, reports, resetMachine } = this.#options;
    const folder = directory && (await directory.unfinishedHealing());
    if (folder !== null) {
      this.recovery.begin(0, 0);
      reports.setAside(folder);
    }
    for (let count = 0; !this.ending.hasBegun; count++) {
      if (count > 0) resetMachine();
      const cause = await this.#runIncarnation(count);
      if (cause === null || directory === null) return;
      await directory.ofMachine?.close();
      const consent =
        cause.kind === 'consent' ? cause.consent : await this.#petition(directory, cause);
      if (consent !== null) reports.setAside(await directory.setAside(consent));
    }
  }

  /** Resolves when it is closed: to null if the node ends with it. */
  async #runIncarnation(count: number): Promise<Cause | null> {
    const { node, directory, seed } = this.#options;
    const incarnation = new Incarnation({
      ...this.#options,
      seed: seed + count,
      // The cluster has moved on since, and the file may be another one by now.
      backup: this.recovery.hasState ? (node.backup ?? null) : null,
      observer: this.#observer(),
      onHalted: (reason, cause) => this.#onHalted(incarnation, reason, cause),
      onConsent: (consent) => this.#retire({ kind: 'consent', consent }),
    });
    this.incarnation = incarnation;
    this.#cause = null;
    try {
      const replica = await incarnation.start();
      this.replica.set(replica);
      this.recovery.follow(incarnation, replica);
      this.#onStarted();
      await incarnation.stopped;
    } catch (error) {
      const damage = damageOf(error);
      if (damage === null || directory === null) throw error;
      this.#retire({ kind: 'damage', damage, error });
    } finally {
      const failure = await incarnation.close();
      // Damaged files may fail to close.
      if (failure !== null && this.#cause === null) this.ending.note(failure);
    }
    return this.#cause;
  }

  /** The observers of a replica. They hear of a halt only if the node ends, and of each operation once. */
  #observer(): Observer {
    const { node, instruments } = this.#options;
    const {
      onHalted: _,
      onAnswered,
      ...rest
    } = joinObservers(instruments.observer, node.observer ?? {}, {
      onRoleChange: (change) => {
        this.#role = change;
      },
    });
    if (onAnswered === undefined) return rest;
    return {
      ...rest,
      onAnswered: (kind, outcome, durationMs) => {
        // Nodes write notes for themselves.
        const isNote = outcome.kind === 'done' && outcome.result === noted;
        const goesOn = this.#cause !== null && isOfStop(outcome);
        if (!isNote && !goesOn) onAnswered(kind, outcome, durationMs);
      },
    };
  }

  #onHalted({ watch }: Incarnation<Query>, reason: string, cause: unknown): void {
    const { directory, reports } = this.#options;
    const { replica } = this.replica;
    if (this.#cause !== null) return;
    if (!directory || !replica || !watch?.damage) return this.#halt(reason);
    const { damage } = watch;
    const prospect = directory.prospectAtOnce(watch.companyOf(replica));
    if (prospect === 'heals') return this.#retire({ kind: 'damage', damage });
    const description = directory.describe(damage, prospect);
    reports.found(damage, description);
    this.#halt(watch.explains(cause) ? description : reason);
  }

  #halt(reason: string): void {
    const { node, instruments } = this.#options;
    this.ending.note(reason);
    if (this.ending.hasBegun) return;
    try {
      instruments.observer.onHalted?.(reason, null);
      node.observer?.onHalted?.(reason);
    } finally {
      this.stop(reason); // also when the observer throws
    }
  }

  /** Stops the replica, if one runs, while the node goes on. */
  #retire(cause: Cause): void {
    const { node, instruments } = this.#options;
    this.#cause = cause;
    this.recovery.begin(this.replica.status().appliedIndex, this.commandVersion);
    if (this.replica.replica === null) return;
    instruments.observer.onHalted?.('it heals', null);
    this.replica.retire();
    if (this.#role === null) return;
    const { role: previousRole } = this.#role;
    this.#role = { ...this.#role, role: 'follower', leader: null, previousRole, reason: 'removed' };
    node.observer?.onRoleChange?.(this.#role);
  }

  /** @throws Error with the remedy, when the node cannot heal */
  async #petition(
    directory: NodeDirectory,
    { damage, error }: Extract<Cause, { kind: 'damage' }>,
  ): Promise<Consent | null> {
    if (this.ending.hasBegun) return null;
    this.#petitioning = new Petitioning({
      ...this.#options,
      directory,
      onWaiting: this.#onStarted,
    });
    const result = await this.#petitioning.run(damage);
    if (result.kind !== 'hopeless') return result.kind === 'consent' ? result.consent : null;
    const description = directory.describe(damage, result.prospect);
    if (!(error instanceof Error)) throw new Error(description);
    const verify = `\`raftwright wal verify ${directory.disk.path}\` says what can be read`;
    throw withMessage(error, `${description}. Nothing was changed, and ${verify}`);
  }
}

/** Keeps the class and the fields of the error, because programs use them. */
function withMessage(error: Error, message: string): Error {
  const stack = error.stack?.replace(error.message, () => message);
  return Object.assign(error, { message, stack });
}
