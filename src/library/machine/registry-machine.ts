/**
 * Wraps the session machine, and maintains the machine registry from the applied entries. It rejects commands and
 * snapshots of a newer machine version, and drives the checks of the user's machine.
 */

import type { Assembler, MachineFiles, StateMachine } from '../../machine/machine.ts';
import {
  headerAssembler,
  type OpenParts,
  restoreAssembler,
  snapshotPartsAfter,
} from '../../machine/snapshot-parts.ts';
import type { Entry } from '../../raft/index.ts';
import type { MachineChecks } from '../divergence/machine-checks.ts';
import { plainError } from '../errors.ts';
import type { TextFormat } from '../formats.ts';
import type { InitialRecord, InitialState } from './initial-state.ts';
import {
  type InternalCommand,
  isInternalCommand,
  parseInternalCommand,
} from './internal-commands.ts';
import { internalCommandIn, type LoggedCommand, type LoggedResult } from './logged-command.ts';
import { emptyRegistry, type MachineRegistry, withCommand } from './machine-registry.ts';
import {
  decodeRegistry,
  encodeRegistry,
  hasCompleteRegistry,
  type RegistrySnapshot,
} from './registry-snapshot.ts';
import { type Text, versionOf } from './text.ts';
import type { QueryRequest } from './text-machine.ts';

export interface RegistryMachineOptions<Query> {
  readonly id: string;
  readonly machine: StateMachine<LoggedCommand, QueryRequest<Query>, LoggedResult, Uint8Array>;
  /** The version of the machine; 0 for none. */
  readonly version: number;
  readonly initialState: InitialState;
  /** Null with `compareStates: false`. */
  readonly checks: MachineChecks | null;
  /** The node's incarnation number. The replay ends when this incarnation opens a session. */
  readonly incarnation?: number;
  /** Called after an internal command is applied, because this node may have to respond to it. */
  readonly onInternalCommand?: () => void;
}

