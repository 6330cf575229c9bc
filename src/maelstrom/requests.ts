/** Handles the requests of clients: parse, submit, reply. Any node accepts any request. */

import { type Clock, realClock } from '../replica/index.ts';
import { errorCodes, RpcError } from './errors.ts';
import type { Body } from './message.ts';
import type { MaelstromNode, Reply } from './node.ts';
import type { WorkloadObserver } from './observer.ts';
import { outcomeReply } from './outcome-reply.ts';
import type { Deadlines } from './quirks/deadlines.ts';
import type { RaftService } from './replicated-machine.ts';
import type { Workload } from './workload.ts';
import { createWorkloadHinter } from './wrong-workload.ts';

export interface RequestOptions {
  readonly deadlines: Deadlines;
  readonly observer: Pick<WorkloadObserver, 'onRequest' | 'onReply'>;
  readonly clock?: Clock;
}

/** Registers a handler for each of the workload's request types. Requests and replies are reported to `observer`. */
export function handleRequests<Command, Query, Result>(
  node: MaelstromNode,
  workload: Pick<Workload<Command, Query, Result, unknown>, 'name' | 'requests'>,
  raft: RaftService<Command, Query, Result>,
  { deadlines, observer, clock = realClock }: RequestOptions,
): void {
  const withHint = createWorkloadHinter(workload.name, (line) => node.log(line));
  const withoutLateReplies = deadlines.lateReplyFilter(node, () => raft.roundTripMs);
  node.onUnknownType(withHint);
  for (const [type, request] of Object.entries(workload.requests)) {
    const handler = async (body: Body): Promise<Reply> => {
      const startMs = clock.now();
      const report = (code: number | null): void =>
        observer.onReply?.(type, code, clock.now() - startMs);
      observer.onRequest?.(type);
      try {
        // workloads/lin-kv.ts has `toOperation` and `toReply` for read, write and cas.
        const operation = request.toOperation(body);
        const toReply = (result: Result): Reply => request.toReply(result, body);
        let reply: Reply;
        // Some requests, such as `topology` and `echo`, are answered locally without consensus.
        if (operation.kind === 'nothing') reply = operation.reply;
        else if (operation.kind === 'ownQuery') reply = toReply(raft.queryLocally(operation.query));
        else {
          const outcome = await raft.submit(operation, deadlines.timeoutMs(raft.roundTripMs));
          reply = outcomeReply(outcome, toReply);
        }
        report(reply.type === 'error' ? Number(reply['code']) : null);
        return reply;
      } catch (error) {
        report(error instanceof RpcError ? error.code : errorCodes.crash);
        throw error instanceof RpcError ? withHint(error, body) : error;
      }
    };
    node.handle(type, withoutLateReplies(handler));
  }
}
