/** Reads the log positions and entries in the `AppendEntries` requests of a program with its own wire format. */

import { isJsonObject, type Json } from '../../../machine/json.ts';
import { type Fields, fieldsOf, unknownFieldsOf } from './dialect-names.ts';
import type { AppendEntries, LogPosition } from './message-accessors.ts';
import type { SkippedChecks, Subject } from './skipped-checks.ts';

/** `command` is null if the entry has none in a known field. */
type Entry = { readonly term: number; readonly command: string | null };
type LogFields = Omit<AppendEntries, 'term'>;

/** What a request says if it reveals nothing about the log. */
const noLogFields: LogFields = { prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 };

export const integerOf = (value: unknown): number | null =>
  Number.isSafeInteger(value) ? (value as number) : null;

/**
 * Programs differ in the last index of an empty log: 1 if it has a dummy entry of term 0, as in the tutorial, and
 * otherwise 0 or -1. The first request with entries shows which, because it must carry the first entry.
 */
export class DialectLog {
  /** The last index of an empty log, or null until an entry is sent. */
  emptyIndex: number | null = null;
  readonly #skipped: SkippedChecks;
  /** The highest index that was sent as an entry, and as a commit index. */
  #maxEntryIndex = Number.NEGATIVE_INFINITY;
  #maxCommitIndex = Number.NEGATIVE_INFINITY;
  /** The positions of all entries that were sent, and the first command that each had. */
  readonly #positions = new Set<string>();
  readonly #commands = new Set<string | null>();
  #hasCommand = false;
  #firstEntry: string | null = null;
  #repeatsPrevious = false;

  constructor(skipped: SkippedChecks) {
    this.#skipped = skipped;
  }

  /** The amount added to the program's indexes, so that no entry has an index below 1. */
  get shift(): number {
    return this.emptyIndex === -1 ? 1 : 0;
  }

  /** Returns the log fields of a request of `term` in the course's format. Commands become JSON strings. */
  read(body: object, term: number): LogFields {
    const fields = fieldsOf(body);
    this.#checkReadable(body, fields);
    const all = this.#withoutRepeated(this.#entriesOf(fields.entries ?? []), fields);
    const dummies = all.findLastIndex((entry) => entry.term <= 0) + 1;
    const entries = all.slice(dummies);
    // Go's `omitempty` drops a field that is 0. An absent index, such as Rust's `None`, precedes index 0.
    const givenIndex = fields.prevLogIndex === null ? -1 : (integerOf(fields.prevLogIndex) ?? 0);
    const previous = {
      index: givenIndex + dummies,
      term: dummies > 0 ? 0 : Math.max(0, integerOf(fields.prevLogTerm) ?? 0),
    };
    const commitIndex = integerOf(fields.leaderCommit) ?? Number.NEGATIVE_INFINITY;
    if (dummies > 0 && previous.index > 1) {
      this.#skipped.add(
        'logs',
        `an entry of term 0 was sent for index ${previous.index}, after the start of the log`,
      );
    } else if (entries[0] !== undefined) {
      this.#checkPrevious(previous, term);
      if (fields.prevLogIndex === undefined) this.#checkIsFirstEntry(entries[0]);
      for (const [offset, entry] of entries.entries())
        this.#recordEntry(previous.index + 1 + offset, entry);
    } else if (this.emptyIndex === null && Math.max(previous.index, commitIndex) > 1) {
      this.#skipped.confirm('logs', 'the log grew although no request carried entries');
    }
    this.#maxCommitIndex = Math.max(this.#maxCommitIndex, commitIndex);
    this.#checkCommitIndex();
    // Some programs fill the log fields of a heartbeat with arbitrary values.
    const isInformative = entries.length > 0 || this.#positions.has(keyOf(previous));
    if (!isInformative || this.#skipped.has('logs')) return noLogFields;
    return {
      prevLogIndex: previous.index + this.shift,
      prevLogTerm: previous.term,
      entries,
      leaderCommit: this.#skipped.has('commits') ? 0 : Math.max(0, commitIndex + this.shift),
    };
  }

