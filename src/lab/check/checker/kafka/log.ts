/** Reconstructs one key's log from everything that the clients observed. */

import { firstAbove } from '../../../model/collections.ts';
import { MalformedHistory } from '../history.ts';
import { endOf, type KafkaOperation, type Placed, type Send } from './operation.ts';

/** A message at an offset, and the first operation that observed it there. */
interface Sighting {
  readonly message: string;
  readonly operation: number;
}

export class KeyLog {
  readonly key: string;
  /** Maps each message to the index of the operation that sent it. */
  readonly senders: Map<string, number> = new Map();
  /** The messages that were seen at each offset, by acknowledgements and polls. */
  readonly #byOffset = new Map<number, Sighting[]>();
  /** For each message, its observed offsets and the first operation that observed each. */
  readonly #offsetsByMessage = new Map<string, Map<number, number>>();
  readonly #polled = new Set<string>();
  /** The highest polled offset, and the operation that polled it. */
  highestPoll: { readonly offset: number; readonly operation: number } | undefined;
  #sorted: readonly number[] | undefined;

  constructor(key: string) {
    this.key = key;
  }

  record({ offset, message }: Placed, operation: number, isPoll: boolean): void {
    const sightings = this.#byOffset.getOrInsert(offset, []);
    if (sightings.every((it) => it.message !== message)) sightings.push({ message, operation });
    const offsets = this.#offsetsByMessage.getOrInsertComputed(
      message,
      () => new Map<number, number>(),
    );
    if (!offsets.has(offset)) offsets.set(offset, operation);
    this.#sorted = undefined;
    if (!isPoll) return;
    this.#polled.add(message);
    if (offset > (this.highestPoll?.offset ?? -1)) this.highestPoll = { offset, operation };
  }

  isPolled(message: string): boolean {
    return this.#polled.has(message);
  }

  /** Offsets with more than one message. */
  get conflicts(): readonly { readonly offset: number; readonly seen: readonly Sighting[] }[] {
    return Array.from(this.#byOffset, ([offset, seen]) => ({ offset, seen })).filter(
      ({ seen }) => seen.length > 1,
    );
  }

  /** The messages seen at more than one offset. `offsets` maps each offset to the operation that first saw it. */
  get duplicates(): readonly {
    readonly message: string;
    readonly offsets: ReadonlyMap<number, number>;
  }[] {
    return Array.from(this.#offsetsByMessage, ([message, offsets]) => ({
      message,
      offsets,
    })).filter(({ offsets }) => offsets.size > 1);
  }

  /** Returns the first message observed at `offset`, and the operation that observed it. */
  sightingAt(offset: number): Sighting | undefined {
    return this.#byOffset.get(offset)?.[0];
  }

  /** Returns the lowest offset at or above `from` with a known message, or undefined. */
  nextKnown(from: number): number | undefined {
    const sorted = this.#knownOffsets;
    return sorted[firstAbove(sorted.length, (at) => (sorted[at] ?? 0) >= from)];
  }

  /** The number of offsets without a known message, up to the highest known offset. */
  get gaps(): number {
    const highest = this.#knownOffsets.at(-1);
    return highest === undefined ? 0 : highest + 1 - this.#knownOffsets.length;
  }

  get #knownOffsets(): readonly number[] {
    this.#sorted ??= [...this.#byOffset.keys()].sort((a, b) => a - b);
    return this.#sorted;
  }
}

/**
 * Reconstructs each key's log from the sends and polls in a history.
 *
 * @throws MalformedHistory when a message is sent to a key twice, which would make polls ambiguous
 */
export function logsOf(operations: readonly KafkaOperation[]): ReadonlyMap<string, KeyLog> {
  const logs = new Map<string, KeyLog>();
  const logOf = (key: string): KeyLog => logs.getOrInsertComputed(key, () => new KeyLog(key));
  for (const [position, operation] of operations.entries()) {
    if (operation.f === 'send') recordSend(logOf(operation.key), operation, position);
    if (operation.f !== 'poll') continue;
    for (const [key, messages] of operation.messages) {
      for (const it of messages) logOf(key).record(it, position, true);
    }
  }
  return logs;
}

function recordSend(log: KeyLog, send: Send, position: number): void {
  const { key, message, offset, invoked } = send;
  if (log.senders.has(message)) {
    throw new MalformedHistory(
      invoked.line,
      `${message} is sent to key ${key} a second time; messages must be unique per key`,
    );
  }
  log.senders.set(message, position);
  if (offset !== undefined && endOf(send) !== Number.POSITIVE_INFINITY) {
    log.record({ offset, message }, position, false);
  }
}
