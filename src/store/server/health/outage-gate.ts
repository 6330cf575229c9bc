/** While a member is out of service, ends its open calls and rejects new ones, so that their clients fail over. */

import type { Clock } from '../../../replica/index.ts';
import type {
  MessageReceiver,
  Method,
  StreamCall,
  StreamMethod,
  UnaryCall,
  UnaryMethod,
} from '../../../rpc/grpc/server.ts';
import type { Member } from '../member/member.ts';
import { interrupted, type Outage, rejectionOf } from '../member/outage.ts';
import { Client } from '../net/client.ts';
import { attempt } from '../net/unary.ts';
import { pollMs } from './log-disk-monitor.ts';
import { alwaysServed, type IsServed, neverInterrupted, servedInOutage } from './outage-methods.ts';

/** Between polls, finished calls are pruned only if the list of open calls has more entries than this. */
const minPrunedCalls = 64;

export class OutageGate {
  readonly #member: Pick<Member, 'outage'>;
  /**
   * The calls to interrupt in an outage. Finished calls are pruned in bulk, which is cheaper than a callback per call.
   */
  #calls: UnaryCall[] = [];
  #maxCalls = minPrunedCalls;

  constructor(member: Pick<Member, 'outage'>, clock: Pick<Clock, 'every'>) {
    this.#member = member;
    let wasInOutage = false;
    clock.every(pollMs, () => {
      const isInOutage = member.outage !== null;
      // Wait one poll interval after the outage begins before interrupting open calls, because the leader may still
      // respond to forwarded writes.
      if (isInOutage && wasInOutage) this.#interrupt();
      wasInOutage = isInOutage;
      this.#prune();
    });
  }

  guard(methods: ReadonlyMap<string, Method>): ReadonlyMap<string, Method> {
    const guarded = (path: string, method: Method): Method => {
      if (alwaysServed.has(path)) return method;
      if (method.kind === 'stream') return this.#guardStream(method, path);
      return this.#guardUnary(method, servedInOutage[path]);
    };
    return new Map([...methods].map(([path, method]) => [path, guarded(path, method)]));
  }

  #guardUnary(method: UnaryMethod, isServed: IsServed | undefined): UnaryMethod {
    const handle: UnaryMethod['handle'] = (request, call) => {
      const { outage } = this.#member;
      if (outage === null) {
        this.#track(call);
        return method.handle(request, call);
      }
      attempt(call, () => {
        if (isServed?.(outage, request)) method.handle(request, call);
        else reject(call, outage);
      });
    };
    return { kind: 'unary', handle };
  }

  #guardStream(method: StreamMethod, path: string): StreamMethod {
    const isServed = servedInOutage[path];
    const handle: StreamMethod['handle'] = (call) => {
      const { outage } = this.#member;
      if (outage === null) {
        if (!neverInterrupted.has(path)) this.#track(call);
        return method.handle(call);
      }
      if (isServed === undefined) rejectStream(call, outage);
      let receiver: MessageReceiver | undefined;
      const onMessage = (request: Buffer): void => {
        if (!isServed?.(outage, request)) return rejectStream(call, outage);
        receiver ??= method.handle(call);
        receiver.onMessage(request);
      };
      return { onMessage, onEnd() {} };
    };
    return { kind: 'stream', handle };
  }

  #track(call: UnaryCall): void {
    if (this.#calls.push(call) > this.#maxCalls) this.#prune();
  }

  #prune(): void {
    this.#calls = this.#calls.filter(({ isOver }) => !isOver);
    this.#maxCalls = minPrunedCalls + 2 * this.#calls.length;
  }

  #interrupt(): void {
    for (const call of this.#calls) {
      // Let a partly sent response finish: it no longer depends on the log, and clients would not retry it.
      if (call.isOver || call.isInMessage) continue;
      call.onCancel?.();
      call.fail(interrupted);
    }
  }
}

/**
 * Rejects a stream with REFUSED_STREAM, which gRPC retries at once. etcd's Go client retries some streams late or
 * never.
 */
function rejectStream(call: StreamCall, outage: Outage): void {
  call.refuseStream?.();
  reject(call, outage);
}

function reject(call: UnaryCall, outage: Outage): void {
  if (call.account instanceof Client) call.account.mustReconnect = true;
  call.fail(rejectionOf(call, outage));
}
