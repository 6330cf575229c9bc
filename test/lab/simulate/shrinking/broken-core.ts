/** Runs a function while a bug is injected into the Raft core. */

import { type Effect, Raft } from '../../../../src/raft/index.ts';

/** Makes the core send messages before the write that they depend on, so votes and acknowledgements are not durable. */
export async function withSendBeforePersist<T>(run: () => T | Promise<T>): Promise<T> {
  const { drain } = Raft.prototype;
  Raft.prototype.drain = function (this: Raft<unknown>) {
    return drain.call(this).flatMap(sendEarly);
  };
  try {
    return await run();
  } finally {
    Raft.prototype.drain = drain;
  }
}

function sendEarly(effect: Effect<unknown>): readonly Effect<unknown>[] {
  if (effect.kind !== 'persist') return [effect];
  const sends = effect.messages.map((message) => ({ kind: 'send', message }) as const);
  return [...sends, { ...effect, messages: [] }];
}
