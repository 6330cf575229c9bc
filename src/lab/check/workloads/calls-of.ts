/** Pairs each invocation in a history with its completion. */

import type { Json } from '../../../machine/json.ts';
import { type Call, MalformedHistory } from '../checker/index.ts';
import type { CheckContext, ClientEvent } from './workload-definition.ts';

/** An operation with its request and its result. */
export interface TracedCall extends Call {
  readonly f: string;
  /** The operation's key, or null if the workload has no keys. */
  readonly key: Json;
  readonly input: Json;
  /** The result; null unless the outcome is `ok`. */
  readonly result: Json;
}

export interface SuccessfulCall extends TracedCall {
  readonly completed: NonNullable<Call['completed']>;
}

/**
 * Returns the operations in invocation order.
 *
 * @throws MalformedHistory when a process has two open operations, or completes one that it has not invoked
 */
export function callsOf(
  events: readonly ClientEvent[],
  lineOf: CheckContext['lineOf'],
): readonly TracedCall[] {
  const calls: TracedCall[] = [];
  /** The index of the open operation of each process. */
  const open = new Map<number, number>();
  events.forEach((event, rank) => {
    const { process, type, f, key, value } = event;
    const moment = { rank, line: lineOf(event), index: undefined, timeNs: event.time };
    const index = open.get(process);
    const openCall = index === undefined ? undefined : calls[index];
    if (type === 'invoke') {
      if (openCall !== undefined)
        throw unpairedEventError(moment.line, event, 'already has an open operation');
      const isFinal = event.final === true;
      const call = { process, f, key, isFinal, input: value, result: null, invoked: moment };
      open.set(process, calls.push({ outcome: 'open', completed: undefined, ...call }) - 1);
      return;
    }
    if (index === undefined || openCall?.f !== f) {
      throw unpairedEventError(moment.line, event, 'has not invoked it');
    }
    open.delete(process);
    calls[index] = {
      ...openCall,
      outcome: type,
      result: type === 'ok' ? value : null,
      completed: moment,
    };
  });
  return calls;
}

function unpairedEventError(
  line: number,
  { process, type, f }: ClientEvent,
  why: string,
): MalformedHistory {
  return new MalformedHistory(line, `${type} of a ${f} by process ${process}, which ${why}`);
}

/** Returns the successful operations of type `f`. */
export function successfulCalls(
  calls: readonly TracedCall[],
  f: string,
): readonly SuccessfulCall[] {
  return calls.filter(
    (call): call is SuccessfulCall =>
      call.f === f && call.outcome === 'ok' && call.completed !== undefined,
  );
}
