/**
 * Checks that Kafka workload operations respect real-time order.
 *
 * One client's sends to a key must receive increasing offsets. As in Maelstrom, listing committed offsets counts as
 * reassigning the client to the listed keys, which resets this check for all other keys.
 *
 * Linearizable logs must also satisfy these rules:
 *
 * - sends of all clients to a key get increasing offsets;
 * - a poll returns at least one message for each key that has one, unless it may have hit the server's size limit;
 * - a listed committed offset was really committed, and is not below any that was committed or listed earlier.
 *   (Maelstrom's clients request committed offsets, but ignore them.)
 */

import type { KafkaFindings } from './anomaly.ts';
import { endOf, type KafkaOperation, type List, type Poll, type Send } from './operation.ts';

/** The highest known offset of a key, and the index of the operation that revealed that offset. */
interface KnownOffset {
  readonly offset: number;
  readonly operation: number;
}

class HighestOffsets {
  readonly #known = new Map<string, KnownOffset>();

  get(key: string): KnownOffset | undefined {
    return this.#known.get(key);
  }

  raise(key: string, offset: number, operation: number): void {
    if (offset > (this.#known.get(key)?.offset ?? -1)) this.#known.set(key, { offset, operation });
  }

  /** Removes the recorded offsets of all keys except `keys`. */
  retainOnly(keys: readonly string[]): void {
    for (const key of this.#known.keys()) if (!keys.includes(key)) this.#known.delete(key);
  }
}

export function checkRealTime(
  operations: readonly KafkaOperation[],
  { linearizable }: { readonly linearizable: boolean },
  findings: KafkaFindings,
): void {
  const committed = new HighestOffsets();
  const present = new HighestOffsets();
  const sentBy = new Map<number, HighestOffsets>();
  for (const { position, isEnd } of chronologicalEvents(operations)) {
    const operation = operations[position];
    if (operation === undefined) continue;
    if (isEnd) {
      recordCompletion(operation, position, { committed, present, sentBy });
      continue;
    }
    if (operation.outcome !== 'ok') continue;
    if (operation.f === 'send') {
      const previousSend = sentBy.get(operation.process)?.get(operation.key);
      checkSend('send-nonmonotonic', operation, position, previousSend, findings);
    }
    if (!linearizable) continue;
    if (operation.f === 'send') {
      checkSend('send-order-realtime', operation, position, present.get(operation.key), findings);
    }
    if (operation.f === 'poll') checkRecency(operation, position, present, findings);
    if (operation.f === 'list') checkList(operation, position, committed, findings);
  }
  if (linearizable) checkCommitted(operations, findings);
}

/** Returns all invocations and successful completions, in chronological order. */
function chronologicalEvents(
  operations: readonly KafkaOperation[],
): readonly { readonly position: number; readonly isEnd: boolean }[] {
  return operations
    .flatMap((operation, position) => {
      const begin = { rank: operation.invoked.rank, position, isEnd: false };
      const end = endOf(operation);
      return end === Number.POSITIVE_INFINITY
        ? [begin]
        : [begin, { rank: end, position, isEnd: true }];
    })
    .sort((a, b) => a.rank - b.rank);
}

function recordCompletion(
  operation: KafkaOperation,
  position: number,
  known: {
    readonly committed: HighestOffsets;
    readonly present: HighestOffsets;
    readonly sentBy: Map<number, HighestOffsets>;
  },
): void {
  const { committed, present, sentBy } = known;
  switch (operation.f) {
    case 'list':
      sentBy.get(operation.process)?.retainOnly(operation.keys);
      for (const [key, offset] of operation.offsets) committed.raise(key, offset, position);
      break;
    case 'commit':
      for (const [key, offset] of operation.offsets) committed.raise(key, offset, position);
      break;
    case 'send': {
      const { process, key, offset } = operation;
      if (offset === undefined) break;
      present.raise(key, offset, position);
      const clientOffsets = sentBy.getOrInsertComputed(process, () => new HighestOffsets());
      clientOffsets.raise(key, offset, position);
      break;
    }
    case 'poll':
      for (const [key, messages] of operation.messages) {
        for (const { offset } of messages) present.raise(key, offset, position);
      }
      break;
  }
}

function checkSend(
  name: 'send-nonmonotonic' | 'send-order-realtime',
  { key, message, offset }: Send,
  position: number,
  before: KnownOffset | undefined,
  findings: KafkaFindings,
): void {
  if (before === undefined || offset === undefined || offset > before.offset) return;
  findings.add({
    name,
    key,
    operations: [before.operation, position],
    problem:
      `A ended with offset ${before.offset} of key ${key}, and B, which began after that, wrote ` +
      `${message} at offset ${offset}`,
  });
}

function checkList(
  { keys, offsets }: List,
  position: number,
  committed: HighestOffsets,
  findings: KafkaFindings,
): void {
  for (const key of keys) {
    const before = committed.get(key);
    const listed = offsets.get(key);
    if (before === undefined || (listed !== undefined && listed >= before.offset)) continue;
    findings.add({
      name: 'committed-backwards',
      key,
      operations: [before.operation, position],
      problem:
        `offset ${before.offset} of key ${key} was committed when A ended, but B, which began after ` +
        `that, received ${listed ?? 'none'}`,
    });
  }
}

/** Servers limit the size of a poll response. A response of at least this size may omit keys. */
const pollSizeLimit = { messages: 100, characters: 64 * 1024 };

function mayBeTruncated({ messages }: Poll): boolean {
  const received = [...messages.values()].flat();
  const characters = received.reduce((sum, { message }) => sum + message.length, 0);
  return received.length >= pollSizeLimit.messages || characters >= pollSizeLimit.characters;
}

function checkRecency(
  poll: Poll,
  position: number,
  present: HighestOffsets,
  findings: KafkaFindings,
): void {
  const { asked, messages } = poll;
  for (const [key, from] of asked) {
    const known = present.get(key);
    if (known === undefined || known.offset < from || (messages.get(key) ?? []).length > 0)
      continue;
    if (mayBeTruncated(poll)) return;
    findings.add({
      name: 'stale-poll',
      key,
      operations: [known.operation, position],
      problem:
        `A showed that offset ${known.offset} of key ${key} exists, but B, which began after A ended and ` +
        `polled from ${from}, received nothing`,
    });
  }
}

/** Checks that each listed committed offset belongs to a commit that had been invoked. */
function checkCommitted(operations: readonly KafkaOperation[], findings: KafkaFindings): void {
  /** For each key and offset, the history position at which a client first tried to commit that offset. */
  const firstCommitRanks = new Map<string, Map<number, number>>();
  for (const operation of operations) {
    if (operation.f !== 'commit' || operation.outcome === 'fail') continue;
    for (const [key, offset] of operation.offsets) {
      const ranksByOffset = firstCommitRanks.getOrInsertComputed(
        key,
        () => new Map<number, number>(),
      );
      const { rank } = operation.invoked;
      ranksByOffset.set(offset, Math.min(rank, ranksByOffset.get(offset) ?? rank));
    }
  }
  for (const [position, operation] of operations.entries()) {
    if (operation.f !== 'list') continue;
    for (const [key, offset] of operation.offsets) {
      const begin = firstCommitRanks.get(key)?.get(offset);
      if (begin !== undefined && begin < endOf(operation)) continue;
      findings.add({
        name: 'committed-unknown',
        key,
        operations: [position],
        problem: `A listed offset ${offset} of key ${key} as committed, but no client had committed it`,
      });
    }
  }
}
