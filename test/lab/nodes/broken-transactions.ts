#!/usr/bin/env node

/**
 * A transaction node with a correct Raft and a seeded bug in its state machine or reads. The first argument names the
 * workload, and the second selects the bug; `nothing` selects none.
 */

import {
  type Transaction,
  type TransactionResult,
  TransactionsMachine,
  type TransactionsSnapshot,
} from '../../../src/machine/transactions.ts';
import { MaelstromNode } from '../../../src/maelstrom/node.ts';
import { serveWorkload } from '../../../src/maelstrom/serve-workload.ts';
import { txnListAppend, txnRwRegister } from '../../../src/maelstrom/workloads/transactions.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';
import { withLocalQueries } from './with-local-queries.ts';

const [name, mode = 'nothing'] = process.argv.slice(2);
const workload = name === 'txn-rw-register' ? txnRwRegister : txnListAppend;

/** The bug triggers once in this many operations. */
const period = 7;

class BrokenMachine extends TransactionsMachine {
  #commands = 0;
  #before: TransactionsSnapshot = [];

  override apply(transaction: Transaction): TransactionResult {
    this.#commands++;
    const isTriggered = this.#commands % period === 0;
    const earlier = this.#before;
    if (mode === 'stale') this.#before = this.snapshot();
    if (!isTriggered) return super.apply(transaction);
    switch (mode) {
      case 'half': {
        // Reply as if the whole transaction had been applied.
        const result = this.query(transaction);
        super.apply(transaction.slice(0, Math.floor(transaction.length / 2)));
        return result;
      }
      case 'stale':
        // Run on the state from before the previous transaction, which is lost.
        this.restore(earlier);
        return super.apply(transaction);
      case 'twice':
        super.apply(transaction);
        return super.apply(transaction);
      case 'aborts':
        super.apply(transaction);
        return { kind: 'aborted', reason: 'tooLarge' };
      default:
        return super.apply(transaction);
    }
  }
}

const node = new MaelstromNode();
const broken = { ...workload, machine: { ...workload.machine, create: () => new BrokenMachine() } };
serveWorkload(
  node,
  withLocalQueries(broken, () => mode === 'local-reads'),
  { createStore: () => new MemoryStore(), seed: 1 },
);
await node.run();
