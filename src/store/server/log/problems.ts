/**
 * Tracks problems that need an operator's attention. Each is logged with its cause and remedy when it begins,
 * periodically while it lasts, and when it ends.
 */

import type { Text } from '../../../common/phrase.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import type { Log } from './logger.ts';

export interface Problem {
  /** A fixed message that operators can search for in logs. */
  readonly what: string;
  readonly cause: Text;
  /** What an operator can do about the problem. */
  readonly remedy: Text;
  /** etcd's message for the same situation, included so that existing log alerts still match. */
  readonly inEtcd?: string;
  /** The name of the other member that the problem concerns. */
  readonly peer?: string;
  /** Additional fields for the log line. */
  readonly details?: { readonly [name: string]: unknown };
}

/** An ongoing problem, with its cause and remedy rendered as strings for the operator. */
export interface OpenProblem extends Problem {
  readonly cause: string;
  readonly remedy: string;
  readonly key: string;
  /** How long the problem has lasted, in milliseconds. */
  readonly ageMs: number;
}

interface Entry {
  readonly key: string;
  problem: Problem;
  readonly sinceMs: number;
  /** The problem as it was last logged, and the time of that line. */
  logged: Problem;
  loggedMs: number;
  /** The number of occurrences since the last log line; always 0 for problems raised with `set`. */
  times: number;
  readonly cancelReminder: Cancel;
  cancelEnd: Cancel;
}

/** A problem that lasts is logged again after this time, in milliseconds. */
const reminderMs = 10 * 60_000;

/** The minimum interval between log lines for a problem whose message or remedy keeps changing, in milliseconds. */
const newCauseMs = 30_000;

/** A problem raised with `note` ends after this long without a new occurrence, in milliseconds. */
const quietMs = 60_000;

/** The maximum number of open `note` problems per kind, so that untrusted clients cannot crowd out other kinds. */
const maxProblemsPerKind = 20;

/** Extracts the kind from a problem key, which is `kind` or `kind:subject`. */
export const kindOf = (key: string): string => key.split(':', 1).join();

export class Problems {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #open = new Map<string, Entry>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** The problems that have not ended, oldest first. */
  get open(): OpenProblem[] {
    const nowMs = this.#clock.now();
    return [...this.#open].map(([key, { problem, sinceMs }]) => ({
      key,
      ageMs: nowMs - sinceMs,
      ...problem,
      cause: String(problem.cause),
      remedy: String(problem.remedy),
    }));
  }

  /** Sets or clears a problem. A call that changes nothing logs nothing. */
  set(key: string, problem: Problem | null): void {
    const entry = this.#open.get(key);
    if (problem === null) return this.#end(key);
    if (entry === undefined) return void this.#begin(key, problem);
    this.#update(entry, problem);
  }

  /**
   * Records an event, such as a rejected connection. Repeated events with the same key are logged as one ongoing
   * problem.
   */
  note(key: string, problem: Problem): void {
    const existing = this.#open.get(key);
    if (existing === undefined && this.#count(kindOf(key)) >= maxProblemsPerKind) return;
    const entry = existing ?? this.#begin(key, problem);
    if (existing !== undefined) entry.times++;
    entry.problem = problem;
    entry.cancelEnd();
    entry.cancelEnd = this.#clock.after(quietMs, () => this.#end(key));
  }

  #count(kind: string): number {
    return [...this.#open.keys()].filter((key) => kindOf(key) === kind).length;
  }

  #update(entry: Entry, problem: Problem): void {
    const { logged, loggedMs } = entry;
    entry.problem = problem;
    const isNew = problem.what !== logged.what || String(problem.remedy) !== String(logged.remedy);
    if (isNew && this.#clock.now() - loggedMs >= newCauseMs) this.#warn(entry);
  }

  #begin(key: string, problem: Problem): Entry {
    const sinceMs = this.#clock.now();
    const entry: Entry = {
      key,
      problem,
      sinceMs,
      logged: problem,
      loggedMs: sinceMs,
      times: 0,
      cancelReminder: this.#clock.every(reminderMs, () => this.#warn(entry)),
      cancelEnd: () => {},
    };
    this.#open.set(key, entry);
    this.#warn(entry);
    return entry;
  }

  #warn(entry: Entry): void {
    const { what, peer, cause, remedy, details, inEtcd } = entry.problem;
    const times = entry.times || undefined;
    const fields = { peer, ...details, cause, remedy, times };
    this.#log('warn', what, { ...fields, 'problem-key': entry.key, 'etcd-msg': inEtcd });
    entry.logged = entry.problem;
    entry.loggedMs = this.#clock.now();
    entry.times = 0;
  }

  #end(key: string): void {
    const entry = this.#open.get(key);
    if (entry === undefined) return;
    this.#open.delete(key);
    entry.cancelReminder();
    entry.cancelEnd();
    const { what, peer } = entry.logged;
    const lasted = `${Math.round((this.#clock.now() - entry.sinceMs) / 1000)}s`;
    const times = entry.times || undefined;
    this.#log('info', 'a problem has ended', { problem: what, key, peer, lasted, times });
  }
}
