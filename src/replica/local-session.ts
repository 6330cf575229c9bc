/**
 * A replica's client session. It assigns sequence numbers to commands, so that a retried command
 * takes effect only once. A node opens a new session after each start. (Dissertation 6.3; the state
 * machine's side is machine/sessions.ts)
 */

import { TransientMap } from '../common/transient-map.ts';
import type { SessionCommand } from '../machine/session-command.ts';

export class LocalSession {
  #id: number | null = null;
  /**
   * The next command's sequence number. It continues across sessions, so numbers are unique until the node restarts.
   */
  #nextSequence = 1;
  #firstOpen = 1;
  /** The sequence numbers of commands whose clients are still waiting. */
  readonly #pendingSequences = new TransientMap<number, true>();

  /** The id of the open session, or null. */
  get id(): number | null {
    return this.#id;
  }

  recordOpened(id: number): void {
    this.#id = id;
  }

  /** Forgets the session with this ID, because the cluster has evicted it. */
  recordExpired(id: number): void {
    if (this.#id === id) this.#id = null;
  }

  /** Assigns the next sequence number to a command, or returns null when no session is open. */
  assignSequence<Command>(command: Command): SessionCommand<Command> | null {
    if (this.#id === null) return null;
    const sequence = this.#nextSequence++;
    this.#pendingSequences.set(sequence, true);
    const firstOpen = this.#firstOpen;
    return { kind: 'command', session: this.#id, sequence, firstOpen, command };
  }

  /** Releases a command's sequence number, once no client is waiting for its response. */
  release(command: SessionCommand<unknown>): void {
    if (command.kind !== 'command') return;
    this.#pendingSequences.delete(command.sequence);
    while (this.#firstOpen < this.#nextSequence && !this.#pendingSequences.has(this.#firstOpen)) {
      this.#firstOpen++;
    }
  }
}