export class RegistryMachine<Query>
  implements StateMachine<LoggedCommand, QueryRequest<Query>, LoggedResult, Uint8Array>
{
  readonly #options: RegistryMachineOptions<Query>;
  #registry: MachineRegistry = emptyRegistry;
  /** The index of the command that was applied last, or is being applied. The caller of `apply` sets it. */
  appliedIndex = 0;
  /** Whether the machine has been initialized, either from a snapshot or from the initial state recorded in the log. */
  #isInitialized = false;
  /** Whether the state derives from a snapshot or the recorded initial state, and not from the machine's own. */
  #hasStoredOrigin = false;
  /** The machine version of the latest snapshot. The owner sets it when it has taken one. */
  snapshotVersion = 0;
  #isReplayOver = false;
  /** The index of the last command in the log at startup. */
  #lastStoredIndex = 0;
  /** Stays true if `apply` has thrown. */
  isApplying = false;
  readonly #initialRecords = new Map<string, InitialRecord>();
  readonly prepare?: (commands: readonly LoggedCommand[]) => Promise<void> | null;
  readonly prepareQuery?: (query: QueryRequest<Query>) => Promise<void> | null;
  readonly files?: MachineFiles;

  constructor(options: RegistryMachineOptions<Query>) {
    this.#options = options;
    const { prepare, prepareQuery, files } = options.machine;
    if (prepare !== undefined) this.prepare = prepare.bind(options.machine);
    if (prepareQuery !== undefined) this.prepareQuery = prepareQuery.bind(options.machine);
    if (files !== undefined) this.files = files;
  }

  get registry(): MachineRegistry {
    return this.#registry;
  }

  /**
   * Initializes the registry of a new cluster from the state machine version of its backup. No later command is
   * assigned a lower version.
   */
  beginAtVersion(usedVersion: number): void {
    this.#registry = { ...emptyRegistry, usedVersion };
  }

  /** This node's initial state, if the log still lacks it; otherwise null. */
  get missingInitialState(): string | null {
    const { id, initialState } = this.#options;
    return this.#isUninitialized && !this.#initialRecords.has(id) ? initialState.record : null;
  }

  /** Whether this node is still waiting for a majority to record the same initial state in the log. */
  get awaitsInitialState(): boolean {
    return this.#isUninitialized && this.#options.initialState.record !== null;
  }

  #initialize(record: InitialRecord | undefined): void {
    if (record === undefined) return;
    this.#isInitialized = true;
    this.#hasStoredOrigin = this.#options.initialState.restore(record);
  }

  /** Whether the node's state depends on the state in which the program creates a machine. */
  get dependsOnProgram(): boolean {
    return !this.#hasStoredOrigin && !this.awaitsInitialState;
  }

  get #isUninitialized(): boolean {
    return this.#registry.isNew && !this.#isInitialized;
  }

  /**
   * Checks the contents of the store before they are applied.
   *
   * @param snapshot at least the part of the snapshot that holds the registry
   * @throws Error when a newer machine version has written them
   */
  checkStored(snapshot: Uint8Array | null, entries: readonly Entry<LoggedCommand>[]): void {
    if (snapshot !== null) this.#checkVersion(decodeRegistry(snapshot).version, 'a snapshot');
    for (const entry of entries) {
      if (entry.kind === 'command') this.#checkVersion(versionIn(entry.command), 'commands');
    }
    this.#lastStoredIndex = entries.findLast(({ kind }) => kind === 'command')?.index ?? 0;
    this.#options.checks?.recordStoredEntries(entries);
  }

  /**
   * Checks a command that another node has forwarded.
   *
   * @throws Error if the command must not be appended, because it would stop every node that applies it
   */
  checkCommand(text: Text, format: TextFormat<unknown>): void {
    if (isInternalCommand(text)) return void parseInternalCommand(text);
    this.#checkVersion(versionOf(text), 'commands');
    format.decode(text);
  }

  /**
   * Applies a logged command, and updates the machine registry.
   *
   * @throws Error on a fatal problem, after which the node must stop
   */
  apply(command: LoggedCommand): LoggedResult {
    this.#checkVersion(versionIn(command), 'commands');
    this.isApplying = true;
    const index = this.appliedIndex;
    const { id, incarnation, machine, checks } = this.#options;
    const internal = internalCommandIn(command);
    if (this.#isUninitialized && command.kind === 'command' && internal === null) {
      // The first client command has arrived before a majority agreed on the initial state. Fall back to the state that
      // this node recorded, or else to the first one in the log.
      this.#initialize(this.#initialRecords.get(id) ?? [...this.#initialRecords.values()][0]);
    }
    const result = machine.apply(command);
    if (command.kind === 'command') {
      this.#registry = withCommand(this.#registry, command.command);
      if (internal !== null) this.#applyInternal(internal, index);
      else if (result.kind === 'applied') checks?.recordResult(result.result, index);
    } else if (checks && !this.#registry.isNew) checks.states.mayHaveChanged = true;
    this.isApplying = false;
    // A node with a wrong state first applies its whole stored log, so that its backup has all those commands.
    if (checks?.wrongState && index >= this.#lastStoredIndex) this.endReplay();
    if (
      command.kind === 'openSession' &&
      command.owner.node === id &&
      command.owner.life === incarnation
    )
      this.endReplay();
    return result;
  }

  /** Whether the command that was applied last was in the log at startup. */
  get isReplaying(): boolean {
    return this.appliedIndex <= this.#lastStoredIndex;
  }

  /** Whether the machine has applied and checked everything that was committed before the node started. */
  get isReplayOver(): boolean {
    return this.#isReplayOver;
  }

  /** @throws Error if the replayed state is not, or may not be, the one that the cluster had */
  endReplay(): void {
    const { initialState, checks } = this.#options;
    if (!this.#isReplayOver) {
      if (!this.#hasStoredOrigin && !checks?.matchesLog) initialState.requireRecord();
      checks?.verifyRestore();
      this.#isReplayOver = true;
    }
    checks?.stopIfWrong();
  }

  /** @throws Error see `endReplay` */
  query(query: QueryRequest<Query>): LoggedResult {
    this.endReplay();
    return this.#options.machine.query(query);
  }

  snapshot(): Uint8Array {
    return Buffer.concat([...this.snapshotParts()]);
  }

  snapshotParts(): OpenParts {
    const { version, machine, checks } = this.#options;
    const saved = { version, registry: this.#registry, checks: checks?.save() ?? {} };
    return snapshotPartsAfter(encodeRegistry(saved), machine);
  }

  /** @throws Error when a newer machine version has written the snapshot */
  restore(snapshot: Uint8Array): void {
    const header = decodeRegistry(snapshot);
    this.#checkVersion(header.version, 'a snapshot');
    this.#options.machine.restore(header.machine);
    this.#onRestored(header, snapshot.length);
  }

  /** @throws Error when a newer machine version has written the snapshot */
  restoreParts(bytes: number): Assembler<Uint8Array, void> {
    return headerAssembler(bytes, (known, isAll) => {
      if (!isAll && !hasCompleteRegistry(known)) return null;
      const { machine: rest, ...header } = decodeRegistry(known);
      this.#checkVersion(header.version, 'a snapshot');
      const restoring = restoreAssembler(this.#options.machine, bytes - known.length + rest.length);
      const finish = (): void => {
        restoring.finish();
        this.#onRestored(header, bytes);
      };
      return { rest, assembler: { add: (part) => restoring.add(part), finish } };
    });
  }

  #onRestored({ version, registry, checks: saved }: RegistrySnapshot, bytes: number): void {
    const { checks } = this.#options;
    this.#registry = registry;
    this.snapshotVersion = version;
    this.#isInitialized = true;
    this.#hasStoredOrigin = true;
    checks?.restore(saved, bytes);
    if (!this.#isReplayOver) return;
    checks?.verifyRestore();
    checks?.stopIfWrong();
  }

  #applyInternal(internal: InternalCommand, index: number): void {
    const { initialState, checks, onInternalCommand } = this.#options;
    if (internal.kind !== 'version') checks?.apply(internal, index, this.isReplaying);
    else if (internal.initialState !== null && this.#isUninitialized) {
      const { node, initialState: state, version } = internal;
      this.#initialRecords.set(node, { state, version });
      this.#initialize(initialState.majorityOf([...this.#initialRecords.values()]));
    }
    onInternalCommand?.();
  }

  #checkVersion(version: number, what: 'a snapshot' | 'commands'): void {
    const { id, version: localVersion } = this.#options;
    if (version <= localVersion) return;
    const runs = localVersion === 0 ? 'a machine without a version' : `version ${localVersion}`;
    const rollback =
      what === 'a snapshot'
        ? '. If other members still run the old version, you can replace the node instead'
        : '';
    throw plainError(
      `the log has ${what} of machine version ${version}, but this node (${id}) runs ${runs}: ` +
        `upgrade it. Its stored data is intact${rollback}`,
    );
  }
}

function versionIn(command: LoggedCommand): number {
  return command.kind === 'command' ? versionOf(command.command) : 0;
}
