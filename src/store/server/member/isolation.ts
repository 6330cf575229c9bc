/** Notices that a member has had no leader for longer than an election takes, or is out of service. */

import type { Clock } from '../../../replica/index.ts';
import { apiError } from '../../api/errors.ts';
import type { Method, UnaryCall } from '../../rpc/grpc/server.ts';
import type { Member } from './member.ts';
import { interrupted } from './outage.ts';

/** A member is isolated after this many election timeouts without a leader. etcd waits for two to three. */
const isolationTimeouts = 2.5;

/** The shortest time without a leader that counts as isolation. It is the same as in etcd with its default timers. */
const minLeaderlessMs = 3000;

const pollMs = 250;

export class Isolation {
  isIsolated = false;
  readonly #waiting = new Map<Pick<UnaryCall, 'isOver'>, () => void>();

  constructor(member: Member, clock: Clock) {
    let leaderlessMs = 0;
    clock.every(pollMs, () => {
      leaderlessMs = member.replica.leader === null ? leaderlessMs + pollMs : 0;
      const limitMs = Math.max(
        minLeaderlessMs,
        isolationTimeouts * member.replica.responseTimeoutMs(),
      );
      const isIsolated = leaderlessMs > limitMs || member.outage !== null;
      this.isIsolated = isIsolated;
      // Iterate over a copy, because a callback may register its call again.
      for (const [call, action] of [...this.#waiting]) {
        if (isIsolated || call.isOver) this.#waiting.delete(call);
        if (isIsolated && !call.isOver) action();
      }
    });
  }

  /** Calls `action` once, if the member is isolated while the call is open. */
  onIsolated(call: Pick<UnaryCall, 'isOver'>, action: () => void): void {
    this.#waiting.set(call, action);
  }
}

/**
 * While there is no leader, rejects calls that require one, before they have any effect. Open streams that require a
 * leader are ended when the member is isolated. The clients then use another member.
 */
export function withRequiredLeader(
  methods: ReadonlyMap<string, Method>,
  { replica }: Member,
  isolation: Isolation,
): ReadonlyMap<string, Method> {
  const guarded = (method: Method): Method => {
    if (method.kind === 'unary') {
      const handle: typeof method.handle = (request, call) => {
        if (replica.leader === null && requiresLeader(call)) call.fail(apiError('noLeader'));
        else method.handle(request, call);
      };
      return { kind: 'unary', handle };
    }
    const handle: typeof method.handle = (call) => {
      if (requiresLeader(call)) {
        if (replica.leader === null) throw apiError('noLeader');
        isolation.onIsolated(call, () =>
          call.abort(replica.leader === null ? apiError('noLeader') : interrupted),
        );
      }
      return method.handle(call);
    };
    return { kind: 'stream', handle };
  };
  return new Map([...methods].map(([path, method]) => [path, guarded(method)]));
}

const requiresLeader = (call: UnaryCall): boolean => call.metadata('hasleader') === 'true';
