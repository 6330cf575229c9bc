/** The operations of clients, with their results. */

import type { ClientEvent } from '../../../../observe/trace/format.ts';
import { isNegativeReply } from '../../../model/workload/observation.ts';
import { encodeBounded } from './columns.ts';
import { type OperationColumns, type Outcome, outcomes } from './format.ts';
import type { RetainedItem, RetentionBuffer } from './retention-buffer.ts';
import type { ValueTable } from './values.ts';

type Invoke = Extract<ClientEvent, { readonly kind: 'invoke' }>;
type Complete = Extract<ClientEvent, { readonly kind: 'complete' }>;

export interface Operation extends RetainedItem {
  readonly invoke: Invoke;
  readonly invokedUs: number;
  readonly node: number;
  completedUs: number | null;
  complete: Complete | null;
}

export class Operations {
  readonly #buffer: RetentionBuffer<Operation>;
  readonly #open = new Map<number, Operation>();

  constructor(buffer: RetentionBuffer<Operation>) {
    this.#buffer = buffer;
  }

  invoke(atUs: number, node: number, invoke: Invoke): void {
    const { operation } = invoke;
    const forget = () => void this.#open.delete(operation);
    const opened = { invoke, invokedUs: atUs, node, completedUs: null, complete: null, forget };
    this.#open.set(operation, opened);
    this.#buffer.keep(atUs, opened);
  }

  complete(atUs: number, complete: Complete): void {
    const operation = this.#open.get(complete.operation);
    if (operation === undefined) return;
    operation.completedUs = atUs;
    operation.complete = complete;
    this.#open.delete(complete.operation);
    if (complete.type === 'info') this.#buffer.mark(operation.invokedUs, 1);
  }
}

function outcomeOf({ complete }: Operation): Outcome {
  if (complete === null) return 'open';
  return complete.type === 'fail' && isNegativeReply(complete.error) ? 'no' : complete.type;
}

export function encodeOperations(
  operations: readonly Operation[],
  endUs: number,
  values: ValueTable,
): OperationColumns {
  const sorted = [...operations].sort((a, b) => a.invokedUs - b.invokedUs);
  const column = (of: (operation: Operation) => number) => encodeBounded(sorted.map(of));
  return {
    count: sorted.length,
    id: column(({ invoke }) => invoke.operation),
    invokedUs: column(({ invokedUs }) => invokedUs),
    durationUs: column(({ invokedUs, completedUs }) => (completedUs ?? endUs) - invokedUs),
    node: column(({ node }) => node),
    outcome: column((operation) => outcomes.indexOf(outcomeOf(operation))),
    client: column(({ invoke }) => values.add(invoke.client)),
    f: column(({ invoke }) => values.add(invoke.final === true ? `${invoke.f} (final)` : invoke.f)),
    key: column(({ invoke }) => values.add(invoke.key)),
    value: column(({ invoke }) => values.add(invoke.value)),
    result: column(({ complete }) => values.add(complete?.value ?? null)),
    error: column(({ complete }) => values.add(complete?.error ?? null)),
  };
}
