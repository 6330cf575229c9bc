/**
 * Wraps a machine with sessions, and tracks what the log says about the nodes' machines. It refuses
 * commands and snapshots of a newer machine version, and detects when this node's state differs
 * from the others'.
 */

import { createHash } from 'node:crypto';
import type { Assembler, MachineFiles, StateMachine } from '../machine/machine.ts';
import { afterBeginning, restoringOf, snapshotPartsAfter } from '../machine/snapshot-parts.ts';
import type { StoredState } from '../persistence/index.ts';
import type { Effect, Entry } from '../raft/index.ts';
import type { Clock } from '../replica/index.ts';
import { type Divergence, divergenceOf } from './divergence.ts';
import type { Format } from './formats.ts';
import { emptyLedger, type Ledger, withCommand, withNote } from './ledger.ts';
import { decodeLedger, encodeLedger, hasLedger } from './ledger-snapshot.ts';
import type { LoggedCommand, LoggedResult } from './logged-command.ts';
import { isNote, parseNote } from './notes.ts';
import { bytesOf, type Text, versionOf } from './text.ts';
import type { Question } from './text-machine.ts';

/** Hashing a larger state would block the node for more than about 20 ms. */
const maxComparedBytes = 4 * 1024 * 1024;

/** Hashing may use at most 1/100 of a node's time, even while it catches up. */
const hashingShare = 100;

const hashLength = 16;

/** The advice in the error for a node whose state is wrong. */
const remedy =
  'The machine of this node was changed without another machineVersion, or depends on more than its ' +
  'commands (the clock, chance, an order that is lost in snapshots). Start it with the program that ' +
  'the others run, or that wrote the log; if it stops again, its snapshot is wrong: replace the node ' +
  'by one with an empty directory and another name';

export interface LedgerMachineOptions<Query> {
  readonly id: string;
  readonly machine: StateMachine<LoggedCommand, Question<Query>, LoggedResult, Uint8Array>;
  /** The version of the machine; 0 for none. */
  readonly version: number;
  readonly clock: Clock;
  readonly onDiverged: (divergence: Divergence) => void;
  /** Called when a node's report of its version is applied. */
  readonly onVersionReported: () => void;
}

