/** Clients that keep using a healthy cluster. Each of their RPCs must succeed within a time limit. */

import { putRequest, rangeRequest } from '../../../src/store/api/kv.ts';
import { watchCreateRequest } from '../../../src/store/api/watch.ts';
import { Client, type Reply, type RunContext } from './client.ts';
import { Connection } from './connection.ts';
import type { LeaseCalls } from './lease-calls.ts';
import type { Machine } from './machine.ts';
import { responseLimitMs } from './network.ts';
import { put, range } from './operations.ts';
import { WatchStream } from './watch-stream.ts';
import { allKeys, rootCredentials } from './workload.ts';

/** The interval at which a client repeats its put, watch check and read. */
const roundMs = 1000;

/** The clients that are connected to one member. */
export class SteadyClients {
  readonly root: Client;
  readonly #context: RunContext;
  readonly #name: string;
  readonly #responseLimitMs: number;
  readonly #watch: WatchStream;
  readonly #loops: Promise<void>[] = [];
  #isOver = false;

  /** @throws Error if the member is not serving clients */
  constructor(context: RunContext, { name, process }: Machine) {
    if (!process?.frontend) throw new Error(`${name} is not serving clients`);
    const connection = new Connection(process, process.frontend, 1e9);
    this.root = new Client(
      context,
      connection,
      context.plan.hasUsers ? rootCredentials : null,
      'the liveness test',
    );
    this.#context = context;
    this.#name = name;
    this.#responseLimitMs = responseLimitMs(context.plan.network);
    this.#watch = new WatchStream(this.root, [watchCreateRequest.create(allKeys)]);
  }

  /**
   * Returns an RPC's response, and fails the run if the RPC fails or exceeds the time limit.
   *
   * @param loadMs extra time allowed for large values that are queued ahead of the request
   */
  async expectSuccess<Response>(
    what: string,
    loadMs: number,
    call: Promise<Reply<Response>>,
  ): Promise<Response | undefined> {
    const { world } = this.#context;
    const name = `${what} at ${this.#name}`;
    const { answer, error } = await world.within(name, this.#responseLimitMs + loadMs, call);
    if (error) world.fail('the cluster makes progress', `${name} fails: ${error.message}`);
    return answer;
  }

  /** Puts a key within the time limit, and resolves to the resulting revision. */
  async put(key: string, value: string, loadMs: number): Promise<number> {
    const call = this.root.write(put(putRequest.create({ key, value })));
    return (await this.expectSuccess('a put', loadMs, call))?.header?.revision ?? 0;
  }

  /** Waits until the watch has received the event of the given revision, and fails the run if that takes too long. */
  awaitEvent(revision: number, loadMs: number): Promise<void> {
    const { world } = this.#context;
    const seen = world.when(() => this.#watch.hasSeen(revision));
    return world.within(`an event at ${this.#name}`, this.#responseLimitMs + loadMs, seen);
  }

  /**
   * Repeats a put, a watch check and a read until `stop` is called. `loadMs` is extra time for requests that queue
   * behind large values. Reads on the leader do not get this extra time.
   */
  keepWorking(loadMs: number, isLeader: boolean): void {
    const key = `small/${this.#name}`;
    const read = range(rangeRequest.create({ key }));
    this.#repeat(roundMs, async () => {
      await this.awaitEvent(await this.put(key, '', loadMs), loadMs);
      await this.expectSuccess('a read', isLeader ? 0 : loadMs, this.root.read(read));
    });
  }

  /**
   * Grants a lease, and keeps renewing it in the background until `stop` is called. Renewals get no extra time when
   * large values are in flight. Because each renewal completes before the previous TTL runs out, the lease must never
   * expire. If it does, `LeaseCalls` fails the run.
   */
  async keepLease(leases: LeaseCalls, id: bigint, isLong: boolean): Promise<void> {
    const ttl = Math.max(2, Math.ceil((2 * this.#responseLimitMs) / 1000));
    // Allow extra time to renew a long lease. The renewal waits for its log entry to commit, for up to one second or
    // for two round trips.
    const loggingMs = isLong ? 1000 + this.#responseLimitMs : 0;
    // A grant with a chosen ID ends with a renewal: see `confirmGrant`.
    await this.expectSuccess('a grant', loggingMs, leases.grant(this.root, id, isLong ? 600 : ttl));
    // etcd's clients renew after a third of the TTL.
    this.#repeat((1000 * ttl) / 3, () =>
      this.expectSuccess('a renewal', loggingMs, leases.renew(this.root, id)),
    );
  }

  #repeat(everyMs: number, round: () => Promise<unknown>): void {
    const loop = async (): Promise<void> => {
      while (!this.#isOver) await Promise.all([round(), this.#context.world.sleep(everyMs)]);
    };
    this.#loops.push(loop());
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
    this.root.connection.destroy();
  }
}
