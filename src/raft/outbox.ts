/** Collects effects and messages for the next drain. */

import type { DropReason, Effect, Refusal } from './contract.ts';
import type { Message } from './messages.ts';
import type { RaftState } from './state.ts';
import type { RequestId } from './types.ts';

/** Removes and returns the queued effects. */
export function takeEffects<Command>({ outbox }: RaftState<Command>): Effect<Command>[] {
  const { effects } = outbox;
  if (effects.length === 0) return smallArray();
  outbox.effects = smallArray();
  return effects;
}

/** Removes and returns the messages that must wait for the next write. */
export function takeGatedMessages<Command>({
  outbox,
}: RaftState<Command>): readonly Message<Command>[] {
  const { gated } = outbox;
  if (gated.length === 0) return [];
  outbox.gated = smallArray();
  return gated;
}

/** An empty array with a small initial capacity. In V8, the first push to `[]` allocates 17 slots. */
function smallArray<T>(): T[] {
  // biome-ignore lint/style/useArrayLiterals: `[]` would allocate more on the first push
  return new Array<T>();
}

/** Sends a message without waiting for a write. Messages that depend on a write use `sendWhenDurable`. */
export function send<Command>(state: RaftState<Command>, message: Message<Command>): void {
  state.outbox.effects.push({ kind: 'send', message });
}

/** Reports to the driver that its request was rejected. */
export function refuse(state: RaftState<unknown>, requestId: RequestId, refusal: Refusal): void {
  state.outbox.effects.push({ kind: 'refuse', requestId, refusal });
}

/** Reports to the driver that a received message was dropped. */
export function drop(
  state: RaftState<unknown>,
  message: Message<unknown>,
  reason: DropReason,
): void {
  state.outbox.effects.push({ kind: 'drop', from: message.from, message: message.kind, reason });
}
