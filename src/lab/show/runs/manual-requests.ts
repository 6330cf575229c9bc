/** Tracks the requests that a user sent from the play page, and finds their log entries and outcomes in the trace. */

import type { ClusterEvent } from '../../../observe/pages/cluster/events.ts';
import type { ClusterHistory } from '../../../observe/pages/cluster/history.ts';
import type { EntryId } from '../../../observe/pages/cluster/moment.ts';
import { truncate } from '../../../observe/pages/format.ts';
import { termAt } from '../../../observe/pages/shown-log.ts';
import type { TraceEvent } from '../../../observe/trace/format.ts';
import { tryParse } from '../../check/wire/wire-line.ts';
import { isManualClient } from '../../model/workload/load.ts';
import { isNegativeReply } from '../../model/workload/observation.ts';
import { defaultKey, type RequestRow } from '../pages/play/protocol.ts';

export type Invocation = Extract<TraceEvent, { kind: 'invoke' }>;
type Completion = Extract<TraceEvent, { kind: 'complete' }>;

interface Request {
  readonly invocation: Invocation;
  completion: Completion | null;
  entry: EntryId | null;
}

export class ManualRequests {
  /** The user's requests, keyed by operation ID, oldest first. */
  readonly #requests = new Map<number, Request>();
  /** The highest log index sent so far in each term. Used to avoid matching a retransmitted entry to a new request. */
  readonly #lastIndexes = new Map<number, number>();

  record(event: TraceEvent): void {
    if (event.kind === 'invoke' && isManualClient(event.client)) {
      this.#requests.set(event.operation, { invocation: event, completion: null, entry: null });
    } else if (event.kind === 'complete') {
      const request = this.#requests.get(event.operation);
      if (request !== undefined) request.completion = event;
    }
  }

