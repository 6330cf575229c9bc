/** Logs slow requests with their likely cause. */

import { asBuffer } from '../../../common/as-buffer.ts';
import { ctl, phrase, setting } from '../../../common/phrase.ts';
import { type NodeId, quorumValue } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Method } from '../../rpc/grpc/server.ts';
import type { Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';
import { firstKeys } from './first-keys.ts';
import { type Interceptor, interceptCalls } from './interceptors.ts';

export interface SlowRequestsOptions {
  readonly member: Pick<Member, 'raftTerm'> & {
    readonly replica: Pick<Member['replica'], 'leader' | 'openRequests'>;
  };
  readonly problems: Pick<Problems, 'note'>;
  readonly clock: Pick<Clock, 'now'>;
  /** The duration above which a request is logged as slow, in milliseconds. */
  readonly slowMs: number;
  /** The round-trip time to the other members that a request at this member must wait for, in milliseconds. */
  readonly roundTripMs: () => number;
}

/** Methods that block by design, waiting for other clients or members. Their duration says nothing about this member. */
export const blockingMethods: readonly string[] = [
  'Lock',
  'Campaign',
  'MemberRemove',
  'MemberPromote',
  'MoveLeader',
  'Drain',
  'Doctor',
];

/** The length of the request prefix that is retained, so that its keys can be logged. */
const prefixBytes = 512;

/**
 * The sampling interval, in milliseconds. Under overload all requests are slow, so only one request of each method is
 * examined per interval.
 */
const sampleMs = 1000;

/** A request or response of at least this many bytes is reported as the cause of its delay. */
const largeBytes = 512 * 1024;

/** With at least this many pending requests, load is reported as the cause of a delay. */
const manyRequests = 500;

/** A delay of up to this many round trips is attributed to the network. A request at a follower needs two. */
const networkRoundTrips = 3;

const causes = {
  leader: {
    cause: 'the cluster had no leader, or its leader changed',
    remedy: phrase`if this lasts or repeats, run \`${ctl} doctor\``,
  },
  answer: {
    cause: 'the response is large',
    remedy: 'paginate with a limit, or request only keys or their count',
  },
  request: {
    cause: 'the request is large',
    remedy: 'write smaller values, or fewer at once',
  },
  password: {
    cause: 'passwords are hashed one at a time, and each hash takes about 50 ms',
    remedy: 'reuse connections and tokens, instead of authenticating for each request',
  },
  everything: {
    cause: 'the request reads the whole history',
    remedy: phrase`compact the history more often, for example with ${setting('auto-compaction-retention')}`,
  },
  load: {
    cause: 'many requests are pending on this member',
    remedy: 'spread the clients over all members, or reduce their concurrency',
  },
  distance: {
    cause: 'the request waited for round trips to other members, which are far away',
    remedy: phrase`raise ${setting('warning-unary-request-duration')} to three round trips or more`,
  },
  range: {
    cause:
      'the requested range may have many keys. If not, a disk, the network or the CPU was slow',
    remedy: 'use smaller ranges. If they are small, check the disks and the load of the members',
  },
  machine: {
    cause: 'the request waited for a disk, the network, the CPU, or a long request before it',
    remedy: phrase`check the disks and the load of the members. If such times are normal here, raise ${setting('warning-unary-request-duration')}`,
  },
} as const;

/** The round trip to the leader or to a majority of the voters, whichever is longer. In milliseconds. */
export function requestRoundTripMs(replica: Member['replica']): number {
  const { leader, membership } = replica.status();
  const to = (node: NodeId): number => replica.measures(node)?.roundTripMs ?? 0;
  const toMajority = -quorumValue(membership, (voter) => -to(voter));
  return Math.max(leader === null ? 0 : to(leader), toMajority);
}

/** Wraps the methods to log slow calls. For a fast call, the only overhead is a copy of the request's prefix. */
export function withSlowRequests(
  methods: ReadonlyMap<string, Method>,
  options: SlowRequestsOptions,
): ReadonlyMap<string, Method> {
  return interceptCalls(methods, (name) =>
    blockingMethods.includes(name) ? null : interceptorOf(name, options),
  );
}

function interceptorOf(
  method: string,
  { member, problems, clock, slowMs, roundTripMs }: SlowRequestsOptions,
): Interceptor {
  const findKeys = firstKeys[method];
  let sampledMs = Number.NEGATIVE_INFINITY;
  return (request, call) => {
    const requestBytes = request.length;
    const start = findKeys
      ? asBuffer(request).toString('latin1', 0, Math.min(requestBytes, prefixBytes))
      : '';
    const term = member.raftTerm;
    return (error, durationMs, answerBytes) => {
      if (durationMs <= slowMs || clock.now() - sampledMs < sampleMs) return;
      sampledMs = clock.now();
      const keys = findKeys?.(Buffer.from(start, 'latin1')) ?? {};
      const causeOf = (): keyof typeof causes => {
        if (member.replica.leader === null || member.raftTerm !== term) return 'leader';
        if (answerBytes >= largeBytes) return 'answer';
        if (requestBytes >= largeBytes) return 'request';
        if (['Authenticate', 'UserAdd', 'UserChangePassword'].includes(method)) return 'password';
        if (['Hash', 'HashKV', 'Compact'].includes(method)) return 'everything';
        if (member.replica.openRequests >= manyRequests) return 'load';
        if (durationMs <= networkRoundTrips * roundTripMs()) return 'distance';
        return 'rangeEnd' in keys || 'rangeEndBase64' in keys ? 'range' : 'machine';
      };
      const cause = causeOf();
      // An election delays all RPC methods at once, so log one warning instead of one per method.
      problems.note(cause === 'leader' ? 'slow-request' : `slow-request:${method} ${cause}`, {
        what: 'a request took too long',
        inEtcd: 'request stats',
        ...causes[cause],
        details: {
          method,
          ...keys,
          requestBytes,
          answerBytes,
          user: call.identity?.user,
          address: call.address,
          took: `${Math.round(durationMs)}ms`,
          expected: `${slowMs}ms`,
          error: error?.message,
        },
      });
    };
  };
}