  /**
   * Programs omit empty fields, so one request without entries or commands is no evidence. But while none has had any,
   * they may be in an unknown field.
   */
  #checkReadable(body: object, { entries }: Fields): void {
    const list = Array.isArray(entries) ? entries : [];
    if (entries !== undefined || this.#positions.size > 0) this.#skipped.markRead('logs');
    else this.#markUnread('logs', 'append request', 'entries', body);
    this.#hasCommand ||= list.some((entry) => (entryOf(entry)?.command ?? null) !== null);
    if (this.#hasCommand) this.#skipped.markRead('commands');
    else for (const entry of list) this.#markUnread('commands', 'entry', 'command', entry);
  }

  #markUnread(subject: Subject, what: string, field: string, object: unknown): void {
    const unknown = isJsonObject(object) ? unknownFieldsOf(object) : [];
    if (unknown.length === 0) return;
    const names = unknown.slice(0, 8).join(', ');
    const reason = `no ${what} had the field "${field}". If that is in one of its unknown fields (${names}), rename it, or move it to the top level`;
    this.#skipped.markUnread(subject, reason);
  }

  #entriesOf(list: unknown): readonly Entry[] {
    const entries = Array.isArray(list) ? list.map(entryOf) : [null];
    if (entries.every((entry) => entry !== null)) return entries;
    this.#skipped.add('logs', 'the term of an entry could not be identified');
    return [];
  }

  /** Drops the first entry if it is the one at the previous index. The dummy entry shows that a program sends it. */
  #withoutRepeated(
    entries: readonly Entry[],
    { prevLogIndex, prevLogTerm }: Fields,
  ): readonly Entry[] {
    const [first] = entries;
    this.#repeatsPrevious ||= this.emptyIndex === null && prevLogIndex === 1 && first?.term === 0;
    if (!this.#repeatsPrevious || first === undefined) return entries;
    if (first.term !== prevLogTerm)
      this.#skipped.add('logs', 'only some requests repeat their previous entry');
    return entries.slice(1);
  }

  /** Checks that the position before a request's entries is the start of the log, or can be that of an entry. */
  #checkPrevious(previous: LogPosition, leaderTerm: number): void {
    const { index, term } = previous;
    if (term === 0 && this.emptyIndex === null && Math.abs(index) <= 1) {
      this.emptyIndex = index;
      this.#maxEntryIndex = index;
      this.#checkCommitIndex();
    }
    // A leader may have entries that it never sent, but only from an earlier term.
    const mayBeEntry = term < leaderTerm || this.#positions.has(keyOf(previous));
    const emptyIndex = this.emptyIndex ?? Number.NaN;
    if (term === 0 ? index === emptyIndex : index > emptyIndex && mayBeEntry) return;
    this.#skipped.add(
      'logs',
      `a request’s previous index ${index} and term ${term} fit neither the start of the log nor an entry`,
    );
  }

  /** A request without a previous index is readable only if it carries the log from its start. */
  #checkIsFirstEntry({ term, command }: Entry): void {
    this.#firstEntry ??= `${term} ${command}`;
    if (this.#firstEntry !== `${term} ${command}`)
      this.#skipped.add('logs', 'the requests have no prev_log_index');
  }

  /** No entry is committed before it is sent. A higher commit index may be a count of entries, or the next index. */
  #checkCommitIndex(): void {
    if (this.emptyIndex === null || this.#maxCommitIndex <= this.#maxEntryIndex) return;
    this.#skipped.add(
      'commits',
      `a leader sent commit index ${this.#maxCommitIndex} before any entry with that index, so it may mean a count of entries`,
    );
  }

  /**
   * Commands are opaque, and a program may add or drop their fields. So a changed command proves a bug only if it is
   * the command of another entry.
   */
  #recordEntry(index: number, { term, command }: Entry): void {
    const key = keyOf({ index, term });
    this.#maxEntryIndex = Math.max(this.#maxEntryIndex, index);
    if (!this.#positions.has(key)) {
      this.#positions.add(key);
      this.#commands.add(command);
    } else if (!this.#commands.has(command)) {
      this.#skipped.add('commands', `the command at index ${index} changed, perhaps only in form`);
    }
  }
}

const keyOf = ({ index, term }: LogPosition): string => `${index} ${term}`;

/** Reads an entry: an object with a term, or a tuple with exactly one integer, which is the term. */
function entryOf(entry: Json): Entry | null {
  if (Array.isArray(entry)) {
    const [term = null, other] = entry.filter((part) => integerOf(part) !== null);
    if (term === null || other !== undefined) return null;
    return { term: Number(term), command: sortedJson(entry.filter((part) => part !== term)) };
  }
  const fields = isJsonObject(entry) ? fieldsOf(entry) : {};
  const term = integerOf(fields.term);
  if (term === null) return null;
  return { term, command: (fields.command ?? null) === null ? null : sortedJson(fields.command) };
}

/** Serializes a value with sorted keys, because their order may change whenever a node encodes the value. */
function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_, part: Json) =>
    isJsonObject(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part,
  );
}
