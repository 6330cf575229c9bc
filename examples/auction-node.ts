/**
 * A Maelstrom node for a custom workload, an auction. The library starts the replica, transports its messages, and
 * enforces request deadlines. This file defines only the state machine, and how requests map to operations and results
 * to replies.
 */

import { jsonFormat, type StateMachine } from 'raftwright';
import {
  errorReply,
  integerField,
  MaelstromNode,
  serveWorkload,
  textField,
  type Workload,
} from 'raftwright/maelstrom';

interface Bid {
  readonly bidder: string;
  readonly amount: number;
}

/** Tracks the highest bid. The earlier bid wins a tie. */
class Auction implements StateMachine<Bid, null, Bid, Bid> {
  #highest: Bid = { bidder: '', amount: 0 };

  apply(bid: Bid): Bid {
    if (bid.amount > this.#highest.amount) this.#highest = bid;
    return this.#highest;
  }

  query(): Bid {
    return this.#highest;
  }

  snapshot(): Bid {
    return this.#highest;
  }

  restore(bid: Bid): void {
    this.#highest = bid;
  }
}

/** Validates a bid that was received from a peer or read from disk. */
function parseBid(value: unknown): Bid {
  const { bidder, amount } = (value ?? {}) as Partial<Bid>;
  if (typeof bidder === 'string' && typeof amount === 'number') return { bidder, amount };
  throw new TypeError('invalid bid');
}

const auction: Workload<Bid, null, Bid, Bid, Auction> = {
  name: 'auction',
  machine: {
    create: () => new Auction(),
    parseCommand: parseBid,
    parseResult: parseBid,
    sizeOfResult: ({ bidder }) => bidder.length + 8,
    snapshots: jsonFormat(parseBid),
  },
  requests: {
    bid: {
      toOperation: (body) => {
        const bid = { bidder: textField(body, 'bidder'), amount: integerField(body, 'amount') };
        return { kind: 'command', command: bid };
      },
      toReply: ({ bidder, amount }, body) =>
        bidder === body['bidder'] && amount === body['amount']
          ? { type: 'bid_ok' }
          : errorReply(22, `${bidder} has bid ${amount}`),
      codes: [22],
    },
    highest: {
      toOperation: () => ({ kind: 'query', query: null }),
      toReply: ({ bidder, amount }) => ({ type: 'highest_ok', bidder, amount }),
    },
  },
};

const node = new MaelstromNode();
serveWorkload(node, auction, { args: process.argv.slice(2) });
await node.run();
