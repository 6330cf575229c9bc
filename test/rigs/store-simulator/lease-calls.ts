/** Grants, renews and reads leases, and checks that none expires before the TTL that was returned to its client. */

import * as api from '../../../src/store/api/lease.ts';
import { type Client, type Reply, type RunContext, statesRead } from './client.ts';
import type { State } from './model.ts';
import { grant, type Operation, requiresLeaseAccess } from './operations.ts';
import { show } from './world.ts';

/** A guarantee to a client that a lease lasts until `untilMs`. */
interface LeaseGuarantee {
  readonly id: bigint;
  /** The index in the model history at which the guarantee begins. */
  readonly historyIndex: number;
  readonly untilMs: number;
}

export class LeaseCalls {
  readonly #context: RunContext;
  readonly #guarantees: LeaseGuarantee[] = [];
  readonly #expiries: {
    readonly id: bigint;
    readonly historyIndex: number;
    readonly atMs: number;
  }[] = [];

  constructor(context: RunContext) {
    const { world, modelHistory } = context;
    this.#context = context;
    modelHistory.onExpired = (id) => {
      world.log(`  lease ${id} expires`);
      world.reach('a lease expires');
      this.#expiries.push({ id, historyIndex: modelHistory.lastIndex, atMs: world.clock.now() });
      this.#checkExpiries();
    };
  }

  async grant(client: Client, id: bigint, ttl: number): Promise<Reply<unknown>> {
    const startMs = this.#context.world.clock.now();
    const reply = await client.write(grant(id, ttl));
    const { answer } = reply;
    if (answer && answer.TTL < Math.max(2, ttl))
      this.#reportMismatch(client, grant(id, ttl), answer);
    if (answer) this.#recordGrant(answer, startMs);
    return reply;
  }

  #recordGrant(answer: { readonly ID: bigint; readonly TTL: number }, startMs: number): void {
    // Find the history entry of the last grant of this ID.
    const has = this.#context.modelHistory.entries.map(({ state }) => state.leases.has(answer.ID));
    const historyIndex = has.lastIndexOf(false, has.lastIndexOf(true)) + 1;
    // Record no guarantee if the lease ID has since been granted again with a different TTL, which may be shorter.
    if (
      this.#context.modelHistory.entries[historyIndex]?.state.leases.get(answer.ID) !== answer.TTL
    )
      return;
    const untilMs = startMs + 1000 * answer.TTL;
    this.#addGuarantee({ id: answer.ID, historyIndex, untilMs });
  }

  renew(client: Client, id: bigint): Promise<Reply<api.LeaseKeepAliveResponse>> {
    const { world, modelHistory } = this.#context;
    const [historyIndex, startMs] = [modelHistory.lastIndex, world.clock.now()];
    const operation: Operation<api.LeaseKeepAliveResponse> = {
      method: 'Lease/LeaseKeepAlive',
      request: api.leaseRequest.encode({ ID: id }),
      text: `Lease/LeaseKeepAlive ${id}`,
      response: api.leaseKeepAliveResponse,
      isPermitted: requiresLeaseAccess(id, true),
    };
    return client.call(operation, (completed) => {
      const { reply, since } = completed;
      if (client.isRejectedLocally(operation, completed)) return;
      const ttl = reply.answer?.TTL;
      const wasGone = since.some(({ leases }) => !leases.has(id));
      // Renewing an existing lease may fail if the lease is about to expire. But the renewal must succeed while a TTL
      // from an earlier response is still running.
      const isGuaranteed = this.#guarantees.some(
        (each) =>
          each.id === id &&
          this.#existsThroughout(id, each.historyIndex, modelHistory.lastIndex) &&
          each.untilMs > world.clock.now(),
      );
      // Renewing a lease with a long TTL may return a shorter TTL if the renewal is not yet committed to the log.
      const minLongTtl = Math.floor(client.connection.process.thresholds.longLeaseMs / 1000);
      const isGranted = ({ leases }: State): boolean =>
        ttl === minLongTtl ? (leases.get(id) ?? 0) >= ttl : leases.get(id) === ttl;
      const read = statesRead(completed);
      const isCorrect =
        ttl === 0
          ? read.some(({ leases }) => !leases.has(id) || !isGuaranteed)
          : read.some(isGranted);
      if (!isCorrect) this.#reportMismatch(client, operation, reply);
      else if (ttl && !wasGone)
        this.#addGuarantee({ id, historyIndex, untilMs: startMs + 1000 * ttl });
      else if (ttl) this.#checkLateRenewal(id, historyIndex, startMs + 1000 * ttl, since);
    });
  }

  /**
   * Handles a lease that ended while a successful renewal was in flight. Checks that the lease did not expire within
   * the renewed TTL, unless the same lease ID was granted again.
   */
  #checkLateRenewal(
    id: bigint,
    historyIndex: number,
    untilMs: number,
    since: readonly State[],
  ): void {
    const has = since.map(({ leases }) => leases.has(id));
    if (has.lastIndexOf(true) < has.indexOf(false))
      this.#addGuarantee({ id, historyIndex, untilMs });
  }

  timeToLive(client: Client, id: bigint, hasKeys = true): Promise<unknown> {
    const { model } = this.#context.modelHistory;
    const operation: Operation<api.LeaseTimeToLiveResponse> = {
      method: 'Lease/LeaseTimeToLive',
      request: api.leaseTimeToLiveRequest.encode({ ID: id, keys: hasKeys }),
      text: `Lease/LeaseTimeToLive ${id}${hasKeys ? ' with its keys' : ''}`,
      response: api.leaseTimeToLiveResponse,
      isPermitted: requiresLeaseAccess(id, false),
    };
    return client.call(operation, (completed) => {
      const { reply } = completed;
      if (client.isRejectedLocally(operation, completed)) return;
      const { TTL, grantedTTL, keys = [] } = reply.answer ?? {};
      const isCorrect = (state: State): boolean =>
        TTL === -1
          ? !state.leases.has(id)
          : state.leases.get(id) === grantedTTL &&
            `${keys.toSorted()}` === `${hasKeys ? model.keysOf(id, state) : []}`;
      if (!statesRead(completed).some(isCorrect)) this.#reportMismatch(client, operation, reply);
    });
  }

  list(client: Client): Promise<unknown> {
    const operation: Operation<api.LeaseLeasesResponse> = {
      method: 'Lease/LeaseLeases',
      request: new Uint8Array(0),
      text: 'Lease/LeaseLeases',
      response: api.leaseLeasesResponse,
      isPermitted: (model, state, user) =>
        [...state.leases.keys()].every((id) => requiresLeaseAccess(id, false)(model, state, user)),
    };
    return client.call(operation, (completed) => {
      if (client.isRejectedLocally(operation, completed)) return;
      const ids = completed.reply.answer?.leases.map(({ ID }) => ID).sort();
      const isCorrect = ({ leases }: State): boolean => `${[...leases.keys()].sort()}` === `${ids}`;
      if (!statesRead(completed).some(isCorrect))
        this.#reportMismatch(client, operation, completed.reply);
    });
  }

  #addGuarantee(guarantee: LeaseGuarantee): void {
    this.#guarantees.push(guarantee);
    this.#checkExpiries();
  }

  /** Whether a lease exists in every history entry from `first` to `last`. */
  #existsThroughout(id: bigint, first: number, last: number): boolean {
    const entries = this.#context.modelHistory.entries.slice(first, last + 1);
    return first <= last && entries.every(({ state }) => state.leases.has(id));
  }

  #checkExpiries(): void {
    const { world } = this.#context;
    for (const { id, historyIndex, atMs } of this.#expiries) {
      const broken = this.#guarantees.filter(
        (each) =>
          each.id === id &&
          each.untilMs > atMs &&
          this.#existsThroughout(id, each.historyIndex, historyIndex),
      );
      for (const { untilMs } of broken) {
        const detail = `lease ${id} expires ${Math.ceil(untilMs - atMs)} ms too early`;
        world.fail('no lease expires early', detail);
      }
    }
  }

  #reportMismatch(client: Client, { text }: Pick<Operation, 'text'>, reply: object): void {
    const detail = `${client.name} called ${text}, and received ${show(reply)}`;
    this.#context.world.fail('leases match the model', detail);
  }
}
