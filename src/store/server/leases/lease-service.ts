/** etcd's lease service. */

import { apiError } from '../../api/errors.ts';
import {
  leaseGrantRequest,
  leaseKeepAliveResponse,
  leaseLeasesResponse,
  leaseRequest,
  leaseTimeToLiveRequest,
  leaseTimeToLiveResponse,
} from '../../api/lease.ts';
import type { Lease } from '../../mvcc/leases.ts';
import type { MessageReceiver, StreamCall, UnaryCall } from '../../rpc/grpc/server.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { KvLimits } from '../kv/kv-service.ts';
import { mayHold } from '../kv/read-scheduler.ts';
import { commandKinds } from '../machine/commands.ts';
import type { Member } from '../member/member.ts';
import { roundTripMs } from '../member/timeouts.ts';
import { attempt, type Methods, unary } from '../net/unary.ts';
import type { LeaseTime, LeaseTimes } from './lease-times.ts';

/** The minimum and maximum TTL in seconds, as in etcd. */
const ttlLimits = { min: 2, max: 9_000_000_000 };

/** The maximum number of unanswered lease renewals on a keep-alive stream. */
const maxPendingRenewals = 100_000;

/**
 * A lease lasts at least this many round trips. A renewal may take two, and clients wait a third of the TTL between
 * renewals.
 */
const minRoundTrips = 4.5;

/** The minimum TTL, in seconds. As in etcd, a lease outlasts 1.5 times the configured election timeout. */
function minTtl(member: Member, times: MemberFlags['electionTimes']): number {
  const { heartbeatMs = 1, electionMs = 0 } = times ?? {};
  const byFlags = heartbeatMs * Math.floor(1.5 * Math.floor(electionMs / heartbeatMs));
  const minMs = Math.max(byFlags, minRoundTrips * roundTripMs(member));
  return Math.max(ttlLimits.min, Math.ceil(minMs / 1000));
}

type LeaseLimits = Pick<KvLimits, 'admission' | 'checkLeases'> & Pick<MemberFlags, 'electionTimes'>;

export function leaseService(
  member: Member,
  times: LeaseTimes,
  { admission, checkLeases, electionTimes }: LeaseLimits,
  newLeaseId: () => bigint,
): Methods {
  return {
    '/etcdserverpb.Lease/LeaseGrant': unary((bytes, call) => {
      const { TTL, ID } = leaseGrantRequest.decode(bytes);
      admission.admit(bytes, call, { hasPut: true }, () => {
        checkLeases();
        if (TTL > ttlLimits.max) throw apiError('ttlTooLarge');
        const minSeconds = minTtl(member, electionTimes);
        const request = leaseGrantRequest.encode({
          TTL: Math.max(TTL, minSeconds),
          ID: ID || newLeaseId(),
        });
        member.command(commandKinds.leaseGrant, request, call, (body, revision) => {
          const reply = (): void => call.reply(member.header(revision), body);
          if (ID === 0n) reply();
          else confirmGrant(times, ID, call, reply);
        });
      });
    }),
    '/etcdserverpb.Lease/LeaseRevoke': unary((bytes, call) => {
      // Decode before proposing: a malformed request would stop every member that applies it.
      const revokedKeys = member.machine.leases.get(leaseRequest.decode(bytes).ID)?.keys;
      admission.admit(bytes, call, { hasPut: false, revokedKeys }, (admitted) =>
        member.proposeAndReply(commandKinds.leaseRevoke, admitted, call),
      );
    }),
    '/etcdserverpb.Lease/LeaseKeepAlive': {
      kind: 'stream',
      handle: (call) => new KeepAliveStream(member, times, call),
    },
    '/etcdserverpb.Lease/LeaseTimeToLive': unary((bytes, call) => {
      const { ID, keys } = leaseTimeToLiveRequest.decode(bytes);
      const reply = (
        seconds: number,
        lease: Pick<Lease, 'ttl' | 'keys'> | undefined,
        revision: number,
      ): void => {
        const exists = lease !== undefined && seconds >= 0;
        const details = exists && { grantedTTL: lease.ttl, keys: keys ? [...lease.keys] : [] };
        const response = { ID, TTL: exists ? seconds : -1, ...details };
        replyWithinLimit(member, call, revision, leaseTimeToLiveResponse.encode(response));
      };
      const read = ({ seconds, ttl, revision }: LeaseTime): void => {
        // Avoid a local read if the leader's response has all requested fields, because this member may be far behind.
        if (!keys || seconds < 0) {
          return attempt(call, () => reply(seconds, { ttl, keys: new Set() }, revision));
        }
        member.query((machine) => {
          if (keys) member.rightsOf(call)?.readLease(ID);
          reply(seconds, machine.leases.get(ID), machine.keys.revision);
        }, call);
      };
      times.ask(false, ID, read, (error) => call.fail(error));
    }),
    '/etcdserverpb.Lease/LeaseLeases': unary((_, call) =>
      member.query((machine) => {
        const rights = member.rightsOf(call);
        const leases = [...machine.leases.all()].map(({ id }) => ({ ID: id }));
        for (const { ID } of leases) rights?.readLease(ID);
        replyWithinLimit(
          member,
          call,
          machine.keys.revision,
          leaseLeasesResponse.encode({ leases }),
        );
      }, call),
    ),
  };
}

