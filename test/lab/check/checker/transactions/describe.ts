import {
  reasonsOfTransactions,
  type TransactionsResult,
} from '../../../../../src/lab/check/checker/transactions/index.ts';

/** Explains a verdict in one string, which is empty for a valid history. */
export const describeTransactions = (result: TransactionsResult): string =>
  reasonsOfTransactions(result).join('\n\n');
