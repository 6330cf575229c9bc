/** Notices that a member has had no leader for longer than an election takes. */

import type { Clock } from '../../../replica/index.ts';
import type { Method, UnaryCall } from '../../../rpc/grpc/server.ts';
import { apiError } from '../../api/errors.ts';
import type { Member } from '../member.ts';

/** After this time without a leader, a member is isolated. In milliseconds. */
const leaderlessMs = 1000;

export class Isolation {
  readonly #waiting = new Map<Pick<UnaryCall, 'isOver'>, () => void>();

  constructor({ replica }: Member, clock: Clock) {
    let hadLeaderMs = clock.now();
    clock.every(leaderlessMs / 4, () => {
      const nowMs = clock.now();
      if (replica.leader !== null) hadLeaderMs = nowMs;
      const isIsolated = nowMs - hadLeaderMs >= leaderlessMs;
      for (const [call, action] of this.#waiting) {
        if (isIsolated || call.isOver) this.#waiting.delete(call);
        if (isIsolated && !call.isOver) action();
      }
    });
  }

  /** Calls `action` once, if the member is isolated while the call is open. */
  during(call: Pick<UnaryCall, 'isOver'>, action: () => void): void {
    this.#waiting.set(call, action);
  }
}

type Methods = readonly (readonly [path: string, method: Method])[];

/** Ends streams that require a leader when there is none, so that their clients use another member. */
export function withRequiredLeader(
  methods: Methods,
  { replica }: Member,
  isolation: Isolation,
): Methods {
  return methods.map(([path, method]) => {
    if (method.kind !== 'stream') return [path, method];
    const handle: typeof method.handle = (call) => {
      if (call.metadata('hasleader') === 'true') {
        if (replica.leader === null) throw apiError('noLeader');
        isolation.during(call, () => call.abort(apiError('noLeader')));
      }
      return method.handle(call);
    };
    return [path, { kind: 'stream', handle }];
  });
}