export class LedgerMachine<Query>
  implements StateMachine<LoggedCommand, Question<Query>, LoggedResult, Uint8Array>
{
  readonly #options: LedgerMachineOptions<Query>;
  #ledger: Ledger = emptyLedger;
  readonly #position = new LogPosition();
  /** This node's state at a comparison, as computed since its last start. */
  #ownState: { readonly index: number; readonly hash: string } | null = null;
  #mayHashAtMs = 0;
  #hasChanged = false;
  /** The nodes that had diverged at the last call of `onDiverged`. */
  #told = '';
  /** Differences up to this index were reported before the last restart. */
  #storedIndex = 0;
  readonly prepare?: (commands: readonly LoggedCommand[]) => Promise<void> | null;
  readonly prepareQuery?: (query: Question<Query>) => Promise<void> | null;
  readonly files?: MachineFiles;

  constructor(options: LedgerMachineOptions<Query>) {
    this.#options = options;
    const { prepare, prepareQuery, files } = options.machine;
    if (prepare !== undefined) this.prepare = prepare.bind(options.machine);
    if (prepareQuery !== undefined) this.prepareQuery = prepareQuery.bind(options.machine);
    if (files !== undefined) this.files = files;
  }

  get ledger(): Ledger {
    return this.#ledger;
  }

  /** Starts a new cluster from a backup of this machine version. No command gets a lower one. */
  beginAtVersion(usedVersion: number): void {
    this.#ledger = { ...emptyLedger, usedVersion };
  }

  /** This node's state at the latest comparison; null when it was not hashed. */
  get comparedHash(): string | null {
    const own = this.#ownState;
    return own !== null && own.index === this.#ledger.comparison?.index ? own.hash : null;
  }

  /** Whether a new comparison is useful (clients have changed the state) and affordable. */
  get isWorthComparing(): boolean {
    return this.#hasChanged && this.#options.clock.now() >= this.#mayHashAtMs;
  }

  /**
   * Checks the contents of the store before they are applied.
   *
   * @throws Error when a newer machine version has written them
   */
  checkStored({ snapshot, entries }: StoredState<LoggedCommand>): void {
    if (snapshot !== null) this.#checkVersion(decodeLedger(snapshot.data).version, 'a snapshot');
    for (const entry of entries) {
      if (entry.kind === 'command') this.#checkVersion(versionIn(entry.command), 'commands');
    }
    this.#storedIndex = entries.at(-1)?.index ?? 0;
  }

  /**
   * Checks a command that another node has forwarded.
   *
   * @throws Error when it must not get into the log, because it would stop every node that applies
   * it
   */
  checkCommand(text: Text, format: Format<unknown>): void {
    if (isNote(text)) return void parseNote(text);
    this.#checkVersion(versionOf(text), 'commands');
    format.decode(bytesOf(text));
  }

  /** The index of the command that was applied last, or is being applied. */
  get appliedIndex(): number {
    return this.#position.index;
  }

  /** Sees effects before they are carried out: only they contain the indices of commands. */
  expect(effects: readonly Effect<unknown>[]): void {
    this.#position.expect(effects);
  }

  /** @throws Error after which the node must stop */
  apply(command: LoggedCommand): LoggedResult {
    const index = this.#position.advance();
    this.#checkVersion(versionIn(command), 'commands');
    const result = this.#options.machine.apply(command);
    const note = noteIn(command);
    if (note !== null) this.#take(note, index);
    else if (command.kind === 'command') {
      this.#ledger = withCommand(this.#ledger, command.command, index);
      this.#hasChanged = true;
    }
    return result;
  }

  query(query: Question<Query>): LoggedResult {
    return this.#options.machine.query(query);
  }

  snapshot(): Uint8Array {
    return Buffer.concat([...this.snapshotParts()]);
  }

  snapshotParts(): Iterable<Uint8Array> {
    const { version, machine } = this.#options;
    return snapshotPartsAfter(encodeLedger({ version, ledger: this.#ledger }), machine);
  }

  /** @throws Error when a newer machine version has written the snapshot */
  restore(snapshot: Uint8Array): void {
    const { version, ledger, machine } = decodeLedger(snapshot);
    this.#checkVersion(version, 'a snapshot');
    this.#options.machine.restore(machine);
    this.#begin(ledger, snapshot.length);
  }

  /** @throws Error when a newer machine version has written the snapshot */
  restoreParts(bytes: number): Assembler<Uint8Array, void> {
    return afterBeginning(bytes, (known, isAll) => {
      if (!isAll && !hasLedger(known)) return null;
      const { version, ledger, machine } = decodeLedger(known);
      this.#checkVersion(version, 'a snapshot');
      this.#begin(ledger, bytes);
      const machineBytes = bytes - known.length + machine.length;
      return { rest: machine, taker: restoringOf(this.#options.machine, machineBytes) };
    });
  }

  #begin(ledger: Ledger, snapshotBytes: number): void {
    this.#ledger = ledger;
    this.#hasChanged = true;
    this.#noteSize(snapshotBytes);
  }

  #take(text: Text, index: number): void {
    const note = parseNote(text);
    if (note.kind === 'compare') this.#judge(index, true);
    this.#ledger = withNote(this.#ledger, note, index);
    if (note.kind === 'compare') this.#hashState(index);
    if (note.kind === 'version') this.#options.onVersionReported();
    if (note.kind === 'state') this.#judge(index, false);
  }

  #hashState(index: number): void {
    const { clock, machine } = this.#options;
    const startMs = clock.now();
    this.#hasChanged = false;
    if (startMs < this.#mayHashAtMs) return;
    const hash = createHash('sha256');
    let bytes = 0;
    for (const part of machine.snapshotParts?.() ?? [machine.snapshot()]) {
      bytes += part.length;
      if (bytes > maxComparedBytes) break;
      hash.update(part);
    }
    this.#noteSize(bytes);
    const nowMs = clock.now();
    this.#mayHashAtMs = Math.max(this.#mayHashAtMs, nowMs + hashingShare * (nowMs - startMs));
    if (bytes <= maxComparedBytes) {
      this.#ownState = { index, hash: hash.digest('hex').slice(0, hashLength) };
    }
  }

  #noteSize(bytes: number): void {
    if (bytes > maxComparedBytes) this.#mayHashAtMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Evaluates the latest comparison.
   *
   * @param index of the note that may have changed the result
   * @param isOver whether another comparison begins now
   */
  #judge(index: number, isOver: boolean): void {
    const { id, version, onDiverged } = this.#options;
    const { comparison } = this.#ledger;
    if (comparison === null) return;
    const hash = this.comparedHash;
    // The log also contains the state from before a restart, perhaps of another program.
    const own = hash === null ? null : { node: id, version, hash };
    const divergence = divergenceOf(comparison, own, isOver);
    const isWrong = divergence?.majority != null && divergence.nodes.includes(id);
    const hasTold = comparison.states.has(id) || !comparison.voters.includes(id);
    if (isWrong && version > 0 && hasTold) throw plainError(`${divergence.message}. ${remedy}`);
    if (!isWrong && index <= this.#storedIndex) return;
    const nodes = divergence?.nodes.join() ?? '';
    if (divergence !== null && nodes !== this.#told) onDiverged(divergence);
    if (divergence !== null || comparison.states.size === comparison.voters.length)
      this.#told = nodes;
  }

  #checkVersion(version: number, what: string): void {
    const { id, version: own } = this.#options;
    if (version <= own) return;
    const runs = own === 0 ? 'a machine without a version' : `version ${own}`;
    throw plainError(
      `the log has ${what} of version ${version} of the machine, this node (${id}) runs ${runs}: ` +
        'upgrade it. What it has stored is unharmed',
    );
  }
}

/** The note in a command; null when it is a client's command. */
function noteIn(command: LoggedCommand): Text | null {
  return command.kind === 'command' && isNote(command.command) ? command.command : null;
}

function versionIn(command: LoggedCommand): number {
  return command.kind === 'command' ? versionOf(command.command) : 0;
}

/** An error without a stack trace, because only the message is useful. */
function plainError(message: string): Error {
  const error = new Error(message);
  error.stack = message;
  return error;
}

/** Follows the log indices of the commands that a machine applies. Only effects contain them. */
class LogPosition {
  /** The entries that are applied next, as the core has handed them out. */
  readonly #batches: (readonly Entry<unknown>[])[] = [];
  /** The position in the first batch. */
  #next = 0;
  #index = 0;

  /** The index of the command that was applied last; 0 before the first one. */
  get index(): number {
    return this.#index;
  }

  /** Sees effects before they are carried out. */
  expect(effects: readonly Effect<unknown>[]): void {
    for (const effect of effects) {
      if (effect.kind === 'apply') this.#batches.push(effect.entries);
    }
  }

  /** The machine applies the next command. Returns its index. */
  advance(): number {
    for (let [batch] = this.#batches; batch !== undefined; [batch] = this.#batches) {
      const entry = batch[this.#next++];
      if (this.#next >= batch.length) {
        this.#batches.shift();
        this.#next = 0;
      }
      if (entry?.kind !== 'command') continue;
      this.#index = entry.index;
      break;
    }
    return this.#index;
  }
}
