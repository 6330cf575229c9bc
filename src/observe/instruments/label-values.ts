/**
 * Counters for label values that are known in advance. They start at 0, so that the first event is
 * visible as a change.
 */

import type { Counter } from '../metrics/counter.ts';
import type { Definition, LabelledDefinition } from '../metrics/definition.ts';
import type { Registry } from '../metrics/registry.ts';

/** Converts an identifier to a label value: appendRequest becomes append_request. */
export function snakeCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** One counter per identifier. The label values are the identifiers in snake_case. */
export type CounterOf<Value extends string> = { readonly [V in Value]: Counter };

/** Registers a counter with one label whose values are all known. */
export function counterOf<Value extends string>(
  registry: Registry,
  definition: Omit<Definition, 'labels'> & { readonly labels: readonly [string] },
  values: readonly Value[],
): CounterOf<Value> {
  const family = registry.counter(definition as LabelledDefinition<readonly [string]>);
  const counters = values.map((value) => [value, family.labels(snakeCase(value))] as const);
  return Object.fromEntries(counters) as CounterOf<Value>;
}
