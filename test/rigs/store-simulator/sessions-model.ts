/** A model of deduplication: a command in the Raft log takes effect at most once, and only if its session is open. */

import type { SessionCommand } from '../../../src/machine/session-command.ts';

interface Session {
  readonly node: string;
  /** The lowest sequence number that can still take effect. Commands with a lower one were abandoned. */
  floor: number;
  readonly applied: Set<number>;
}

export class SessionsModel {
  /** The sessions by id, the least recently used first. */
  readonly #sessions = new Map<number, Session>();
  #nextId = 1;

  /** Processes the next log command. Returns the store command inside it, or null if there is none to apply. */
  apply(logged: SessionCommand<Uint8Array>): Uint8Array | null {
    if (logged.kind === 'openSession') {
      this.#open(logged.owner.node);
      return null;
    }
    const session = this.#sessions.get(logged.session);
    if (session === undefined) return null;
    this.#sessions.delete(logged.session);
    this.#sessions.set(logged.session, session);
    session.floor = Math.max(session.floor, logged.firstOpen);
    if (logged.sequence < session.floor || session.applied.has(logged.sequence)) return null;
    session.applied.add(logged.sequence);
    return logged.command;
  }

  /** Opens a session for a node, and closes all of that node's other sessions except the most recently used one. */
  #open(node: string): void {
    const nodeSessions = [...this.#sessions].filter(([, session]) => session.node === node);
    for (const [id] of nodeSessions.slice(0, -1)) this.#sessions.delete(id);
    this.#sessions.set(this.#nextId++, { node, floor: 1, applied: new Set() });
  }
}
