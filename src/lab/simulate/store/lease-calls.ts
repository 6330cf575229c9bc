/** Grants, renews and reads leases, and checks that none expires before the TTL that was returned to its client. */

import * as api from '../../../store/api/lease.ts';
import { type Client, type Reply, type Scene, statesRead } from './client.ts';
import type { State } from './model.ts';
import { byLease, grant, type Operation } from './operations.ts';
import { show } from './world.ts';

/** A guarantee to a client that a lease lasts until `untilMs`. */
interface Assurance {
  readonly id: bigint;
  /** The index of the history entry from which the guarantee holds. */
  readonly moment: number;
  readonly untilMs: number;
}

export class LeaseCalls {
  readonly #scene: Scene;
  readonly #assurances: Assurance[] = [];
  readonly #expiries: { readonly id: bigint; readonly moment: number; readonly atMs: number }[] =
    [];

  constructor(scene: Scene) {
    const { world, ledger } = scene;
    this.#scene = scene;
    ledger.onExpired = (id) => {
      world.tell(`  lease ${id} expires`);
      world.reach('a lease expires');
      this.#expiries.push({ id, moment: ledger.now, atMs: world.clock.now() });
      this.#judgeExpiries();
    };
  }

  async grant(client: Client, id: bigint, ttl: number): Promise<Reply<unknown>> {
    const startMs = this.#scene.world.clock.now();
    const reply = await client.write(grant(id, ttl));
    const { answer } = reply;
    if (answer && answer.TTL < Math.max(2, ttl)) this.#wrong(client, grant(id, ttl), answer);
    if (answer) this.#noteGrant(answer, startMs);
    return reply;
  }

  #noteGrant(answer: { readonly ID: bigint; readonly TTL: number }, startMs: number): void {
    // Find the history entry of the last grant of this ID.
    const has = this.#scene.ledger.moments.map(({ state }) => state.leases.has(answer.ID));
    const moment = has.lastIndexOf(false, has.lastIndexOf(true)) + 1;
    // A later grant of the same id may have a shorter TTL.
    if (this.#scene.ledger.moments[moment]?.state.leases.get(answer.ID) !== answer.TTL) return;
    this.#assure({ id: answer.ID, moment, untilMs: startMs + 1000 * answer.TTL });
  }

  renew(client: Client, id: bigint): Promise<Reply<api.LeaseKeepAliveResponse>> {
    const { world, ledger } = this.#scene;
    const [moment, startMs] = [ledger.now, world.clock.now()];
    const operation: Operation<api.LeaseKeepAliveResponse> = {
      method: 'Lease/LeaseKeepAlive',
      request: api.leaseRequest.encode({ ID: id }),
      text: `Lease/LeaseKeepAlive ${id}`,
      response: api.leaseKeepAliveResponse,
      isPermitted: byLease(id, true),
    };
    return client.call(operation, (ended) => {
      const { reply, since } = ended;
      if (client.isRefusedEarly(operation, ended)) return;
      const ttl = reply.answer?.TTL;
      const wasGone = since.some(({ leases }) => !leases.has(id));
      // A lease that is already expiring cannot be renewed.
      const isAssured = this.#assurances.some(
        (each) =>
          each.id === id &&
          this.#lasts(id, each.moment, ledger.now) &&
          each.untilMs > world.clock.now(),
      );
      // Until its renewal is in the log, a long lease gets a shorter TTL.
      const leastLongTtl = Math.floor(client.connection.life.thresholds.longLeaseMs / 1000);
      const isGranted = ({ leases }: State): boolean =>
        ttl === leastLongTtl ? (leases.get(id) ?? 0) >= ttl : leases.get(id) === ttl;
      const read = statesRead(ended);
      const isRight =
        ttl === 0 ? read.some(({ leases }) => !leases.has(id) || !isAssured) : read.some(isGranted);
      if (!isRight) this.#wrong(client, operation, reply);
      else if (ttl && !wasGone) this.#assure({ id, moment, untilMs: startMs + 1000 * ttl });
      else if (ttl) this.#judgeLateRenewal(id, moment, startMs + 1000 * ttl, since);
    });
  }

  /**
   * Handles a lease that ended during its renewal. Unless the ID was granted again, the renewal's TTL still applies.
   */
  #judgeLateRenewal(id: bigint, moment: number, untilMs: number, since: readonly State[]): void {
    const has = since.map(({ leases }) => leases.has(id));
    if (has.lastIndexOf(true) < has.indexOf(false)) this.#assure({ id, moment, untilMs });
  }

  timeToLive(client: Client, id: bigint, hasKeys = true): Promise<unknown> {
    const { model } = this.#scene.ledger;
    const operation: Operation<api.LeaseTimeToLiveResponse> = {
      method: 'Lease/LeaseTimeToLive',
      request: api.leaseTimeToLiveRequest.encode({ ID: id, keys: hasKeys }),
      text: `Lease/LeaseTimeToLive ${id}${hasKeys ? ' with its keys' : ''}`,
      response: api.leaseTimeToLiveResponse,
      isPermitted: byLease(id, false),
    };
    return client.call(operation, (ended) => {
      const { reply } = ended;
      if (client.isRefusedEarly(operation, ended)) return;
      const { TTL, grantedTTL, keys = [] } = reply.answer ?? {};
      const isRight = (state: State): boolean =>
        TTL === -1
          ? !state.leases.has(id)
          : state.leases.get(id) === grantedTTL &&
            `${keys.toSorted()}` === `${hasKeys ? model.keysOf(id, state) : []}`;
      if (!statesRead(ended).some(isRight)) this.#wrong(client, operation, reply);
    });
  }

  list(client: Client): Promise<unknown> {
    const operation: Operation<api.LeaseLeasesResponse> = {
      method: 'Lease/LeaseLeases',
      request: new Uint8Array(0),
      text: 'Lease/LeaseLeases',
      response: api.leaseLeasesResponse,
      isPermitted: (model, state, user) =>
        [...state.leases.keys()].every((id) => byLease(id, false)(model, state, user)),
    };
    return client.call(operation, (ended) => {
      if (client.isRefusedEarly(operation, ended)) return;
      const ids = ended.reply.answer?.leases.map(({ ID }) => ID).sort();
      const isRight = ({ leases }: State): boolean => `${[...leases.keys()].sort()}` === `${ids}`;
      if (!statesRead(ended).some(isRight)) this.#wrong(client, operation, ended.reply);
    });
  }

  #assure(assurance: Assurance): void {
    this.#assurances.push(assurance);
    this.#judgeExpiries();
  }

  /** Whether a lease exists in every history entry from `first` to `last`. */
  #lasts(id: bigint, first: number, last: number): boolean {
    const moments = this.#scene.ledger.moments.slice(first, last + 1);
    return first <= last && moments.every(({ state }) => state.leases.has(id));
  }

  #judgeExpiries(): void {
    for (const { id, moment, atMs } of this.#expiries) {
      const broken = this.#assurances.find(
        (each) => each.id === id && each.untilMs > atMs && this.#lasts(id, each.moment, moment),
      );
      if (broken === undefined) continue;
      const detail = `lease ${id} expires ${Math.ceil(broken.untilMs - atMs)} ms too early`;
      this.#scene.world.break('no lease expires early', detail);
    }
  }

  #wrong(client: Client, { text }: Pick<Operation, 'text'>, reply: object): void {
    const detail = `${client.name} called ${text}, and received ${show(reply)}`;
    this.#scene.world.break('leases match the model', detail);
  }
}
