/**
 * Client sessions: deduplicates commands, so that a retried command takes effect exactly once. (Dissertation 6.3)
 *
 * A client that gets no response to a command cannot know whether it took effect. With sessions it can safely retry.
 * Each command has a sequence number in a *session*, and the machine caches its result. A duplicate returns the cached
 * result and changes nothing.
 *
 * - Session IDs come from a counter in the state, so they are never reused. If an `openSession` command is applied
 *   twice, the second session stays unused.
 * - Each command carries the lowest sequence number whose result the owner still awaits. Older results are dropped, and
 *   older commands are rejected. This low-water mark, the session's *floor*, never decreases.
 * - Memory is bounded. Each node keeps its two most recently used sessions, so that a delayed `openSession` cannot
 *   evict its current one. Above `maxSessions`, the least recently used session is evicted. Above `maxResults` in a
 *   session, or `maxResultBytes` in total, the oldest results are dropped, which raises the floor of their session.
 *
 * All this depends only on the commands, so it is the same on every node. Ages are counted in
 * commands, not in time. **The limits and `sizeOf` must be the same on all nodes of a cluster**,
 * like the machine itself.
 */

import { checkOptionalOptions, checkOptionTypes, inferOptionKinds } from '../common/options.ts';
import { isNativePromise } from '../common/realm.ts';
import { TransientMap } from '../common/transient-map.ts';
import type { SnapshotFormat } from './encoded-snapshots.ts';
import type { Assembler, MachineFiles, SteppingMachine } from './machine.ts';
import type { SessionCommand, SessionOwner, SessionResult } from './session-command.ts';
import {
  decodeSessions,
  encodeSessions,
  type Session,
  type SessionState,
  tryDecodeSessions,
} from './session-snapshot.ts';
import { headerAssembler, restoreAssembler, snapshotPartsAfter } from './snapshot-parts.ts';

/** The limits of sessions. They must be the same on all nodes of a cluster. */
export interface SessionLimits {
  /** The maximum number of sessions. */
  readonly maxSessions: number;
  /** The maximum number of cached results per session. */
  readonly maxResults: number;
  /** The maximum total size of cached results, in bytes. Each counts as `sizeOf` plus `resultOverheadBytes`. */
  readonly maxResultBytes: number;
}

/** The default limits: 1,024 sessions, 16,384 cached results per session, and 16 MiB of cached results in total. */
export const defaultSessionLimits: SessionLimits = {
  maxSessions: 1024,
  maxResults: 16_384,
  maxResultBytes: 16 * 1024 * 1024,
};

/** Options for caching a machine's results. They must be the same on all nodes. */
export interface SessionOptions<Result> {
  /** The approximate size of a result in bytes. It may depend only on the result. */
  readonly sizeOf: (result: Result) => number;
  /** The format of results in a snapshot. */
  readonly results: SnapshotFormat<Result>;
  /** Overrides for individual limits. The others come from `defaultSessionLimits`. */
  readonly limits?: Partial<SessionLimits>;
}

/** The bookkeeping overhead of one cached result, in bytes. */
export const resultOverheadBytes = 64;

const maxSessionsPerNode = 2;

/** A command with its session ID and sequence number. */
type SequencedCommand<Command> = Extract<SessionCommand<Command>, { kind: 'command' }>;

const sessionExpired: SessionResult<never> = { kind: 'sessionExpired' };
const forgotten: SessionResult<never> = { kind: 'forgotten' };

/**
 * Wraps a machine so that a retried command takes effect once. (Dissertation 6.3) Each command has a sequence number in
 * a session, and its result is cached for deduplication. Use `exactlyOnce` to create one.
 */
