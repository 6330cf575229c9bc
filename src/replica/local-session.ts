/**
 * A replica's client session. It assigns sequence numbers to commands, so that a retried command
 * takes effect only once. A node opens a new session after each start. (Dissertation 6.3; the state
 * machine's side is machine/sessions.ts)
 */

import { TransientMap } from '../common/transient-map.ts';
import type { SessionCommand, SessionOwner } from '../machine/session-command.ts';
import type { LogIndex } from '../raft/index.ts';
import { definitelyHadNoEffect, type NewRequest, opensSession, type Request } from './requests.ts';

export class LocalSession<Command, Query, Result> {
  readonly #owner: SessionOwner;
  #id: number | null = null;
  /** Whether an `openSession` request is pending. */
  #isOpening = false;
  /**
   * The next command's sequence number. It continues across sessions, so numbers are unique until the node restarts.
   */
  #nextSequence = 1;
  #firstOpen = 1;
  /** The sequence numbers of commands whose clients are still waiting. */
  readonly #pendingSequences = new TransientMap<number, true>();
  /** The log index at which this incarnation first opened a session; infinite until then. */
  firstIndex: number = Number.POSITIVE_INFINITY;

  constructor(owner: SessionOwner) {
    this.#owner = owner;
  }

  /** Whether a command belongs to the open session. */
  owns(command: SessionCommand<Command>): boolean {
    return command.kind === 'command' && command.session === this.#id;
  }

  /** Returns the request that opens a session, or null if one is open or being opened. */
  beginOpening(): NewRequest<Command, Query, Result> | null {
    if (this.#id !== null || this.#isOpening) return null;
    this.#isOpening = true;
    return {
      operation: null,
      bytes: 0,
      deadlineMs: Number.POSITIVE_INFINITY,
      latestMs: Number.POSITIVE_INFINITY,
      settle: () => {},
    };
  }

  recordOpened(id: number, index: LogIndex): void {
    this.#id = id;
    this.firstIndex = Math.min(this.firstIndex, index);
  }

  /** Forgets the session with this ID, because the cluster has evicted it. */
  recordExpired(id: number): void {
    if (this.#id === id) this.#id = null;
  }

  /** Records that no client is waiting for the request any more. */
  recordEnded(request: Request<Command, Query, Result>): void {
    this.releaseSequence(request);
    if (opensSession(request)) this.#isOpening = false;
  }

  /**
   * Wraps the request's command with a session ID and sequence number, or returns null if no session is open. Retries
   * reuse both as long as an earlier attempt may have taken effect.
   */
  commandFor(request: Request<Command, Query, Result>): SessionCommand<Command> | null {
    const { operation, command } = request;
    const hasStaleSession = command?.kind === 'command' && command.session !== this.#id;
    if (hasStaleSession && definitelyHadNoEffect(request)) this.releaseSequence(request);
    if (operation === null) return { kind: 'openSession', owner: this.#owner };
    if (operation.kind === 'command') request.command ??= this.#assignSequence(operation.command);
    return request.command;
  }

  /** Assigns the next sequence number to a command, or returns null when no session is open. */
  #assignSequence(command: Command): SessionCommand<Command> | null {
    if (this.#id === null) return null;
    const sequence = this.#nextSequence++;
    this.#pendingSequences.set(sequence, true);
    const firstOpen = this.#firstOpen;
    return { kind: 'command', session: this.#id, sequence, firstOpen, command };
  }

  /** Releases the request's sequence number, so that the cluster may drop its result. A retry gets a new number. */
  releaseSequence(request: Request<Command, Query, Result>): void {
    const { command } = request;
    request.command = null;
    if (command?.kind !== 'command') return;
    this.#pendingSequences.delete(command.sequence);
    while (this.#firstOpen < this.#nextSequence && !this.#pendingSequences.has(this.#firstOpen)) {
      this.#firstOpen++;
    }
  }
}
