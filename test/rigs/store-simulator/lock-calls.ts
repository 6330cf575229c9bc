/** Exercises the Lock and Election services. Each response must be correct at the revision in its header. */

import type { Rng } from '../../../src/lab/model/rng.ts';
import * as api from '../../../src/store/api/concurrency.ts';
import * as kv from '../../../src/store/api/kv.ts';
import { afterPrefix } from '../../../src/store/api/prefix.ts';
import type { Pair } from '../store-test/checker/timeline.ts';
import { type Client, type CompletedCall, isError, type RunContext, statesRead } from './client.ts';
import { deadlineExceeded } from './connection.ts';
import { lockNames, lockWriteName, ownerOf } from './locks-model.ts';
import type { State } from './model.ts';
import type { HistoryEntry } from './model-history.ts';
import { deletion, type Operation, type RpcResponse, transaction } from './operations.ts';
import { show } from './world.ts';

/** A lock or election RPC. `needs` lists the equivalent KV operations, which determine the required permissions. */
interface Call<Response extends RpcResponse>
  extends Pick<Operation<Response>, 'method' | 'request' | 'response' | 'timeoutMs'> {
  readonly fields: object;
  readonly needs: readonly Partial<kv.RequestOp>[];
}

/** A Lock or Campaign request. If it has no lease, the member grants one implicitly. */
export type LockRequest = api.CampaignRequest;

const rule = 'locks and elections match the model';

const keyOf = ({ name, lease }: LockRequest): string =>
  `${name}/${BigInt.asUintN(64, lease).toString(16)}`;

const readOp = (name: string): Partial<kv.RequestOp> => ({
  requestRange: kv.rangeRequest.create({
    key: `${name}/`,
    rangeEnd: afterPrefix(`${name}/`) ?? '',
  }),
});

const putOp = (key: string, lease = 0n): Partial<kv.RequestOp> => ({
  requestPut: kv.putRequest.create({ key, lease }),
});

/** Finds the model history entry of the write that this RPC made, by its name and the response header's revision. */
const findWrite = (
  { reply, logged }: CompletedCall<RpcResponse>,
  name: string,
): HistoryEntry | undefined =>
  logged.find((it) => it.name === name && it.state.revision === reply.answer?.header?.revision);

/** Whether the RPC was rejected as anonymous because authentication was enabled while the RPC was in flight. */
const wasAuthEnabledDuringCall = ({
  reply: { error },
  local,
}: CompletedCall<RpcResponse>): boolean =>
  error !== undefined &&
  isError(error, 'userEmpty') &&
  new Set(local.map(({ users }) => users.isEnabled)).size > 1;

/** Whether some lease granted during the call has an attached key that this client has no permission to write. */
function isNewLeaseDenied(client: Client, key: string, since: readonly State[]): boolean {
  const putWith = (lease: bigint) =>
    transaction(kv.txnRequest.create({ success: [kv.requestOp.create(putOp(key, lease))] }));
  return since.some((state) =>
    [...state.leases.keys()].some(
      (lease) => !since[0]?.leases.has(lease) && !client.mayBePermitted(putWith(lease), [state]),
    ),
  );
}

const isSamePair = (actual: kv.KeyValue | undefined, pair: Pair | undefined): boolean =>
  pair !== undefined &&
  actual?.key === pair.key &&
  actual.modRevision === pair.modRevision &&
  actual.value === pair.value;

export class LockCalls {
  readonly #context: RunContext;
  /** The pending Lock and Campaign requests that have no deadline. */
  readonly #waiting = new Set<LockRequest>();