  /** Looks for the user's requests among the log entries in a message between nodes. */
  recordEntriesIn(body: Fields): void {
    for (const { commands, ...entry } of entriesIn(body)) {
      if (!(entry.index > (this.#lastIndexes.get(entry.term) ?? 0))) continue;
      this.#lastIndexes.set(entry.term, entry.index);
      for (const command of commands) this.#recordEntry(entry, command);
    }
  }

  get narration(): ClusterEvent[] {
    return [...this.#requests.values()].map(({ invocation, completion, entry }) => {
      const logged = entry === null ? '' : ` (${entryText(entry)})`;
      return {
        atMs: invocation.timeMs,
        text: `You sent ${requestText(invocation)}${logged}: ${outcomeText(invocation, completion)}.`,
        lesson: invocation.f === 'read' ? 'reads' : 'commitment',
      };
    });
  }

  /**
   * The latest requests, newest first.
   *
   * @param violations the replies that are not linearizable. Each manual request has a client of its own.
   * @param explainFailure says why a request could not be served, or returns null
   */
  rows(
    count: number,
    states: ClusterHistory['states'],
    violations: readonly { readonly client: string; readonly reason: string }[],
    explainFailure: (request: Invocation) => string | null = () => null,
  ): RequestRow[] {
    return [...this.#requests.values()]
      .slice(-count)
      .reverse()
      .map(({ invocation, completion, entry }) => ({
        request: requestText(invocation),
        outcome: outcomeText(invocation, completion),
        isComplete: completion !== null,
        violation: violations.find(({ client }) => client === invocation.client)?.reason ?? null,
        entry,
        entryStatus: describeEntry(invocation, entry, states),
        notes: [
          isFailure(completion) ? explainFailure(invocation) : null,
          isSharedKey(invocation.key) ? 'The background clients may also write to this key.' : null,
        ].filter((note) => note !== null),
      }));
  }

  /**
   * Matches a new log entry to a user request. Entries do not identify their clients, so this prefers the oldest
   * pending request with the same command.
   */
  #recordEntry(entry: EntryId, command: Fields): void {
    const candidates = [...this.#requests.values()].filter(
      (it) => it.entry === null && isCommandOf(it.invocation, command),
    );
    const request =
      candidates.find(({ completion }) => completion === null) ??
      candidates.findLast(
        ({ invocation, completion }) => invocation.f !== 'read' && completion?.type !== 'fail',
      );
    if (request !== undefined) request.entry = entry;
  }
}

const isFailure = (completion: Completion | null): boolean =>
  completion !== null && completion.type !== 'ok' && !isNegativeReply(completion.error);

const isSharedKey = (key: unknown): boolean =>
  typeof key === 'number' && key >= 0 && key < defaultKey;

function describeEntry(
  { f }: Invocation,
  entry: EntryId | null,
  states: ClusterHistory['states'],
): string | null {
  if (entry !== null) return `${entryText(entry)}: ${statusOf(entry, states)}`;
  return f === 'read' ? null : 'no log entry seen';
}

interface Fields {
  readonly [name: string]: unknown;
}

const fieldsOf = (value: unknown): Fields =>
  typeof value === 'object' && value !== null ? (value as Fields) : {};
const itemsOf = (value: unknown): Fields[] => (Array.isArray(value) ? value.map(fieldsOf) : []);

/**
 * Yields the log entries in a message: either the course's `AppendEntries` or the lin-kv node's `appendRequest`.
 * Unwraps bundles, relayed messages and client session envelopes.
 */
export function* entriesIn(
  body: Fields,
): Generator<EntryId & { readonly commands: readonly Fields[] }> {
  const envelope = body['type'] === 'relay' ? fieldsOf(body['message']) : body;
  const parts = envelope['type'] === 'bundle' ? itemsOf(envelope['parts']) : [envelope];
  for (const { prevLogIndex, prevIndex, entries } of parts) {
    for (const [offset, { term, command }] of itemsOf(entries).entries()) {
      const index = Number(prevLogIndex ?? prevIndex) + 1 + offset;
      yield {
        index,
        term: Number(term),
        commands: operationsIn(typeof command === 'string' ? tryParse(command) : command),
      };
    }
  }
}

/** Finds the clients' requests in a command, which may wrap them in an envelope, a session or a batch. */
function operationsIn(command: unknown, depth = 3): Fields[] {
  const fields = fieldsOf(command);
  if ('key' in fields) return [fields];
  return depth === 0 ? [] : Object.values(fields).flatMap((part) => operationsIn(part, depth - 1));
}

function isCommandOf(request: Invocation, { type, kind, key, value, from, to }: Fields): boolean {
  if (request.f !== (type ?? kind) || request.key !== key) return false;
  return (
    request.f === 'read' ||
    JSON.stringify(request.value) === JSON.stringify(request.f === 'cas' ? [from, to] : value)
  );
}

/**
 * Describes a log entry as committed, not committed or lost. Of the nodes whose commit index has reached the entry's
 * index, the one with the highest term decides.
 */
function statusOf({ index, term }: EntryId, states: ClusterHistory['states']): string {
  const [state] = states
    .flatMap(
      (nodeStates) =>
        nodeStates.findLast(
          (it) => it.commitIndex >= index && termAt(it.log, index) !== undefined,
        ) ?? [],
    )
    .sort((a, b) => b.term - a.term);
  if (state === undefined) return 'not committed';
  const committedTerm = termAt(state.log, index);
  return committedTerm === term
    ? 'committed'
    : `lost; an entry of term ${committedTerm} is committed there`;
}

const show = (value: unknown): string => truncate(JSON.stringify(value ?? null), 80);
const entryText = ({ index, term }: EntryId): string => `index ${index}, term ${term}`;

function requestText({ f, key, value, node }: Invocation): string {
  const values = f === 'read' ? [] : [value].flat();
  return `${f}(${[key, ...values].map(show).join(', ')}) to ${node}`;
}

function outcomeText({ f }: Invocation, completion: Completion | null): string {
  if (completion === null) return 'waiting for a reply';
  const { type, value, error } = completion;
  if (type === 'ok') return f === 'read' ? `ok, the value is ${show(value)}` : 'ok';
  const reason =
    error === 'net-timeout' ? 'timed out' : truncate(`error ${[error].flat().join(', ')}`, 200);
  if (f === 'read' || isNegativeReply(error)) return reason;
  return `${reason}; ${type === 'info' ? 'the client cannot know whether it took effect' : 'it did not take effect'}`;
}
