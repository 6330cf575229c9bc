/** The checks that do not apply to a run, because its messages are ambiguous. A false report is worse than none. */

import type { CheckName } from './safety-checker.ts';

export type Subject = 'votes' | 'logs' | 'commits' | 'commands';

const logChecks: readonly CheckName[] = [
  'append only',
  'command',
  'quorum of copies',
  'missing entry',
  'other entry',
  'overwrite',
];

const logRules = 'log-matching, committed-on-a-majority, leader-completeness, state-machine-safety';

const subjects: Record<Subject, { text: string; checks: readonly CheckName[] }> = {
  votes: {
    text: 'Votes were not checked (no-second-vote, and the majority in election-safety)',
    checks: ['vote', 'quorum of votes'],
  },
  logs: { text: `Logs were neither drawn nor checked (${logRules})`, checks: logChecks },
  commits: {
    text: `Commit indexes were not drawn, and logs were not checked (${logRules})`,
    checks: logChecks,
  },
  commands: { text: 'Commands were not compared (part of log-matching)', checks: ['command'] },
};

export class SkippedChecks {
  /** The first reason for each subject. */
  readonly #reasons = new Map<Subject, string>();

  /** The subjects whose reason is that nothing of them could be read so far. */
  readonly #unread = new Set<Subject>();

  /** Skips a subject's checks for the rest of the run. */
  add(subject: Subject, reason: string): void {
    if (this.#unread.delete(subject) || !this.has(subject)) this.#reasons.set(subject, reason);
  }

  /** Skips a subject's checks until `markRead` is called. */
  markUnread(subject: Subject, reason: string): void {
    if (this.has(subject)) return;
    this.#reasons.set(subject, reason);
    this.#unread.add(subject);
  }

  /** Like `add`, but keeps the reason of `markUnread`, which says what to rename. */
  confirm(subject: Subject, reason: string): void {
    this.#unread.delete(subject);
    this.add(subject, reason);
  }

  markRead(subject: Subject): void {
    if (this.#unread.delete(subject)) this.#reasons.delete(subject);
  }

  has(subject: Subject): boolean {
    return this.#reasons.has(subject);
  }

  covers(check: CheckName): boolean {
    return [...this.#reasons.keys()].some((subject) => subjects[subject].checks.includes(check));
  }

  /** One sentence for each subject: what was not checked, and why. */
  get sentences(): string[] {
    return [...this.#reasons]
      .filter(([subject]) => subject === 'votes' || subject === 'logs' || !this.has('logs'))
      .map(([subject, reason]) => `${subjects[subject].text}, because ${reason}.`);
  }
}
