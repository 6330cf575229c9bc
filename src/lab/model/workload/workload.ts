/** The interfaces for choosing operations, and for sending them and reading their replies. */

import type { AnyBody } from '../network/maelstrom-network.ts';

/** Chooses operations. */
export interface Workload<Operation, Completion extends CompletionBase = CompletionBase> {
  /** The next operation of one of the clients, numbered from 0. */
  next(client: number): Operation;
  /** Called when a client gets a new process number, as in Jepsen, after an operation with an unknown outcome. */
  replaceProcess(client: number): void;
  /** Called when an operation completes, for workloads whose next operation depends on earlier results. */
  completed?(client: number, operation: Operation, completion: Completion): void;
}

/**
 * How an operation ended: `ok`, it took effect; `fail`, it did not and never will; `info`, its
 * client does not know.
 */
export interface CompletionBase {
  readonly type: 'ok' | 'fail' | 'info';
  readonly error?: unknown;
}

/** Converts operations to requests, and replies to completions. */
export interface Protocol<Operation, Completion extends CompletionBase, B extends AnyBody> {
  toRequest(operation: Operation): B;
  /** @throws MalformedReply when the protocol does not allow this reply to this request */
  toCompletion(operation: Operation, reply: B): Completion;
  /** The completion of an operation that had no readable reply. */
  unanswered(operation: Operation, why: string): Completion;
}

/** A reply that violates the protocol. */
export class MalformedReply extends Error {
  override readonly name: string = 'MalformedReply';
}
