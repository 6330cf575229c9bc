/**
 * Typical nodes for Maelstrom's kafka workload. Maelstrom accepts them all, and so does the
 * test harness, unless stricter models are chosen.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kafka } from '../../../../src/lab/check/workloads/kafka.ts';
import { defaultWorkloadOptions } from '../../../../src/lab/check/workloads/workload-definition.ts';
import type { ClientEvent } from '../../../../src/lab/model/history/history.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import type { ClientOperation } from '../../../../src/lab/model/workload/client-operation.ts';
import type { Json } from '../../../../src/machine/json.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';

type Offsets = { readonly [key: string]: number };

interface NodeBehaviour {
  /** The offset returned for a key without commits. If undefined, the key is omitted. */
  readonly uncommitted?: number;
  /** Encodes empty lists as null, like Go. */
  readonly encodesEmptyAsNull?: true;
  /** Keeps the last committed offset instead of the highest. */
  readonly keepsLastCommit?: true;
  /** A poll from 0 starts after the committed offset. */
  readonly skipsCommitted?: true;
  /** Offsets begin at 1000, and have gaps. */
  readonly isSparse?: true;
  /** How many more requests the node handles before a sent message becomes visible to polls. */
  readonly lag?: number;
}

/** One node with all logs in memory. */
function nodeOf(behaviour: NodeBehaviour): (request: Body) => Body {
  const logs = new Map<string, [offset: number, message: Json][]>();
  const visibleFrom = new Map<Json, number>();
  let requests = 0;
  const committed = new Map<string, number>();
  const send = (key: string, message: Json): number => {
    const log = logs.get(key) ?? [];
    logs.set(key, log);
    const offset = behaviour.isSparse ? 1000 + 7 * log.length : log.length;
    const placed: [number, Json] = [offset, message];
    log.push(placed);
    visibleFrom.set(placed, requests + (behaviour.lag ?? 0));
    return offset;
  };
  const poll = (key: string, requestedOffset: number): Json => {
    const isNew = behaviour.skipsCommitted && requestedOffset === 0;
    const from = isNew ? (committed.get(key) ?? -1) + 1 : requestedOffset;
    const found = (logs.get(key) ?? [])
      .filter((it) => it[0] >= from && (visibleFrom.get(it) ?? 0) <= requests)
      .slice(0, 5);
    return behaviour.encodesEmptyAsNull && found.length === 0 ? null : found;
  };
  return (request) => {
    requests++;
    const offsets = Object.entries((request['offsets'] ?? {}) as Offsets);
    switch (request.type) {
      case 'send':
        return { type: 'send_ok', offset: send(String(request['key']), request['msg'] ?? null) };
      case 'poll':
        return {
          type: 'poll_ok',
          msgs: Object.fromEntries(offsets.map(([key, from]) => [key, poll(key, from)])),
        };
      case 'commit_offsets':
        for (const [key, offset] of offsets) {
          const minOffset = behaviour.keepsLastCommit ? 0 : (committed.get(key) ?? 0);
          committed.set(key, Math.max(offset, minOffset));
        }
        return { type: 'commit_offsets_ok' };
      default: {
        const listed = (request['keys'] as readonly string[]).flatMap((key) => {
          const offset = committed.get(key) ?? behaviour.uncommitted;
          return offset === undefined ? [] : [[key, offset] as const];
        });
        return { type: 'list_committed_offsets_ok', offsets: Object.fromEntries(listed) };
      }
    }
  };
}

/** Records the history of six clients that send requests sequentially, followed by the final polls. */
function historyOf(handle: (request: Body) => Body): ClientEvent[] {
  const options = { ...defaultWorkloadOptions, keyCount: 4 };
  const setup = { nodes: ['n0'], concurrency: 6, rng: new Rng(5), options };
  const load = kafka.create(setup);
  const events: ClientEvent[] = [];
  const runOperation = (client: number, operation: ClientOperation): void => {
    const { f, key, value } = operation;
    const event = { process: client, f, key, ...(operation.final ? { final: true as const } : {}) };
    events.push({ ...event, time: events.length, type: 'invoke', value });
    const reply = { ...handle(kafka.protocol.toRequest(operation)), in_reply_to: 1 };
    const completion = kafka.protocol.toCompletion(operation, reply);
    assert.equal(completion.type, 'ok');
    events.push({ ...event, time: events.length, type: 'ok', value: completion.value ?? null });
    load.completed?.(client, operation, completion);
  };
  for (let count = 0; count < 1200; count++) runOperation(count % 6, load.next(count % 6));
  // The recovery period before the final operations.
  for (let count = 0; count < 20; count++) handle({ type: 'poll', offsets: {} });
  for (const finalOperation of kafka.final?.(setup, load)(0) ?? [])
    runOperation(0, { ...finalOperation, final: true });
  return events;
}

function check(events: readonly ClientEvent[], ...consistencyModels: readonly string[]) {
  const lineOf = ({ time }: ClientEvent): number => time + 1;
  const context = { nodes: ['n0'], concurrency: 6, consistencyModels, lineOf };
  return kafka.check(events, context);
}

const behaviours: readonly (readonly [
  what: string,
  behaviour: NodeBehaviour,
  strictAnomalies: readonly string[],
])[] = [
  ['follows the specification exactly', {}, []],
  ['returns 0 for a key without commits', { uncommitted: 0 }, ['committed-unknown']],
  ['returns -1 for a key without commits', { uncommitted: -1 }, []],
  ['returns null for an empty list', { encodesEmptyAsNull: true }, []],
  [
    'keeps the last commit instead of the highest',
    { keepsLastCommit: true },
    ['committed-backwards'],
  ],
  ['assigns offsets with gaps', { isSparse: true }, []],
  ['makes messages visible late', { lag: 10 }, ['stale-poll']],
  [
    'skips ahead to the committed offset when polled from offset 0',
    { skipsCommitted: true },
    ['poll-skip-external', 'stale-poll'],
  ],
];

for (const [what, behaviour, strictAnomalies] of behaviours) {
  test(`like Maelstrom, the kafka workload accepts a node that ${what}`, () => {
    const events = historyOf(nodeOf(behaviour));
    const lax = check(events);
    assert.equal(lax.verdict, 'valid', lax.reasons.join('\n'));
    const strict = check(events, 'linearizable');
    assert.deepEqual(Object.keys(strict.figures['anomalies'] as object).sort(), strictAnomalies);
  });
}
