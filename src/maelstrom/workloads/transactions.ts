/**
 * The common part of txn-list-append and txn-rw-register: strictly serializable transactions.
 * Transactions that only read add nothing to the log.
 */

import type { Json } from '../../machine/json.ts';
import type {
  MicroOperation,
  Transaction,
  TransactionResult,
  TransactionsMachine,
  TransactionsSnapshot,
} from '../../machine/transactions.ts';
import { transactionsKit } from '../../machine/transactions-wire.ts';
import { errorCodes, malformed } from '../errors.ts';
import type { Body } from '../message.ts';
import type { Reply } from '../node-options.ts';
import { errorReply } from '../outcome-reply.ts';
import { arrayField } from '../request-fields.ts';
import type { Workload } from '../workload.ts';

export type TransactionWorkload = Workload<
  Transaction,
  Transaction,
  TransactionResult,
  TransactionsSnapshot,
  TransactionsMachine
>;

/** @param writeFunction the name of the write operation */
export function transactions(name: string, writeFunction: 'append' | 'w'): TransactionWorkload {
  return {
    name,
    machine: transactionsKit,
    requests: {
      txn: {
        toOperation(body) {
          const transaction = arrayField(body, 'txn').map((operation, position) =>
            parseOperation(operation, `txn[${position}]`, writeFunction),
          );
          return transaction.every(({ kind }) => kind === 'read')
            ? { kind: 'query', query: transaction }
            : { kind: 'command', command: transaction };
        },
        toReply,
        codes: [errorCodes.abort],
      },
    },
  };
}

function parseOperation(value: Json, name: string, writeFunction: 'append' | 'w'): MicroOperation {
  if (!Array.isArray(value) || value.length !== 3) {
    throw malformed(`${name} must be an array of the form [function, key, value]`);
  }
  const [f, key, operand]: readonly Json[] = value;
  if (key === undefined || operand === undefined)
    throw malformed(`${name} is missing its key or value`);
  if (f === 'r') {
    if (operand !== null) throw malformed(`${name} is a read, so its value must be null`);
    return { kind: 'read', key };
  }
  if (f !== writeFunction)
    throw malformed(`the function of ${name} must be "r" or "${writeFunction}"`);
  return { kind: writeFunction === 'w' ? 'write' : 'append', key, value: operand };
}

/** Builds the reply, which repeats the request's operations with the values of its reads filled in. */
function toReply(result: TransactionResult, body: Body): Reply {
  if (result.kind === 'aborted') return errorReply(errorCodes.abort, abortMessages[result.reason]);
  let read = 0;
  const txn = arrayField(body, 'txn').map((operation): Json => {
    const [f, key, value] = operation as readonly [string, Json, Json];
    return [f, key, f === 'r' ? (result.reads[read++] ?? null) : value];
  });
  return { type: 'txn_ok', txn };
}

const abortMessages: {
  readonly [R in Extract<TransactionResult, { readonly kind: 'aborted' }>['reason']]: string;
} = {
  notAList: 'cannot append to a value that is not a list; nothing was changed',
  tooLarge: 'the values read or written would exceed the reply size limit; nothing was changed',
};

/** txn-list-append: transactions of reads, and of appends to lists. */
export const txnListAppend: TransactionWorkload = transactions('txn-list-append', 'append');

/** txn-rw-register: transactions of reads and writes. */
export const txnRwRegister: TransactionWorkload = transactions('txn-rw-register', 'w');
