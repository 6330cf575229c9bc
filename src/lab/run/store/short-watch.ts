/**
 * Watches that begin a little in the past, together on one stream. They end as soon as the store says that
 * they have seen all until some revision, and then they must have.
 */

import type { Clock } from '../../../replica/index.ts';
import {
  eventTypes,
  type WatchCreateRequest,
  watchRequest,
  watchResponse,
} from '../../../store/api/watch.ts';
import type { Channel } from '../../../store/client/channel.ts';
import type { Watched } from '../../check/store/judge.ts';
import type { StoreEvent } from '../../check/store/timeline.ts';

/** How often to ask how far the watches are, in milliseconds. */
const askMs = 50;

export interface ShortWatches {
  /** The first of several has a number, and is cancelled at once. */
  readonly requests: readonly WatchCreateRequest[];
  /** Resolves when it is time to ask how far they are. */
  readonly wait: () => Promise<void>;
  /** How long the stream may take. */
  readonly timeoutMs: number;
  /** The last revision that was to be compacted. */
  readonly compactRevision: () => number;
}

/** Resolves to null if the stream fails. Then nothing is known. */
export async function watchShortly(
  channel: Channel,
  clock: Clock,
  { requests, wait, timeoutMs, compactRevision }: ShortWatches,
): Promise<readonly Watched[] | null> {
  const client = await channel.connected().catch(() => null);
  if (client === null) return null;
  const seen = requests.map((): StoreEvent[] => []);
  const cancelled = requests.length > 1 ? (requests[0]?.watchId ?? null) : null;
  /** The place of each watch among the requests, by its number. */
  const places = new Map<number | bigint, number>();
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
    if (created) places.set(watchId, places.size);
    const place = places.get(watchId) ?? -1;
    const request = requests[place];
    for (const { type, kv, prevKv } of events) {
      const { key = '', value = '', modRevision: revision = 0 } = kv ?? {};
      const isKnown = prevKv !== undefined || revision > compactRevision();
      seen[place]?.push({
        key,
        value: type === eventTypes.delete ? null : value,
        revision,
        ...(type === eventTypes.put && kv && { pair: kv }),
        ...(request?.prevKv && isKnown && { before: prevKv?.value ?? null }),
      });
    }
    if (canceled && watchId === cancelled) seen[place] = afterCancel;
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
  const ask = (): void => {
    if (!isOver) stream.send(watchRequest.encode({ progressRequest: {} }));
  };
  ask();
  const stopAsking = clock.every(askMs, ask);
  const until = await ended;
  stopAsking();
  stream.cancel();
  // The client's member may be down, so the next client connects to another.
  if (until === null) client.retire();
  if (until === null) return null;
  return requests.map((request, at): Watched => {
    const from = request.startRevision;
    return at === 0 && cancelled !== null
      ? { name: 'that was cancelled', from, until: 0, seen: afterCancel }
      : { name: 'that ended soon', from, until, seen: seen[at] ?? [], request };
  });
}