  constructor(context: RunContext) {
    this.#context = context;
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Releases each lock by deleting its owner's key, unless the owner is still waiting for its lock response. */
  async release(root: Client): Promise<boolean> {
    for (const name of lockNames) {
      const { key } = this.#ownerOf(name, this.#context.modelHistory.model.state) ?? {};
      if (key === undefined || [...this.#waiting].some((lockRequest) => keyOf(lockRequest) === key))
        continue;
      await root.write(deletion({ key, rangeEnd: '', prevKv: false }));
    }
    return true;
  }

  /** Acquires a lock, and usually releases it. @param next returns a client of a random member */
  async lock(
    client: Client,
    lockRequest: LockRequest,
    rng: Rng,
    next: () => Client | null,
  ): Promise<void> {
    const call = {
      method: 'v3lockpb.Lock/Lock',
      request: api.lockRequest.encode(lockRequest),
      response: api.lockResponse,
    };
    const answer = await this.#acquire(
      client,
      { ...lockRequest, value: '' },
      rng,
      call,
      (answer, completed) =>
        statesRead(completed).some(
          (state) => this.#ownerOf(lockRequest.name, state)?.key === answer.key,
        )
          ? answer.key
          : null,
    );
    if (answer === undefined || rng.chance(0.1)) return;
    const { key } = answer;
    const unlock = {
      method: 'v3lockpb.Lock/Unlock',
      fields: { key },
      request: api.unlockRequest.encode({ key }),
      response: kv.headerResponse,
      needs: [putOp(key)],
    };
    await this.#callAfterDelay(
      rng,
      next,
      unlock,
      (completed) => findWrite(completed, lockWriteName('unlock', key)) !== undefined,
    );
  }

  /** Campaigns in an election. After winning, proclaims up to two values, and usually resigns. */
  async lead(
    client: Client,
    lockRequest: LockRequest,
    rng: Rng,
    next: () => Client | null,
  ): Promise<void> {
    const call = {
      method: 'v3electionpb.Election/Campaign',
      request: api.campaignRequest.encode(lockRequest),
      response: api.campaignResponse,
    };
    const { leader } =
      (await this.#acquire(client, lockRequest, rng, call, ({ leader }, completed) => {
        // As in etcd, the header has the revision at which the candidate entered the queue.
        const written = leader && findWrite(completed, lockWriteName('put', leader.key))?.state;
        if (!leader || !written || this.#pairOf(leader, written)?.value !== lockRequest.value)
          return null;
        const leads = (state: State): boolean =>
          state.revision >= written.revision &&
          this.#ownerOf(lockRequest.name, state)?.createRevision === leader.rev;
        return completed.since.some(leads) ? leader.key : null;
      })) ?? {};
    if (leader === undefined) return;
    for (let left = rng.below(3); left > 0; left--) await this.#proclaim(leader, rng, next);
    if (rng.chance(0.1)) return;
    await this.#callAfterDelay(rng, next, this.#changeOf('Resign', leader, ''), (completed) => {
      const written = findWrite(completed, lockWriteName('resign', leader.key));
      return written !== undefined && this.#pairOf(leader, written.state) === null;
    });
    if (rng.chance(0.2)) await this.#proclaim(leader, rng, next);
  }

  #proclaim(leader: api.LeaderKey, rng: Rng, next: () => Client | null): Promise<void> {
    const value = `value ${rng.below(1000)}`;
    return this.#callAfterDelay(
      rng,
      next,
      this.#changeOf('Proclaim', leader, value),
      (completed) => {
        const { reply, since } = completed;
        if (reply.error)
          return (
            reply.error.message === 'election: not leader' &&
            since.some((state) => this.#pairOf(leader, state) === null)
          );
        const written = findWrite(completed, lockWriteName('put', leader.key))?.state;
        const pair = written && this.#pairOf(leader, written);
        return pair?.value === value && pair.modRevision === written?.revision;
      },
    );
  }

  #changeOf(method: string, leader: api.LeaderKey, value: string): Call<RpcResponse> {
    return {
      method: `v3electionpb.Election/${method}`,
      fields: { leader, value },
      request: api.proclaimRequest.encode({ leader, value }),
      response: kv.headerResponse,
      needs: [readOp(leader.name), putOp(leader.key, method === 'Proclaim' ? leader.lease : 0n)],
    };
  }

  queryLeader(client: Client, name: string): Promise<unknown> {
    const call = {
      method: 'v3electionpb.Election/Leader',
      fields: { name },
      request: api.leaderRequest.encode({ name }),
      response: api.leaderResponse,
      needs: [readOp(name)],
    };
    return this.#call(client, call, (completed) => {
      const { answer, error } = completed.reply;
      if (answer)
        return statesRead(completed).some((state) =>
          isSamePair(answer.kv, this.#ownerOf(name, state)),
        );
      return (
        error.message === 'election: no leader' &&
        completed.since.some((state) => !this.#ownerOf(name, state))
      );
    });
  }

  /** Observes an election until the connection ends. */
  observe(client: Client, name: string): void {
    const { world, modelHistory } = this.#context;
    const text = `${client.name}: Observe ${name}`;
    let earliest = modelHistory.model.state.revision;
    const onMessage = (message: Buffer): void => {
      const answer = api.leaderResponse.decode(message);
      const revision = answer.header?.revision ?? 0;
      const isInOrder = revision >= earliest && revision <= modelHistory.model.state.revision;
      earliest = revision + 1;
      if (isInOrder && isSamePair(answer.kv, this.#ownerOf(name, { revision })))
        world.reach('a leader is observed');
      else world.fail(rule, `${text} received ${show(answer)}`);
    };
    const options = {
      credentials: client.credentials,
      timeoutMs: Number.POSITIVE_INFINITY,
      onMessage,
      onEnd() {},
    };
    world.log(text);
    client.connection
      .call('/v3electionpb.Election/Observe', options)
      .send(api.leaderRequest.encode({ name }), true);
  }

  /**
   * Sends a Lock or Campaign request, and checks the response.
   *
   * @param wonKey returns the owner's key if the response is correct, and otherwise null
   */
  async #acquire<Response extends RpcResponse>(
    client: Client,
    lockRequest: LockRequest,
    rng: Rng,
    call: Pick<Call<Response>, 'method' | 'request' | 'response'>,
    wonKey: (answer: Response, completed: CompletedCall<Response>) => string | null,
  ): Promise<Response | undefined> {
    const { world, modelHistory, plan } = this.#context;
    const { name, lease } = lockRequest;
    const lockKey = keyOf(lockRequest);
    // Always set a deadline in runs that corrupt a majority, because the lock might never be released.
    const hasNoDeadline = lease !== 0n && plan.victims !== 'majority' && rng.chance(0.7);
    if (hasNoDeadline) this.#waiting.add(lockRequest);
    const timeoutMs = hasNoDeadline ? Number.POSITIVE_INFINITY : rng.between(1, 3000);
    const needs = [readOp(name), putOp(lockKey, lease)];
    const isTaken = this.#ownerOf(name, modelHistory.model.state) !== undefined;
    const answer = await this.#call(
      client,
      { ...call, fields: lockRequest, needs, timeoutMs },
      (completed) => {
        const { reply } = completed;
        if (reply.error === undefined) {
          const key = wonKey(reply.answer, completed);
          return key !== null && (lease === 0n || key === lockKey);
        }
        const { error } = reply;
        if (error.message === deadlineExceeded.message) return !hasNoDeadline;
        if (isError(error, 'permissionDenied'))
          return lease === 0n && isNewLeaseDenied(client, lockKey, completed.since);
        const isLost = ['mutex: session is expired', 'election: not leader'].includes(
          error.message,
        );
        if (!isLost && !isError(error, 'leaseNotFound')) return false;
        // The client does not know the ID of an implicitly granted lease, so it cannot check this error.
        if (lease === 0n) return world.recordExemption('implicitLease');
        return isLost
          ? this.#wasDeleted(lockKey, completed.since)
          : completed.since.some(({ leases }) => !leases.has(lease));
      },
    );
    this.#waiting.delete(lockRequest);
    if (answer && isTaken) world.reach('a lock passes to a waiting client');
    return answer;
  }

  /** Makes a call to a random member, after a random delay. */
  async #callAfterDelay(
    rng: Rng,
    next: () => Client | null,
    call: Call<RpcResponse>,
    isCorrect: (completed: CompletedCall<RpcResponse>) => boolean,
  ): Promise<void> {
    const { world } = this.#context;
    await world.sleep(rng.between(0, 500));
    const client = world.isWorkloadOver ? null : next();
    if (client) await this.#call(client, call, isCorrect);
  }

  async #call<Response extends RpcResponse>(
    client: Client,
    { fields, needs, ...call }: Call<Response>,
    isCorrect: (completed: CompletedCall<Response>) => boolean,
  ): Promise<Response | undefined> {
    const success = needs.map((need) => kv.requestOp.create(need));
    const { isPermitted } = transaction(kv.txnRequest.create({ success }));
    const text = `${call.method} ${show(fields)}`;
    const operation = { ...call, text, isPermitted, takesSpace: true };
    const { answer } = await client.call(operation, (completed) => {
      if (client.isRejectedLocally(operation, completed) || isCorrect(completed)) return;
      // Use the status, because a learner never campaigns, so `replica.leader` still names a silent leader.
      const hasLeader = client.connection.frontend.member.replica.status().leader !== null;
      if (completed.reply.error?.message === deadlineExceeded.message && !hasLeader)
        return void this.#context.world.recordExemption('noLeader');
      if (wasAuthEnabledDuringCall(completed))
        return void this.#context.world.recordExemption('authEnabled');
      this.#context.world.fail(
        rule,
        `${client.name} called ${text}, and received ${completed.reply.error?.message ?? show(completed.reply.answer)}`,
      );
    });
    return answer;
  }

  #ownerOf(name: string, { revision }: Pick<State, 'revision'>): Pair | undefined {
    return ownerOf(this.#context.modelHistory.model, name, revision);
  }

  /** Returns the election leader's key-value pair in the given state, or null if it was deleted or recreated. */
  #pairOf({ key, rev }: api.LeaderKey, { revision }: State): Pair | null {
    const pair = this.#context.modelHistory.model.timeline.pairAt(key, revision);
    return pair?.createRevision === rev ? pair : null;
  }

  #wasDeleted(key: string, [first]: readonly State[]): boolean {
    const { events } = this.#context.modelHistory.model;
    return events.some(
      (it) => it.key === key && it.value === null && it.revision > (first?.revision ?? 0),
    );
  }
}
