/**
 * Converts clients' operations to trace events. Each operation gets an ID, and names its client and that client's node.
 */

import type { Happening } from '../../../observe/trace/format.ts';
import type { Recorder } from './load.ts';
import type { NumberedOperation, OperationCompletion } from './numbered-operation.ts';
import type { CompletionBase } from './workload.ts';

/** An operation as recorded in a trace. */
export interface TracedOperation {
  readonly f: string;
  readonly key: unknown;
  readonly value: unknown;
  readonly final?: true;
}

export interface ClientTraceOptions {
  readonly nodes: readonly string[];
  readonly concurrency: number;
  readonly emit: (event: Happening) => void;
}

export class ClientTrace<Operation, Completion extends CompletionBase>
  implements Recorder<Operation, Completion>
{
  readonly #options: ClientTraceOptions;
  /** The ID of each client process's pending operation. */
  readonly #open = new Map<number, number>();
  #count = 0;

  constructor(options: ClientTraceOptions) {
    this.#options = options;
  }

  invoke(_timeMs: number, process: number, request: Operation, client: string): void {
    const { nodes, concurrency, emit } = this.#options;
    const operation = this.#count++;
    this.#open.set(process, operation);
    const node = nodes[(process % concurrency) % nodes.length] ?? '';
    emit({ kind: 'invoke', operation, client, node, ...describeOperation(request) });
  }

  complete(_timeMs: number, process: number, request: Operation, completion: Completion): void {
    const operation = this.#open.get(process);
    if (operation === undefined) return;
    this.#open.delete(process);
    const { type } = completion;
    const value = outcomeOf(request, completion);
    const error = type === 'ok' ? null : errorOf(completion);
    this.#options.emit({ kind: 'complete', operation, type, value, error });
  }
}

/** Converts an operation of a harness workload, or of a user's state machine, to its trace form. */
function describeOperation(request: unknown): TracedOperation {
  const typed = request as TracedOperation | NumberedOperation<unknown, unknown>;
  if ('f' in typed) {
    const { f, key, value, final } = typed;
    return final === undefined ? { f, key, value } : { f, key, value, final };
  }
  const { operation } = typed;
  const isQuery = operation.kind === 'query';
  return { f: operation.kind, key: null, value: isQuery ? operation.query : operation.command };
}

/** Returns an operation's result or, if there is no result, the value that the request carried. */
export function outcomeOf(request: unknown, completion: object): unknown {
  if ('value' in completion) return completion.value;
  if ('outcome' in completion) {
    const { outcome } = completion as OperationCompletion<unknown>;
    if (outcome?.kind === 'done') return outcome.result;
  }
  return describeOperation(request).value;
}

function errorOf(completion: object): unknown {
  if ('error' in completion) return completion.error;
  return 'outcome' in completion ? completion.outcome : null;
}
