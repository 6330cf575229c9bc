/**
 * Dispatches each event only to the instruments that handle its kind. Most instruments count rare events, and calling
 * all of them for every message would slow a busy node.
 */

import type { Effect, Input, RaftView } from '../../raft/index.ts';
import { joinObservers, type Observer, type PeerMessage } from '../../replica/index.ts';

type Message = PeerMessage<unknown, unknown>;

interface Event {
  readonly kind: string;
}

/** Optional callbacks, keyed by the `kind` of the event that each one handles. */
type ByKind<Of extends Event, Core> = {
  readonly [Kind in Of['kind']]?: (event: Extract<Of, { kind: Kind }>, core: Core) => void;
};

/** An observer that can subscribe to messages, inputs and effects by kind. */
export interface Instrument extends Omit<Observer, 'onSent' | 'onReceived' | 'onDrain'> {
  readonly sent?: ByKind<Message, null>;
  readonly received?: ByKind<Message, null>;
  readonly inputs?: ByKind<Input<unknown>, RaftView>;
  readonly effects?: ByKind<Effect<unknown>, RaftView>;
}

/** Builds an object with one callback per event kind, each created by `hookOf`. */
export function forKinds<Kind extends string, Hook>(
  kinds: readonly Kind[],
  hookOf: (kind: Kind) => Hook,
): { [K in Kind]: Hook } {
  return Object.fromEntries(kinds.map((kind) => [kind, hookOf(kind)])) as { [K in Kind]: Hook };
}

export function observerOf(instruments: readonly Instrument[]): Observer {
  const sent = tableOf(instruments.map(({ sent }) => sent));
  const received = tableOf(instruments.map(({ received }) => received));
  const inputs = tableOf(instruments.map(({ inputs }) => inputs));
  const effects = tableOf(instruments.map(({ effects }) => effects));
  return joinObservers(...instruments, {
    onSent: (message) => dispatch(sent, message, null),
    onReceived: (message) => dispatch(received, message, null),
    onStep: (input, core) => dispatch(inputs, input, core),
    onDrain(drained, core) {
      for (const effect of drained) dispatch(effects, effect, core);
    },
  });
}

type Hook = (event: Event, core: RaftView | null) => void;

function tableOf(hookSets: readonly (object | undefined)[]): ReadonlyMap<string, readonly Hook[]> {
  const table = new Map<string, readonly Hook[]>();
  for (const [kind, hook] of hookSets.flatMap((hooks) => Object.entries(hooks ?? {}))) {
    table.set(kind, [...(table.get(kind) ?? []), hook]);
  }
  return table;
}

function dispatch(table: ReturnType<typeof tableOf>, event: Event, core: RaftView | null): void {
  const hooks = table.get(event.kind);
  if (hooks !== undefined) for (const hook of hooks) hook(event, core);
}
