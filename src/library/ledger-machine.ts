/**
 * Wraps the session machine, and maintains the machine registry from the applied entries. It rejects commands and
 * snapshots of a newer machine version, and drives the state comparisons.
 */

import type { Assembler, MachineFiles, StateMachine } from '../machine/machine.ts';
import { afterBeginning, restoringOf, snapshotPartsAfter } from '../machine/snapshot-parts.ts';
import type { StoredState } from '../persistence/index.ts';
import type { Effect } from '../raft/index.ts';
import { plainError } from './errors.ts';
import type { Format } from './formats.ts';
import type { InitialRecord, InitialState } from './initial-state.ts';
import { emptyLedger, type Ledger, withCommand, withNote } from './ledger.ts';
import { decodeLedger, encodeLedger, hasLedger } from './ledger-snapshot.ts';
import { LogPosition } from './log-position.ts';
import { type LoggedCommand, type LoggedResult, noteIn } from './logged-command.ts';
import { isNote, type Note, parseNote } from './notes.ts';
import type { StateCheck } from './state-check.ts';
import { bytesOf, type Text, versionOf } from './text.ts';
import type { Question } from './text-machine.ts';

export interface LedgerMachineOptions<Query> {
  readonly id: string;
  readonly machine: StateMachine<LoggedCommand, Question<Query>, LoggedResult, Uint8Array>;
  /** The version of the machine; 0 for none. */
  readonly version: number;
  readonly initialState: InitialState;
  readonly check: StateCheck;
  /** Called after an internal command is applied, because this node may have to respond to it. */
  readonly onNote?: () => void;
}

export class LedgerMachine<Query>
  implements StateMachine<LoggedCommand, Question<Query>, LoggedResult, Uint8Array>
{
  readonly #options: LedgerMachineOptions<Query>;
  #ledger: Ledger = emptyLedger;
  readonly #position = new LogPosition();
  /** Whether a snapshot or the record of the initial state has determined the machine's state. */
  #isInitialized = false;
  readonly #initialRecords = new Map<string, InitialRecord>();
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

  /** This node's initial state, if the log still lacks it; otherwise null. */
  get missingInitialState(): string | null {
    const { id, initialState } = this.#options;
    return this.#isUntouched && !this.#initialRecords.has(id) ? initialState.record : null;
  }

  /** Whether this node records an initial state, and no majority has agreed on one yet. */
  get awaitsInitialState(): boolean {
    return this.#isUntouched && this.#options.initialState.record !== null;
  }

  #initialize(record: InitialRecord | undefined): void {
    if (record === undefined) return;
    this.#isInitialized = true;
    this.#options.initialState.enforce(record);
  }

  get #isUntouched(): boolean {
    return this.#ledger.isNew && !this.#isInitialized;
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
    this.#options.check.noteStored(entries);
  }

  /**
   * Checks a command that another node has forwarded.
   *
   * @throws Error if the command must not be appended, because it would stop every node that applies it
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

  /** Call this before the effects are executed. They are the only source of the commands' log indices. */
  expect(effects: readonly Effect<unknown>[]): void {
    this.#position.expect(effects);
  }

  /** @throws Error after which the node must stop */
  apply(command: LoggedCommand): LoggedResult {
    const index = this.#position.advance();
    this.#checkVersion(versionIn(command), 'commands');
    const { id, machine, check } = this.#options;
    const note = noteIn(command);
    if (this.#isUntouched && command.kind === 'command' && note === null) {
      // No majority has agreed before the first command.
      this.#initialize(this.#initialRecords.get(id) ?? [...this.#initialRecords.values()][0]);
    }
    const result = machine.apply(command);
    if (note !== null) this.#take(note, index);
    else if (command.kind === 'command') {
      this.#ledger = withCommand(this.#ledger, command.command, index);
      if (result.kind === 'applied') check.noteResult(result.result);
    } else if (!this.#ledger.isNew) check.noteRestart();
    return result;
  }

  query(query: Question<Query>): LoggedResult {
    return this.#options.machine.query(query);
  }

  snapshot(): Uint8Array {
    return Buffer.concat([...this.snapshotParts()]);
  }

  snapshotParts(): Iterable<Uint8Array> {
    const { version, machine, check } = this.#options;
    // A snapshot would make a wrong state permanent, and could be sent to other nodes.
    if (check.wrongState) throw new Error("this node's state is wrong");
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
    this.#isInitialized = true;
    this.#options.check.noteRestored(snapshotBytes);
  }

  #take(note: Note, index: number): void {
    const { initialState, check, onNote } = this.#options;
    const before = this.#ledger.comparison;
    this.#ledger = withNote(this.#ledger, note, index);
    const { comparison } = this.#ledger;
    switch (note.kind) {
      case 'version':
        if (note.initialState === null || !this.#isUntouched) break;
        this.#initialRecords.set(note.node, { state: note.initialState, version: note.version });
        this.#initialize(initialState.majorityOf([...this.#initialRecords.values()]));
        break;
      case 'compare':
        if (before !== null) check.evaluate(before, index, true);
        check.begin(index, before);
        break;
      case 'state':
        if (comparison !== null) check.evaluate(comparison, index, false);
    }
    onNote?.();
  }

  #checkVersion(version: number, what: string): void {
    const { id, version: own } = this.#options;
    if (version <= own) return;
    const runs = own === 0 ? 'a machine without a version' : `version ${own}`;
    throw plainError(
      `the log has ${what} of machine version ${version}, but this node (${id}) runs ${runs}: ` +
        'upgrade it. Its stored data is intact',
    );
  }
}

function versionIn(command: LoggedCommand): number {
  return command.kind === 'command' ? versionOf(command.command) : 0;
}
