/** Handles the requests of clients: parse, submit, reply. Any node accepts any request. */

import { type Clock, realClock } from '../replica/index.ts';
import { errorCodes, RpcError } from './errors.ts';
import type { Body } from './message.ts';
import type { MaelstromNode, Reply } from './node.ts';
import type { WorkloadObserver } from './observer.ts';
import { outcomeReply } from './outcome-reply.ts';
import type { Deadlines } from './quirks/deadlines.ts';
import type { RaftService } from './replicated-machine.ts';
import type { RequestType, Workload } from './workload.ts';
import { createWorkloadHinter } from './wrong-workload.ts';

export interface RequestOptions {
  readonly deadlines: Deadlines;
  readonly observer: Pick<WorkloadObserver, 'onRequest' | 'onReply'>;
  readonly clock?: Clock;
}

/** Answers one request. workloads/lin-kv.ts has `toOperation` and `toReply` for read, write and cas. */
async function serveRequest<Command, Query, Result>(
  body: Body,
  request: RequestType<Command, Query, Result>,
  raft: RaftService<Command, Query, Result>,
  timeoutMs: number,
): Promise<Reply> {
  const operation = request.toOperation(body);
  // Some requests, such as `topology` and `echo`, are answered locally without consensus.
  if (operation.kind === 'nothing') return operation.reply;
  if (operation.kind === 'ownQuery')
    return request.toReply(raft.queryLocally(operation.query), body);
  const outcome = await raft.submit(operation, timeoutMs);
  return outcomeReply(outcome, (result) => request.toReply(result, body));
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
        const reply = await serveRequest(
          body,
          request,
          raft,
          deadlines.timeoutMs(raft.roundTripMs),
        );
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
