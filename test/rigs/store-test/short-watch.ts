/**
 * Runs several short watches on one stream, starting from a recent revision. They end at the first progress
 * notification, and must have received all events up to its revision.
 */

import type { Clock } from '../../../src/replica/index.ts';
import {
  eventTypes,
  type WatchCreateRequest,
  watchRequest,
  watchResponse,
} from '../../../src/store/api/watch.ts';
import type { Channel } from '../../../src/store/client/channel.ts';
import type { WatchRecord } from './checker/checker.ts';
import type { StoreEvent } from './checker/timeline.ts';

/** The interval between progress requests, in milliseconds. */
const progressIntervalMs = 50;

export interface ShortWatches {
  /** If there are several requests, the first has an explicit watch ID and is cancelled immediately. */
  readonly requests: readonly WatchCreateRequest[];
  /** Resolves when it is time to send progress requests. */
  readonly wait: () => Promise<void>;
  /** The timeout for the whole stream. */
  readonly timeoutMs: number;
  /** The highest revision for which a compaction was requested. */
  readonly compactRevision: () => number;
}

/** Resolves to each watch's events, or to null if the stream fails and nothing can be checked. */
export async function runShortWatches(
  channel: Channel,
  clock: Clock,
  { requests, wait, timeoutMs, compactRevision }: ShortWatches,
): Promise<readonly WatchRecord[] | null> {
  const client = await channel.connected().catch(() => null);
  if (client === null) return null;
  const seen = requests.map((): StoreEvent[] => []);
  const cancelled = requests.length > 1 ? (requests[0]?.watchId ?? null) : null;
  /** Maps each watch ID to its index in `requests`. */
  const indexes = new Map<number | bigint, number>();
  const afterCancel: StoreEvent[] = [];
  let isOver = false;
  let end = (_until: number | null): void => {};
  const ended = new Promise<number | null>((resolve) => {
    end = (until) => {
      isOver = true;
      resolve(until);
    };
  });
  const onMessage = (bytes: Buffer): void => {
    if (isOver) return;
    const { created, canceled, watchId, header, events } = watchResponse.decode(bytes);
    if (created) indexes.set(watchId, indexes.size);
    const index = indexes.get(watchId) ?? -1;
    const request = requests[index];
    for (const { type, kv, prevKv } of events) {
      const { key = '', value = '', modRevision: revision = 0 } = kv ?? {};
      const isKnown = prevKv !== undefined || revision > compactRevision();
      seen[index]?.push({
        key,
        value: type === eventTypes.delete ? null : value,
        revision,
        ...(type === eventTypes.put && kv && { pair: kv }),
        ...(request?.prevKv && isKnown && { before: prevKv?.value ?? null }),
      });
    }
    if (canceled && watchId === cancelled) seen[index] = afterCancel;
    else if (canceled) end(null);
    else if (!created && watchId === -1) end(header?.revision ?? 0);
  };
  const receiver = { onMessage, onEnd: () => end(null) };
  const stream = client.stream('/etcdserverpb.Watch/Watch', { timeoutMs }, receiver);
  for (const createRequest of requests) stream.send(watchRequest.encode({ createRequest }));
  if (cancelled !== null) {
    stream.send(watchRequest.encode({ cancelRequest: { watchId: cancelled } }));
  }
  await wait();
  const requestProgress = (): void => {
    if (!isOver) stream.send(watchRequest.encode({ progressRequest: {} }));
  };
  requestProgress();
  const stopProgressRequests = clock.every(progressIntervalMs, requestProgress);
  const until = await ended;
  stopProgressRequests();
  stream.cancel();
  // The stream failed, possibly because the member is down. Retire the connection, so that the next request tries
  // another member.
  if (until === null) client.retire();
  if (until === null) return null;
  return requests.map((request, at): WatchRecord => {
    const from = request.startRevision;
    return at === 0 && cancelled !== null
      ? { name: '(cancelled)', from, until: 0, seen: afterCancel }
      : { name: '(short-lived)', from, until, seen: seen[at] ?? [], request };
  });
}
