/**
 * Lets the linearizable reads of one turn of the event loop share a query. The query begins after
 * the last of them has arrived, so its read index is valid for all. (Dissertation 6.4)
 */

import { grouping } from '../../../common/end-of-turn.ts';
import { defaultTickMs } from '../../../replica/index.ts';
import { defaultMaxOpenRequests } from '../../../replica/replica-options.ts';
import { apiError } from '../../api/errors.ts';
import { type Answering, type Member, requestTimeoutMs } from '../member.ts';
import { attempt } from '../net/unary.ts';

interface Read {
  readonly read: () => void;
  readonly call: Answering;
}

export class ReadBatches {
  readonly #member: Pick<Member, 'query'>;
  /** The reads of this turn, by their timeout in ticks. */
  #next = new Map<number, Read[]>();
  #openReads = 0;

  constructor(member: Pick<Member, 'query'>) {
    this.#member = member;
  }

  /** Like `Member.query`. Refuses the read if too many are open. */
  add(read: () => void, call: Answering): void {
    if (this.#openReads >= defaultMaxOpenRequests) return call.fail(apiError('tooManyRequests'));
    this.#openReads++;
    if (this.#next.size === 0) grouping.add(() => this.#begin());
    const ticks = Math.ceil(Math.min(call.timeoutMs, requestTimeoutMs) / defaultTickMs);
    const reads = this.#next.get(ticks);
    if (reads === undefined) this.#next.set(ticks, [{ read, call }]);
    else reads.push({ read, call });
  }

  #begin(): void {
    const batches = this.#next;
    this.#next = new Map();
    for (const [ticks, reads] of batches) {
      const end = (each: (read: Read) => void): void => {
        this.#openReads -= reads.length;
        for (const read of reads.splice(0)) each(read);
      };
      this.#member.query(() => end(({ read, call }) => attempt(call, read)), {
        timeoutMs: ticks * defaultTickMs,
        fail: (error) => end(({ call }) => call.fail(error)),
      });
    }
  }
}
