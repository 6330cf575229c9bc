import { objectOf, required } from './fields.ts';
import { canonicalJson, type Json } from './json.ts';
import { immutableLinesFormat } from './lines-format.ts';
import type { StateMachine } from './machine.ts';
import type { MachineKit } from './machine-kit.ts';

/** Adds an element, unless the set already has it. */
export interface AddElement {
  readonly kind: 'add';
  readonly element: Json;
}

/** Reads all elements. */
export interface ReadSet {
  readonly kind: 'read';
}

/** The result of a set operation. `add` does not return the elements, because cached command results must be small. */
export type SetResult =
  { readonly kind: 'added' } | { readonly kind: 'elements'; readonly elements: readonly Json[] };

/** A set that only grows. Its elements are any JSON, in the order in which they were added. */
export class SetMachine implements StateMachine<AddElement, ReadSet, SetResult, readonly Json[]> {
  /** The elements, indexed by their canonical JSON, so that 1 and 1.0 are the same element but 1 and "1" are not. */
  readonly #elements = new Map<string, Json>();

  apply({ element }: AddElement): SetResult {
    const name = canonicalJson(element);
    if (!this.#elements.has(name)) this.#elements.set(name, element);
    return { kind: 'added' };
  }

  query(_query: ReadSet): SetResult {
    return { kind: 'elements', elements: [...this.#elements.values()] };
  }

  snapshot(): readonly Json[] {
    return [...this.#elements.values()];
  }

  restore(elements: readonly Json[]): void {
    this.#elements.clear();
    for (const element of elements) this.#elements.set(canonicalJson(element), element);
  }
}

/** The factory, parsers and snapshot format for replicating a `SetMachine`. */
export const setKit: MachineKit<AddElement, ReadSet, SetResult, readonly Json[], SetMachine> = {
  create: () => new SetMachine(),
  parseCommand(value) {
    const fields = objectOf(value, 'a command');
    if (fields['kind'] !== 'add') throw new TypeError('invalid command: unknown kind');
    return { kind: 'add', element: required(fields, 'element') };
  },
  parseResult(value) {
    const { kind } = objectOf(value, 'a result');
    if (kind !== 'added') throw new TypeError('the result of a set command must be "added"');
    return { kind };
  },
  sizeOfResult: () => 0,
  snapshots: immutableLinesFormat(
    (elements) => elements,
    (elements) => elements,
  ),
};
