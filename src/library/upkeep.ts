/**
 * The automatic tasks of a node for its machine. It reports the machine's version and its state at
 * the latest comparison. While it leads, it also starts comparisons. Each task is repeated until
 * the log shows its result.
 */

import type { Cancel, Clock, Replica } from '../replica/index.ts';
import { commonVersion } from './ledger.ts';
import type { LedgerMachine } from './ledger-machine.ts';
import { type Note, noteText } from './notes.ts';
import type { Text } from './text.ts';
import type { Question } from './text-machine.ts';

/** How often to check for tasks, in milliseconds. */
const intervalMs = 1000;

/** The time between comparisons while clients change the state, in milliseconds. */
const comparisonMs = 5000;

type AnyReplica<Query> = Pick<Replica<Text, Question<Query>, Text>, 'status' | 'submit'>;

export interface UpkeepOptions<Query> {
  readonly id: string;
  readonly machine: LedgerMachine<Query>;
  /** The version of this node's machine; 0 for none. */
  readonly version: number;
  readonly compareStates: boolean;
  readonly clock: Clock;
}

export class Upkeep<Query> {
  readonly #options: UpkeepOptions<Query>;
  #replica: AnyReplica<Query> | null = null;
  #stopLooking: Cancel = () => {};
  #hasStopped = false;
  /** The index of this node's last note; infinite while it is under way. Its own ledger may show it much later. */
  #notedIndex = 0;
  #comparedAtMs: number;

  constructor(options: UpkeepOptions<Query>) {
    this.#options = options;
    this.#comparedAtMs = options.clock.now();
  }

  /** The replica has started. The node may have been stopped since. */
  begin(replica: AnyReplica<Query>): void {
    if (this.#hasStopped) return;
    this.#replica = replica;
    this.#stopLooking = this.#options.clock.every(intervalMs, () => this.#look());
  }

  /** Checks for tasks soon, because there may be a new leader. */
  checkSoon(): void {
    this.#options.clock.after(0, () => this.#look());
  }

  stop(): void {
    this.#hasStopped = true;
    this.#replica = null;
    this.#stopLooking();
  }

  /** The machine version for new commands: the lowest version of all members. */
  get commandVersion(): number {
    const { machine, version } = this.#options;
    const membership = this.#replica?.status().membership;
    if (version === 0 || membership === undefined) return 0;
    const { voters, outgoing, learners } = membership;
    return Math.min(version, commonVersion(machine.ledger, [...voters, ...outgoing, ...learners]));
  }

  #look(): void {
    const replica = this.#replica;
    if (replica === null) return;
    const { leader, membership, appliedIndex } = replica.status();
    if (appliedIndex < this.#notedIndex) return;
    const note = leader === null ? null : this.#due(leader, membership.voters);
    if (note === null) return;
    this.#notedIndex = Number.POSITIVE_INFINITY;
    const operation = { kind: 'command', command: noteText(note) } as const;
    void replica.submit(operation, Number.POSITIVE_INFINITY).then((outcome) => {
      this.#notedIndex = outcome.kind === 'done' ? outcome.index : 0;
    });
  }

  /** The next note that the log lacks, or null. */
  #due(leader: string, voters: readonly string[]): Note | null {
    const { id, machine, version, compareStates, clock } = this.#options;
    const { versions, comparison } = machine.ledger;
    if ((versions.get(id) ?? 0) !== version) return { kind: 'version', node: id, version };
    const hash = machine.comparedHash;
    if (comparison !== null && hash !== null) {
      const { index, voters, states } = comparison;
      const isDue = voters.includes(id) && !states.has(id);
      if (isDue) return { kind: 'state', node: id, index, version, hash };
    }
    const nowMs = clock.now();
    if (!compareStates || leader !== id || !machine.isWorthComparing) return null;
    if (nowMs - this.#comparedAtMs < comparisonMs) return null;
    this.#comparedAtMs = nowMs;
    return { kind: 'compare', voters };
  }
}
