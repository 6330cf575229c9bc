/** Converts a history to the checker's form directly, without a file. */

import type { Json } from '../../../machine/json.ts';
import type { ClientEvent, HistoryEvent } from '../../model/history/history.ts';
import { observationIn } from '../../model/workload/observation.ts';
import { type History as CheckerHistory, MalformedHistory, Pairing } from '../checker/index.ts';
import { textOf } from './value-text.ts';

type Value = string | null;

const functions = ['read', 'write', 'cas'] as const;

/**
 * Converts in-memory history events to the linearizability checker's input.
 *
 * @param lineOf returns an event's line number for reports; defaults to its position in `events`
 * @throws MalformedHistory when the events contradict each other, or there are no client events
 */
export function asCheckerHistory(
  events: readonly HistoryEvent[],
  lineOf?: (event: ClientEvent) => number,
): CheckerHistory {
  const pairing = new Pairing();
  events.forEach((event, position) => {
    if (event.process === 'nemesis') return;
    pairing.add({
      line: lineOf?.(event) ?? position + 1,
      index: undefined,
      timeNs: event.time,
      process: event.process,
      type: event.type,
      f: functionOf(event.f, position),
      key: textOf(event.key),
      value: { value: toValue(event.value), pair: toPair(event.value) },
      observation: observationIn(event.error),
    });
  });
  return pairing.finish();
}

function functionOf(f: string, position: number): (typeof functions)[number] {
  const known = functions.find((it) => it === f);
  if (known === undefined)
    throw new MalformedHistory(position + 1, `${f} is not a register operation`);
  return known;
}

function toValue(json: Json): Value {
  return json === null ? null : textOf(json);
}

function toPair(json: Json): readonly [Value, Value] | undefined {
  if (!Array.isArray(json) || json.length !== 2) return undefined;
  return [toValue(json[0]), toValue(json[1])];
}
