import { countOf, objectOf } from './fields.ts';
import { jsonFormat } from './json-format.ts';
import type { StateMachine } from './machine.ts';
import type { MachineKit } from './machine-kit.ts';

/** Requests an id. This is a command, because it changes the state. */
export interface GenerateId {
  readonly kind: 'generate';
}

/** A generated ID. If the response that carries it is lost, the ID is skipped rather than issued again. */
export type GeneratedId = number;

/** Generates unique ids: 1, 2, 3, and so on. */
export class UniqueIdsMachine implements StateMachine<GenerateId, never, GeneratedId, number> {
  #last = 0;

  apply(_command: GenerateId): GeneratedId {
    // Even at a billion IDs per second, the safe integer range lasts a hundred days.
    return ++this.#last;
  }

  query(query: never): never {
    return query;
  }

  snapshot(): number {
    return this.#last;
  }

  restore(last: number): void {
    this.#last = last;
  }
}

/** The factory, parsers and snapshot format for replicating a `UniqueIdsMachine`. */
export const uniqueIdsKit: MachineKit<GenerateId, never, GeneratedId, number, UniqueIdsMachine> = {
  create: () => new UniqueIdsMachine(),
  parseCommand(value) {
    if (objectOf(value, 'a command')['kind'] !== 'generate') {
      throw new TypeError('invalid command: unknown kind');
    }
    return { kind: 'generate' };
  },
  parseResult: (value) => countOf(value, 'an id'),
  sizeOfResult: () => 8,
  snapshots: jsonFormat((value) => countOf(value, 'the last id')),
};
