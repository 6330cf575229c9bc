/** Logs refused connections between members once for each cause, however often they are retried. */

import type { Clock } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';

/** A cause is logged again after this time, in milliseconds. */
const repeatMs = 60_000;

/** The maximum number of causes logged in that time. Any host that reaches the port can create new ones. */
const maxCauses = 100;

export class Refusals {
  readonly #clock: Clock;
  readonly #log: Log;
  /** When each cause was logged, oldest first, and the peer if that is known. */
  readonly #logged = new Map<string, { readonly atMs: number; readonly peer: string | null }>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  note(what: string, peer: string | null, reason: string): void {
    const atMs = this.#clock.now();
    for (const [cause, logged] of this.#logged) {
      if (atMs - logged.atMs >= repeatMs) this.#logged.delete(cause);
    }
    // Ignore the caller's port, which differs each time.
    const cause = `${what} ${peer} ${reason.replace(/ port \d+\)$/, '')}`;
    if (this.#logged.has(cause) || this.#logged.size >= maxCauses) return;
    this.#logged.set(cause, { atMs, peer });
    this.#log('warn', what, { ...(peer !== null && { peer }), reason });
  }

  noteConnected(peer: string): void {
    const causes = [...this.#logged].filter(([, logged]) => logged.peer === peer);
    for (const [cause] of causes) this.#logged.delete(cause);
    if (causes.length > 0) this.#log('info', 'a refusal has ended', { peer });
  }
}
