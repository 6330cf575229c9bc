/** Operations of a state machine's clients, numbered so that they can be found in the log. */

import type { Operation, Outcome } from '../../../replica/index.ts';
import type { CompletionBase } from './workload.ts';

/** A state machine command, tagged with the number of the client operation that submitted it. */
export interface NumberedCommand<Command> {
  readonly operation: number;
  readonly command: Command;
}

/** An operation with its number, which is unique in the run. */
export interface NumberedOperation<Command, Query> {
  readonly number: number;
  readonly operation: Operation<Command, Query>;
}

export interface OperationCompletion<Result> extends CompletionBase {
  /** Null when there was no reply. */
  readonly outcome: Outcome<Result> | null;
}