/**
 * Calls `reply` once the leader has renewed a new lease whose ID the client chose. The ID may have belonged to a lease
 * whose expiry is still in flight, and would end the new lease too. The leader then refuses the renewal, and the grant
 * fails with an unknown outcome.
 */
function confirmGrant(times: LeaseTimes, id: bigint, call: UnaryCall, reply: () => void): void {
  // Do not pass on an error such as "no leader", which would tell the client that the grant had no effect.
  const fail = (): void => call.fail(apiError('timedOut'));
  times.ask(true, id, ({ seconds }) => (seconds > 0 ? reply() : fail()), fail);
}

/** Sends a potentially long list, unless it exceeds the client's memory limit. */
function replyWithinLimit(
  member: Member,
  call: UnaryCall,
  revision: number,
  body: Uint8Array,
): void {
  const { account } = call;
  if (!mayHold(account, body.length, body.length, member.thresholds)) throw account.refuse();
  call.reply(member.header(revision), body);
}

/** Handles a keep-alive stream, and responds in request order. */
class KeepAliveStream implements MessageReceiver {
  readonly #member: Member;
  readonly #times: LeaseTimes;
  readonly #call: StreamCall;
  readonly #pending: { readonly id: bigint; time: LeaseTime | null }[] = [];
  #hasEnded = false;

  constructor(member: Member, times: LeaseTimes, call: StreamCall) {
    this.#member = member;
    this.#times = times;
    this.#call = call;
  }

  onMessage(bytes: Buffer): void {
    const { ID: id } = leaseRequest.decode(bytes);
    attempt(this.#call, () => this.#member.rightsOf(this.#call)?.writeLease(id));
    if (this.#call.isOver) return;
    if (this.#pending.length >= maxPendingRenewals) throw apiError('tooManyRequests');
    const renewal = { id, time: null as LeaseTime | null };
    this.#pending.push(renewal);
    const onResponse = (time: LeaseTime): void => {
      renewal.time = time;
      this.#reply();
    };
    this.#times.ask(true, id, onResponse, (error) => this.#call.fail(error));
  }

  #reply(): void {
    let answered = 0;
    for (const { id, time } of this.#pending) {
      if (time === null) break;
      answered++;
      const body = leaseKeepAliveResponse.encode({ ID: id, TTL: time.seconds });
      this.#call.send(this.#member.header(time.revision), body);
    }
    this.#pending.splice(0, answered);
    if (this.#hasEnded && this.#pending.length === 0) this.#call.end();
  }

  onEnd(): void {
    this.#hasEnded = true;
    this.#reply();
  }
}
