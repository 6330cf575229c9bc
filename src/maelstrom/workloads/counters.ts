/** The common part of g-counter and pn-counter: a sum of integers. */

import {
  type AddDelta,
  type CounterMachine,
  type CounterResult,
  counterKit,
  type ReadCounter,
} from '../../machine/counter.ts';
import { errorCodes, malformed } from '../errors.ts';
import type { Reply } from '../node-options.ts';
import { errorReply } from '../outcome-reply.ts';
import { integerField } from '../request-fields.ts';
import type { Workload } from '../workload.ts';

export type CounterWorkload = Workload<
  AddDelta,
  ReadCounter,
  CounterResult,
  number,
  CounterMachine
>;

export function counter(name: string, allowsNegativeDelta: boolean): CounterWorkload {
  return {
    name,
    machine: counterKit,
    requests: {
      add: {
        toOperation(body) {
          const delta = integerField(body, 'delta');
          if (delta < 0 && !allowsNegativeDelta)
            throw malformed(`delta must not be negative: ${delta}`);
          return { kind: 'command', command: { kind: 'add', delta } };
        },
        toReply: (result) => toReply(result, 'add_ok'),
        codes: [errorCodes.preconditionFailed],
      },
      read: {
        toOperation: () => ({ kind: 'query', query: { kind: 'read' } }),
        toReply: (result) => toReply(result, 'read_ok'),
      },
    },
  };
}

function toReply(result: CounterResult, type: string): Reply {
  switch (result.kind) {
    case 'added':
      return { type };
    case 'value':
      return { type, value: result.value };
    case 'outOfRange':
      return errorReply(
        errorCodes.preconditionFailed,
        'the counter would overflow the safe integer range (2^53 - 1); nothing was added',
      );
  }
}

/** g-counter: a counter that only grows. */
export const gCounter: CounterWorkload = counter('g-counter', false);

/** pn-counter: a counter that grows and shrinks. */
export const pnCounter: CounterWorkload = counter('pn-counter', true);
