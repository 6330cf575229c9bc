/** Admits the application's commands and queries, counts them while they are pending, and reports their outcomes. */

import { addAbortListener } from 'node:events';
import { PendingCount } from '../../cluster/replica/pending-count.ts';
import type { Clock, Observer, Operation, Outcome, RefusedReason } from '../../replica/index.ts';
import type { Text } from '../machine/text.ts';
import type { AnyTextMachine, QueryRequest } from '../machine/text-machine.ts';
import type { CurrentReplica } from './current-replica.ts';
import { QueryBatches } from './query-batches.ts';
import type { TimeLimits } from './time-limits.ts';

export interface OperationsOptions<Query> {
  readonly clock: Clock;
  readonly replica: CurrentReplica<Query>;
  readonly machine: AnyTextMachine<Query>;
  readonly maxOpenRequests: number;
  readonly observer: Pick<Observer, 'onAnswered'>;
  /** Called when the observer throws. It must stop the node. */
  readonly onObserverError: (error: unknown) => void;
}

export class Operations<Query> {
  readonly #options: OperationsOptions<Query>;
  readonly #queries: QueryBatches<Query>;
  /** What `leave` waits for. */
  readonly pending: PendingCount = new PendingCount();
  /** Whether new operations are refused, because the node is leaving or has stopped. */
  isClosed = false;

  constructor(options: OperationsOptions<Query>) {
    const { clock, replica, machine } = options;
    const answer = (request: QueryRequest<Query>): Text => machine.query(request);
    this.#options = options;
    this.#queries = new QueryBatches({ clock, replica, answer });
  }

  /**
   * Executes an operation within its time limits. The promise never rejects.
   *
   * @param signal resolves the promise early. The operation goes on, and counts as pending until it ends
   */
  submit(
    operation: Operation<Text, QueryRequest<Query>>,
    limits: TimeLimits,
    signal?: AbortSignal,
  ): Promise<Outcome<Text>> {
    const { clock, replica, machine } = this.#options;
    const startMs = clock.now();
    return new Promise((resolve) => {
      if (signal?.aborted) return resolve({ kind: 'refused', reason: 'aborted' });
      const kind = operation.kind === 'command' ? 'unknown' : 'refused';
      const listener =
        signal && addAbortListener(signal, () => resolve({ kind, reason: 'aborted' }));
      const done = (outcome: Outcome<Text>): void => {
        listener?.[Symbol.dispose]();
        resolve(outcome);
        this.pending.end();
        this.#report(operation.kind, outcome, startMs);
      };
      this.pending.begin();
      const reason = this.#refusal();
      if (reason !== null) done({ kind: 'refused', reason });
      // A query that must be prepared may wait for a disk, so it goes alone.
      else if (operation.kind === 'command' || machine.prepareQuery !== undefined)
        replica.submit(operation, limits, startMs, done);
      else this.#queries.add({ request: operation.query, done }, limits, startMs);
    });
  }

  /** Refuses waiting queries and all later operations. Call it once the replica has stopped. */
  stop(): void {
    this.isClosed = true;
    this.#queries.flush();
  }

  #refusal(): RefusedReason | null {
    const { replica: current, maxOpenRequests } = this.#options;
    if (this.isClosed) return 'stopped';
    const { uncounted } = this.#queries;
    if (uncounted === 0 || current.replica === null) return null; // the replica enforces the limit itself
    return uncounted + current.replica.openRequests >= maxOpenRequests ? 'overloaded' : null;
  }

  #report(kind: 'command' | 'query', outcome: Outcome<Text>, startMs: number): void {
    const { clock, observer, onObserverError } = this.#options;
    try {
      observer.onAnswered?.(kind, outcome, clock.now() - startMs);
    } catch (error) {
      onObserverError(error);
    }
  }
}
