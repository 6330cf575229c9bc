/**
 * Lets the linearizable reads of one turn of the event loop share a query. The query begins after
 * the last of them has arrived, so its read index is valid for all. (Dissertation 6.4)
 */

import type { Answering, Member } from '../member.ts';
import { attempt } from '../net/unary.ts';
import { RequestGroups } from './request-groups.ts';

interface Read {
  readonly read: () => void;
  readonly call: Answering;
}

export class SharedReads {
  readonly #groups: RequestGroups<Read>;

  constructor(member: Pick<Member, 'query'>) {
    this.#groups = new RequestGroups({
      begin: (group) =>
        member.query(() => {
          group.end();
          for (const { read, call } of group.requests) attempt(call, read);
        }, group),
    });
  }

  /** Like `Member.query`. */
  add(read: () => void, call: Answering): void {
    this.#groups.add({ read, call });
  }
}
