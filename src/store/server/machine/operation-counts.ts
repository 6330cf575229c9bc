/** Counts the operations since this member started, for metrics. */

import type { TxnResult } from '../../mvcc/requests.ts';

export class OperationCounts {
  puts = 0;
  deletions = 0;
  ranges = 0;
  transactions = 0;

  recordTransaction(result: TxnResult): void {
    this.transactions++;
    this.#recordAll(result);
  }

  #recordAll({ responses }: TxnResult): void {
    for (const response of responses) {
      if (response.kind === 'put') this.puts++;
      else if (response.kind === 'delete') this.deletions++;
      else if (response.kind === 'range') this.ranges++;
      else this.#recordAll(response.result);
    }
  }
}