export class SessionMachine<Command, Query, Result>
  implements SteppingMachine<SessionCommand<Command>, Query, SessionResult<Result>, Uint8Array>
{
  readonly #machine: SteppingMachine<Command, Query, Result, Uint8Array>;
  readonly #options: SessionOptions<Result>;
  readonly #limits: SessionLimits;
  #state: SessionState<Result> = { nextSession: 1, now: 0, sessions: new Map() };
  #resultBytes = 0;
  #repeatedCommands = 0;
  /** Delegates to the wrapped machine's `prepare`. Undefined if it has none, to avoid the overhead of calling it. */
  readonly prepare?: (commands: readonly SessionCommand<Command>[]) => Promise<void> | null;
  readonly prepareQuery?: (query: Query) => Promise<void> | null;
  readonly files?: MachineFiles;
  readonly applyInSteps?: (
    command: SessionCommand<Command>,
  ) => SessionResult<Result> | Promise<SessionResult<Result>>;

  constructor(
    machine: SteppingMachine<Command, Query, Result, Uint8Array>,
    options: SessionOptions<Result>,
  ) {
    this.#machine = machine;
    this.#options = options;
    this.#limits = limitsOf(options);
    const prepare = machine.prepare?.bind(machine);
    const prepareQuery = machine.prepareQuery?.bind(machine);
    const execute = machine.applyInSteps?.bind(machine);
    if (machine.files) this.files = machine.files;
    if (prepareQuery) this.prepareQuery = prepareQuery;
    if (execute) this.applyInSteps = (command) => this.#applyInSteps(command, execute);
    if (prepare) {
      this.prepare = (commands) =>
        prepare(commands.filter((it) => it.kind === 'command').map((it) => it.command));
    }
  }

  /** The number of sessions. */
  get sessionCount(): number {
    return this.#state.sessions.size;
  }

  /** The number of duplicate commands that this instance has answered from cached results. */
  get repeatedCommands(): number {
    return this.#repeatedCommands;
  }

  apply(command: SessionCommand<Command>): SessionResult<Result> {
    this.#state.now++;
    if (command.kind === 'openSession') return this.#open(command.owner);
    return (
      this.#cachedResult(command) ??
      this.#cacheResult(command, this.#machine.apply(command.command))
    );
  }

  #applyInSteps(
    command: SessionCommand<Command>,
    execute: (command: Command) => Result | Promise<Result>,
  ): SessionResult<Result> | Promise<SessionResult<Result>> {
    if (command.kind === 'openSession') return this.apply(command);
    this.#state.now++;
    const known = this.#cachedResult(command);
    if (known !== null) return known;
    const result = execute(command.command);
    if (!isNativePromise(result)) return this.#cacheResult(command, result);
    return result.then((resolved) => this.#cacheResult(command, resolved));
  }

  query(query: Query): SessionResult<Result> {
    return { kind: 'answered', result: this.#machine.query(query) };
  }

  snapshot(): Uint8Array {
    return encodeSessions(this.#state, this.#machine.snapshot(), this.#options.results);
  }

  snapshotParts(): Iterable<Uint8Array> {
    const first = encodeSessions(this.#state, new Uint8Array(0), this.#options.results);
    return snapshotPartsAfter(first, this.#machine);
  }

  /** @throws Error when the bytes are not a snapshot of a machine with sessions */
  restore(snapshot: Uint8Array): void {
    const { state, machine } = decodeSessions(snapshot, this.#options.results);
    this.#machine.restore(machine);
    this.#setState(state);
  }

  restoreParts(bytes: number): Assembler<Uint8Array, void> {
    const { results } = this.#options;
    return headerAssembler(bytes, (known, isComplete) => {
      const decoded = isComplete
        ? decodeSessions(known, results)
        : tryDecodeSessions(known, results);
      if (decoded === null) return null;
      const { state, machine: rest } = decoded;
      this.#setState(state);
      return {
        rest,
        assembler: restoreAssembler(this.#machine, bytes - known.length + rest.length),
      };
    });
  }

  #setState(state: SessionState<Result>): void {
    this.#state = state;
    this.#resultBytes = 0;
    for (const { results } of state.sessions.values()) {
      for (const { result } of results.values()) this.#resultBytes += this.#sizeOf(result);
    }
  }

  #open({ node }: SessionOwner): SessionResult<Result> {
    const state = this.#state;
    const all = [...state.sessions.values()];
    const nodeSessions = all.filter((session) => session.node === node);
    if (nodeSessions.length >= maxSessionsPerNode) this.#evict(leastRecentlyUsed(nodeSessions));
    else if (all.length >= this.#limits.maxSessions) this.#evict(leastRecentlyUsed(all));
    const id = state.nextSession++;
    state.sessions.set(id, { id, node, usedAt: state.now, floor: 1, results: new TransientMap() });
    return { kind: 'opened', session: id };
  }

  #evict(session: Session<Result> | null): void {
    if (session === null) return;
    this.#raiseFloor(session, Number.POSITIVE_INFINITY);
    this.#state.sessions.delete(session.id);
  }

  /** Returns the result for a duplicate or expired command, or null if the command must be applied. */
  #cachedResult({
    session: id,
    sequence,
    firstOpen,
  }: SequencedCommand<Command>): SessionResult<Result> | null {
    const session = this.#state.sessions.get(id);
    if (session === undefined) return sessionExpired;
    session.usedAt = this.#state.now;
    this.#raiseFloor(session, firstOpen);
    if (sequence < session.floor) return forgotten;
    const known = session.results.get(sequence);
    if (known === undefined) return null;
    this.#repeatedCommands++;
    return { kind: 'applied', result: known.result };
  }

  #cacheResult(command: SequencedCommand<Command>, result: Result): SessionResult<Result> {
    const session = this.#state.sessions.get(command.session) as Session<Result>;
    session.results.set(command.sequence, { result, appliedAt: this.#state.now });
    this.#resultBytes += this.#sizeOf(result);
    if (session.results.size > this.#limits.maxResults) this.#dropOldest(session);
    while (this.#resultBytes > this.#limits.maxResultBytes)
      this.#dropOldest(this.#sessionWithOldestResult());
    return { kind: 'applied', result };
  }

  /**
   * Raises the session's low-water mark (`floor`), and drops the cached results with lower sequence numbers. A delayed
   * command may carry a lower mark than the current one, which is ignored.
   */
  #raiseFloor(session: Session<Result>, floor: number): void {
    if (floor <= session.floor) return;
    const { results } = session;
    // Iterate over the skipped sequence numbers or over the cached results, whichever are fewer.
    if (floor - session.floor <= results.size) {
      for (let sequence = session.floor; sequence < floor; sequence++)
        this.#drop(session, sequence);
    } else {
      for (const sequence of results.keys()) if (sequence < floor) this.#drop(session, sequence);
    }
    session.floor = floor;
  }

  #drop({ results }: Session<Result>, sequence: number): void {
    const known = results.get(sequence);
    if (known === undefined) return;
    this.#resultBytes -= this.#sizeOf(known.result);
    results.delete(sequence);
  }

  /** Drops the oldest result. Results are in the order in which they were applied. */
  #dropOldest(session: Session<Result> | null): void {
    const [oldest] = session?.results.keys() ?? [];
    if (session === null || oldest === undefined) return;
    this.#raiseFloor(session, oldest + 1);
  }

  #sessionWithOldestResult(): Session<Result> | null {
    let first = Number.POSITIVE_INFINITY;
    let found: Session<Result> | null = null;
    for (const session of this.#state.sessions.values()) {
      const [oldest] = session.results.values();
      if (oldest === undefined || oldest.appliedAt >= first) continue;
      first = oldest.appliedAt;
      found = session;
    }
    return found;
  }

  #sizeOf(result: Result): number {
    return this.#options.sizeOf(result) + resultOverheadBytes;
  }
}

/**
 * Returns the least recently used session. There are no ties, because the logical clock advances with each command, and
 * a command uses only one session.
 */
function leastRecentlyUsed<Result>(sessions: readonly Session<Result>[]): Session<Result> | null {
  let found: Session<Result> | null = null;
  for (const session of sessions) {
    if (found === null || session.usedAt < found.usedAt) found = session;
  }
  return found;
}

/** @throws TypeError when an option or a limit is misspelt */
function limitsOf<Result>(options: SessionOptions<Result>): SessionLimits {
  checkOptionTypes('a SessionMachine', options, {
    sizeOf: 'function',
    results: 'any',
    limits: 'object',
  });
  const limits = options.limits ?? {};
  checkOptionalOptions('limits', limits, inferOptionKinds(defaultSessionLimits));
  const overrides = Object.entries(limits).filter(([, limit]) => limit !== undefined);
  return { ...defaultSessionLimits, ...Object.fromEntries(overrides) };
}
