/**
 * Finds the causes and effects of a message. A response is matched to its request by the fields that it echoes. For
 * other messages, the cause is assumed to be the last message that the sender received just before sending.
 */

import { firstAbove } from '../../../../model/collections.ts';
import type { Model } from './model.ts';

/** A received message is assumed to have caused any message that its receiver sends within this time. */
const reactionMs = 1;

/** The maximum number of messages to scan for a request, response or cause. */
const maxScanned = 50_000;
const maxChain = 24;

/** For each request type: its response type, and the fields that the response echoes. */
const responseTypes: {
  readonly [type: string]: { readonly type: string; readonly echo: readonly string[] };
} = {
  preVoteRequest: { type: 'preVoteResponse', echo: ['round'] },
  voteRequest: { type: 'voteResponse', echo: ['term'] },
  appendRequest: { type: 'appendResponse', echo: ['round'] },
  heartbeatRequest: { type: 'heartbeatResponse', echo: ['round'] },
  snapshotRequest: { type: 'snapshotResponse', echo: ['round', 'offset'] },
  readIndexRequest: { type: 'readIndexResponse', echo: ['sequence'] },
  forwardRequest: { type: 'forwardResponse', echo: ['id', 'attempt'] },
};

const requestTypes = new Map(
  Object.entries(responseTypes).map(([type, { type: response, echo }]) => [
    response,
    { type, echo },
  ]),
);

/** The first response to `message`; null if `message` was not delivered or not answered. */
export function responseOf(model: Model, message: number): number | null {
  const { messages } = model;
  const response = responseTypes[model.typeOf(message)];
  if (response === undefined || !model.wasReceived(message)) return null;
  const receivedMs = messages.endMs[message] ?? 0;
  const begin = firstAbove(messages.count, (at) => (messages.sentMs[at] ?? 0) >= receivedMs);
  const end = Math.min(messages.count, begin + maxScanned);
  for (let later = begin; later < end; later++) {
    const isReverse =
      messages.from[later] === messages.to[message] &&
      messages.to[later] === messages.from[message] &&
      model.typeOf(later) === response.type;
    if (isReverse && echoes(model, later, message, response.echo)) return later;
  }
  return null;
}

/** The request that a message answers; null when the diagram has none. */
export function requestOf(model: Model, message: number): number | null {
  const { messages } = model;
  const request = requestTypes.get(model.typeOf(message));
  if (request === undefined) return null;
  const sentMs = messages.sentMs[message] ?? 0;
  const end = Math.max(0, message - maxScanned);
  for (let earlier = message - 1; earlier >= end; earlier--) {
    const isReverse =
      messages.from[earlier] === messages.to[message] &&
      messages.to[earlier] === messages.from[message] &&
      (messages.endMs[earlier] ?? 0) <= sentMs &&
      model.typeOf(earlier) === request.type;
    const isCandidate = isReverse && model.wasReceived(earlier);
    if (isCandidate && echoes(model, message, earlier, request.echo)) return earlier;
  }
  return null;
}

function echoes(model: Model, response: number, request: number, echo: readonly string[]): boolean {
  return echo.every((field) => model.field(response, field) === model.field(request, field));
}

/**
 * The cause of a message: the request that it answers, or the message that its sender received just
 * before.
 */
export function causeOf(model: Model, message: number): number | null {
  const request = requestOf(model, message);
  if (request !== null) return request;
  const { messages } = model;
  const sender = messages.from[message];
  const sentMs = messages.sentMs[message] ?? 0;
  const isRelayed = messages.origin[message] !== sender;
  let cause: number | null = null;
  let latestMs = sentMs - reactionMs;
  const end = Math.max(0, message - maxScanned);
  for (let earlier = message - 1; earlier >= end; earlier--) {
    const endMs = messages.endMs[earlier] ?? 0;
    if (messages.to[earlier] !== sender || endMs > sentMs || endMs < latestMs) continue;
    if (!model.wasReceived(earlier)) continue;
    const isSame = isRelayed && messages.origin[earlier] === messages.origin[message];
    if (isSame && model.typeOf(earlier) === model.typeOf(message)) return earlier;
    if (cause === null || endMs > latestMs) cause = earlier;
    latestMs = endMs;
  }
  return cause;
}

/** The messages to highlight with `message`: its chain of causes, its response, and the others in its packet. */
export function chainOf(model: Model, message: number): ReadonlySet<number> {
  const chain = new Set([message]);
  let cause = causeOf(model, message);
  while (cause !== null && chain.size < maxChain && !chain.has(cause)) {
    chain.add(cause);
    cause = causeOf(model, cause);
  }
  const response = responseOf(model, message);
  if (response !== null) chain.add(response);
  const { packet } = model.messages;
  for (const step of [-1, 1]) {
    for (let near = message + step; packet[near] === packet[message]; near += step) chain.add(near);
  }
  return chain;
}

/**
 * The causal past and future of an event (Lamport's happened-before relation, 1978). On each node, events up to
 * `pastMs` happened before it, and events from `futureMs` on happened after it.
 */
export interface Cone {
  readonly pastMs: Float64Array;
  readonly futureMs: Float64Array;
}

export function coneOf(
  model: Model,
  past: { readonly node: number; readonly atMs: number },
  future: { readonly node: number; readonly atMs: number } | null,
): Cone {
  const { messages, nodes } = model;
  const pastMs = new Float64Array(nodes.length).fill(Number.NEGATIVE_INFINITY);
  const futureMs = new Float64Array(nodes.length).fill(Number.POSITIVE_INFINITY);
  pastMs[past.node] = past.atMs;
  const firstSentAt = (atMs: number) =>
    firstAbove(messages.count, (at) => (messages.sentMs[at] ?? 0) >= atMs);
  for (let at = firstSentAt(past.atMs) - 1; at >= 0; at--) {
    const from = messages.from[at] ?? 0;
    const known = pastMs[messages.to[at] ?? 0] ?? Number.NEGATIVE_INFINITY;
    const sentMs = messages.sentMs[at] ?? 0;
    const extendsCone = (messages.endMs[at] ?? 0) <= known && sentMs > (pastMs[from] ?? 0);
    if (extendsCone && model.wasReceived(at)) pastMs[from] = sentMs;
  }
  if (future === null) return { pastMs, futureMs };
  futureMs[future.node] = future.atMs;
  for (let at = firstSentAt(future.atMs); at < messages.count; at++) {
    const to = messages.to[at] ?? 0;
    const reachedMs = futureMs[messages.from[at] ?? 0] ?? Number.POSITIVE_INFINITY;
    const endMs = messages.endMs[at] ?? 0;
    const extendsCone = (messages.sentMs[at] ?? 0) >= reachedMs && endMs < (futureMs[to] ?? 0);
    if (extendsCone && model.wasReceived(at)) futureMs[to] = endMs;
  }
  return { pastMs, futureMs };
}
