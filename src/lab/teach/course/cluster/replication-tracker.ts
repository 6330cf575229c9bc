/** Infers each follower's replication progress from the AppendEntries requests that it has accepted. */

import type { RecordedMessage } from '../../../check/wire/journal.ts';
import { type LogPosition, requestOf } from '../../../check/wire/message-accessors.ts';

export class ReplicationTracker {
  /** The last log position of each delivered AppendEntries, keyed by link and `msg_id`. */
  readonly #requests = new Map<string, LogPosition>();
  /** The highest index that each node has accepted, or sent as leader, in each term. */
  readonly #highestIndexes = new Map<string, Map<number, number>>();

  sent(line: RecordedMessage): void {
    const { src, dest, body } = line.message;
    if (body.type === 'AppendEntries') this.#recordIndex(src, endOf(line));
    if (body.type !== 'AppendEntriesResult' || body['success'] !== true) return;
    const link = `${dest} ${src}`;
    const end = this.#requests.get(`${link} ${body['in_reply_to']}`) ?? this.#requests.get(link);
    if (end !== undefined) this.#recordIndex(src, end);
  }

  arrived(line: RecordedMessage): void {
    const { src, dest, body } = line.message;
    if (body.type !== 'AppendEntries') return;
    const key = `${src} ${dest} ${body['msg_id'] ?? ''}`.trim();
    const [end, known] = [endOf(line), this.#requests.get(key)];
    if (known?.term !== end.term || known.index < end.index) this.#requests.set(key, end);
  }

  /**
   * Whether the node's log contains the given committed entry. All leaders from the entry's term onward have the entry,
   * so it suffices that the node matched one of those leaders up to the entry's index.
   */
  has(node: string, entry: LogPosition): boolean {
    const reached = [...(this.#highestIndexes.get(node) ?? [])];
    return reached.some(([term, index]) => term >= entry.term && index >= entry.index);
  }

  #recordIndex(node: string, { term, index }: LogPosition): void {
    const reached = this.#highestIndexes.get(node) ?? new Map<number, number>();
    this.#highestIndexes.set(node, reached.set(term, Math.max(index, reached.get(term) ?? 0)));
  }
}

function endOf(line: RecordedMessage): LogPosition {
  const { term, prevLogIndex, entries } = requestOf(line);
  return { term, index: prevLogIndex + entries.length };
}
