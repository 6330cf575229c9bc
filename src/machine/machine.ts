/** Builds a value incrementally from a sequence of chunks. */
export interface Assembler<Part, Whole> {
  /** Adds the next part. */
  add(part: Part): void;
  /** Ends the sequence, and returns the result. */
  finish(): Whole;
}

/** A state file's unique name and its size in bytes. State files are never empty. */
export interface StateFile {
  readonly name: string;
  readonly bytes: number;
}

/** A set of immutable files, which are retained until `release` is called. */
export interface StateFiles {
  /** The metadata that the machine needs to reopen the files. It is stored with the snapshot. */
  readonly manifest: Uint8Array;
  readonly files: readonly StateFile[];
  /** Reads `length` bytes at `offset`, or fewer at the end of the file. Rejects if the file has changed. */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /** Releases the files, so that they can be deleted. */
  release(): void;
}

/** An in-progress transfer of the files in another node's snapshot. */
export interface ReceivingFiles {
  /** All files, in the order of `StateFiles.files`. */
  readonly files: readonly StateFile[];
  /** The snapshot's files that this node does not have yet. */
  readonly missing: readonly StateFile[];
  /** Writes the next chunk of a missing file at the byte offset `offset`. */
  write(name: string, offset: number, data: Uint8Array): Promise<void>;
  /** Makes the received files durable without changing the current state. Returns their local manifest. */
  keep(): Promise<Uint8Array>;
  /** Closes the files, because the transfer has finished or was interrupted. */
  close(): Promise<void>;
  /** Deletes the data received so far, because the snapshot is no longer needed. Optional. */
  discard?(): Promise<void>;
}

/**
 * The files of a state machine that keeps most of its state on disk. Its snapshots copy no files: they consist of the
 * remaining state, from `StateMachine.snapshot`, and references to the machine's own files. `raftwright/lsm` produces
 * such files.
 */
export interface MachineFiles {
  /**
   * Opens the state files listed in `manifest`, replacing the current ones, after which unreferenced files may be
   * deleted. `manifest` comes from `save` or `ReceivingFiles.keep`; null means an empty state. Called at startup and
   * before a snapshot is restored.
   */
  open(manifest: Uint8Array | null): Promise<StateFiles>;
  /**
   * Makes the file-backed state durable as of this call. Returns null if no files are needed, because
   * `StateMachine.snapshot` currently contains the whole state.
   */
  save(): Promise<StateFiles | null>;
  /** Starts or resumes receiving a snapshot's files. The current state is not changed. */
  receive(manifest: Uint8Array): Promise<ReceivingFiles>;
  /** Lets `startNode` check the machine's files for corruption. Without it, the node does not repair itself. */
  readonly healable?: HealableFiles;
}

/** Lets a node detect corruption in its state machine's files and quarantine them. */
export interface HealableFiles {
  /** The path of the directory with the files. */
  readonly directory: string;
  /** Whether this file holds machine state. Other files are not quarantined. */
  owns(name: string): boolean;
  /**
   * Verifies all open files, reading about `stepBytes` per step. On the first corruption, throws an error with the
   * properties `problem: 'damaged'`, `where` and `what`.
   */
  scrub(stepBytes: number): AsyncIterable<{ readonly bytes: number }>;
  /** Registers a callback for corruption found outside `scrub`. It runs before the operation that found it fails. */
  watch(
    onCorruption: (corruption: { readonly where: string; readonly what: string }) => void,
  ): void;
  /** Closes the files. `MachineFiles.open` may follow. */
  close(): Promise<void>;
}

/**
 * The interface of a state machine that can be replicated. The machine does not depend on Raft. It
 * gets the same commands in the same order on every node, and must reach the same state on each.
 *
 * So `apply` may depend only on the state and the command: no clock, no randomness, no I/O.
 */
export interface StateMachine<Command, Query, Result, Snapshot> {
  /**
   * Executes a command and returns its result. Report a failed command in the result instead of throwing.
   *
   * @param version the machine version that the command was written for; passed only if `machineVersion` is set
   */
  apply(command: Command, version?: number): Result;
  /**
   * Preloads the data that these commands need, for a machine whose state is partly on disk. They are applied when the
   * promise resolves. Returns null if nothing needs loading.
   */
  prepare?(commands: readonly Command[]): Promise<void> | null;
  /** Preloads the data that a query needs, like `prepare`. Later commands also wait until the promise resolves. */
  prepareQuery?(query: Query): Promise<void> | null;
  /** Answers a query without changing the state. */
  query(query: Query): Result;
  /**
   * Returns the whole state. A format of your own with `encodeParts` reads the value while later commands are applied,
   * so they must not change it.
   */
  snapshot(): Snapshot;
  /**
   * Like `snapshot`, in parts, for a state so large that writing it at once would block the node.
   * It needs a divisible format, such as `bytesFormat`. Without this function, the snapshot is one part.
   *
   * **Commands are applied between parts**, but all parts must reflect the state at the time of the call. So a
   * generator must capture the state before its first `yield`, and `apply` must not mutate what it has captured.
   * Otherwise a node that restores the snapshot applies some commands twice. `simulate` checks this.
   *
   * Several iterators may be open at once. If the node abandons one, it calls `return`, which runs a generator's
   * `finally` block.
   */
  snapshotParts?(): Iterable<Snapshot>;
  /** Replaces the state with a snapshot, from this node or another one. */
  restore(snapshot: Snapshot): void;
  /**
   * Like `restore`, in parts, for a snapshot so large that it should not be in memory twice. The
   * parts may be split differently from those of `snapshotParts`. After `finish`, the machine has the
   * snapshot's state. Until then it gets no commands or queries, so it may drop its old state at
   * once. If a restore fails or is aborted, only `restore` may follow. Without this function, the
   * parts are joined first.
   *
   * @param bytes the total size of all parts
   */
  restoreParts?(bytes: number): Assembler<Snapshot, void>;
  /**
   * Set this if the machine keeps most of its state in files. `snapshot` then returns only the state that is not in
   * those files.
   */
  readonly files?: MachineFiles;
}

/** A state machine whose long-running commands can be applied asynchronously by a replica. */
export interface SteppingMachine<Command, Query, Result, Snapshot>
  extends StateMachine<Command, Query, Result, Snapshot> {
  /**
   * Called instead of `apply`. It may return a promise and yield to the event loop. Until the promise resolves, the
   * machine receives no other command or query. `prepare` is then called again for the remaining commands.
   */
  applyInSteps?(command: Command): Result | Promise<Result>;
}
