/** Receives something in parts, one after the other. */
export interface Assembler<Part, Whole> {
  /** Adds the next part. */
  add(part: Part): void;
  /** Ends the sequence, and returns the result. */
  finish(): Whole;
}

/** A name that differs from those of the others, and the length in bytes. No file is empty. */
export interface StateFile {
  readonly name: string;
  readonly bytes: number;
}

/** A set of immutable files, which stay until `release`. */
export interface StateFiles {
  /** What the machine needs to open them again. It is stored with the snapshot. */
  readonly manifest: Uint8Array;
  readonly files: readonly StateFile[];
  /** Reads a part of a file, both numbers in bytes; less at its end. Rejects when it has changed. */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /** The files are not needed any more. */
  release(): void;
}

/** The files of another node's snapshot on their way. */
export interface ReceivingFiles {
  /** All files, in the order of `StateFiles.files`. */
  readonly files: readonly StateFile[];
  /** The files that are still needed. */
  readonly missing: readonly StateFile[];
  /** Takes the next part of a file that is needed. It begins at `offset`, in bytes. */
  write(name: string, offset: number, data: Uint8Array): Promise<void>;
  /** Makes the files durable, and changes nothing else. Returns their manifest on this node. */
  keep(): Promise<Uint8Array>;
  /** Closes them. They are not wanted any more, or not now. */
  close(): Promise<void>;
  /** Removes what has arrived, because the snapshot is not needed any more. Optional. */
  discard?(): Promise<void>;
}

/**
 * The files of a machine that keeps most of its state on disk. Such a snapshot copies nothing: it is
 * the rest of the state, from `StateMachine.snapshot`, and the names of the files that the machine
 * uses itself. `raftwright/lsm` makes such files.
 */
export interface MachineFiles {
  /**
   * Replaces the present files by those with this manifest, which were saved or kept before. Null:
   * begins without files. Called at each start, and before a snapshot is restored. Files that
   * belong to nothing else can then be removed.
   */
  open(manifest: Uint8Array | null): Promise<StateFiles>;
  /**
   * Makes all durable that is in files, as it is at the time of the call. Null: this time, the
   * snapshot of the machine has everything.
   */
  save(): Promise<StateFiles | null>;
  /** Begins to receive files, or goes on with it. The present state stays as it is. */
  receive(manifest: Uint8Array): Promise<ReceivingFiles>;
  /** Lets `startNode` check the machine's files. Without this field, the node does not heal itself. */
  readonly healable?: HealableFiles;
}

/** What a node needs in order to find damage in the files of its machine, and to set them aside. */
export interface HealableFiles {
  /** The path of the directory with the files. */
  readonly directory: string;
  /** Whether the file with this name holds state. Others stay in the directory. */
  owns(name: string): boolean;
  /**
   * Reads all open files, about `stepBytes` in each step. At the first damage, it throws an error with `problem:
   * 'damaged'`, `where` and `what`.
   */
  scrub(stepBytes: number): AsyncIterable<{ readonly bytes: number }>;
  /** Sets the function to call when other work meets damage, before that work fails. */
  watch(onDamage: (damage: { readonly where: string; readonly what: string }) => void): void;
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
   * Carries out a command and returns its result. If a command cannot succeed, return that as a
   * result.
   */
  apply(command: Command): Result;
  /**
   * Loads what these commands need, for a machine whose state is partly on disk. They are applied
   * when the promise resolves. Null: nothing has to be loaded.
   */
  prepare?(commands: readonly Command[]): Promise<void> | null;
  /** Like `prepare`, for a query. Later commands wait, too. */
  prepareQuery?(query: Query): Promise<void> | null;
  /** Answers a query without changing the state. */
  query(query: Query): Result;
  /** Returns the whole state, as a value that later commands do not change. */
  snapshot(): Snapshot;
  /**
   * Like `snapshot`, in parts, for a state so large that writing it at once would block the node.
   * Each part is created when it is requested, while later commands are applied. But all parts must
   * show the state at the time of the call. Without this function, the snapshot is one part.
   */
  snapshotParts?(): Iterable<Snapshot>;
  /** Replaces the state by a snapshot, from this node or another one. */
  restore(snapshot: Snapshot): void;
  /**
   * Like `restore`, in parts, for a snapshot so large that it should not be in memory twice. The
   * parts may be cut differently from those of `snapshotParts`. After `finish`, the machine has the
   * snapshot's state. Until then it gets no commands or queries, so it may drop its old state at
   * once. If a restore fails or is given up, only `restore` may follow. Without this function, the
   * parts are joined first.
   *
   * @param bytes the size of all parts together
   */
  restoreParts?(bytes: number): Assembler<Snapshot, void>;
  /**
   * For a machine whose state is mostly in files. Its snapshots contain only the rest. Without this
   * member, they contain everything.
   */
  readonly files?: MachineFiles;
}

/** A machine with commands that take long, for a replica. */
export interface SteppingMachine<Command, Query, Result, Snapshot>
  extends StateMachine<Command, Query, Result, Snapshot> {
  /**
   * Called instead of `apply`. It may return a promise, and give others their turn. Until the promise
   * resolves, the machine gets no other command and no query. Then the next commands are prepared again.
   */
  applyInSteps?(command: Command): Result | Promise<Result>;
}
