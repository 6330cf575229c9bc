import type { Json } from './json.ts';
import { immutableLinesFormat } from './lines-format.ts';
import type { StateMachine } from './machine.ts';
import type { MachineKit } from './machine-kit.ts';

/** A stateless machine. It answers each query with the query itself. */
export class EchoMachine implements StateMachine<never, Json, Json, null> {
  apply(command: never): Json {
    return command;
  }

  query(query: Json): Json {
    return query;
  }

  snapshot(): null {
    return null;
  }

  restore(): void {}
}

/** The factory, parsers and snapshot format for running an `EchoMachine` on a replica. */
export const echoKit: MachineKit<never, Json, Json, null, EchoMachine> = {
  create: () => new EchoMachine(),
  parseCommand: throwUnsupported,
  parseResult: throwUnsupported,
  sizeOfResult: () => 0,
  snapshots: immutableLinesFormat(
    () => [],
    (items) => {
      if (items.length > 0) throw new TypeError('a snapshot of the echo machine must be empty');
      return null;
    },
  ),
};

function throwUnsupported(): never {
  throw new TypeError('the echo machine has no commands or command results');
}
