/** A simulated cluster with slow peer links, in virtual time. Clients reach their member without delay. */

import assert from 'node:assert/strict';
import { Rng } from '../../../src/lab/model/rng.ts';
import type { MessageType } from '../../../src/store/rpc/protobuf/message-type.ts';
import type { Member } from '../../../src/store/server/member/member.ts';
import { Hosts } from '../../rigs/network/hosts.ts';
import { type Link, perfectLink } from '../../rigs/network/wire.ts';
import { ActiveFaults } from '../../rigs/store-simulator/active-faults.ts';
import { Connection } from '../../rigs/store-simulator/connection.ts';
import { Machine, peerUrlOf } from '../../rigs/store-simulator/machine.ts';
import type { RandomThresholds } from '../../rigs/store-simulator/thresholds.ts';
import { World } from '../../rigs/store-simulator/world.ts';

export interface WanOptions {
  readonly size: number;
  /** The link between two addresses, which contain the names n1, n2, and so on. */
  readonly linkOf: (from: string, to: string) => Partial<Link>;
  readonly flags?: readonly string[];
  readonly seed?: number;
  readonly thresholds?: RandomThresholds;
}

export interface CallSettings {
  readonly metadata?: Connection['metadata'];
  readonly timeoutMs?: number;
}

export class WanCluster {
  readonly world: World = new World();
  readonly machines: Machine[] = [];
  readonly hosts: Hosts;
  readonly #options: WanOptions;
  readonly #rng: Rng;

  constructor(options: WanOptions) {
    this.#options = options;
    this.#rng = new Rng(options.seed ?? 1);
    this.hosts = new Hosts(this.world.clock, this.#rng, 0.2, {
      linkOf: (from, to) => ({ ...perfectLink, ...options.linkOf(from, to) }),
    });
  }

  /** Bootstraps a cluster, and resolves when all members are ready. */
  static async bootstrap(options: WanOptions): Promise<WanCluster> {
    const cluster = new WanCluster(options);
    for (let count = 0; count < options.size; count++) cluster.add(options.size).start();
    await cluster.until('bootstrap', () =>
      cluster.machines.every(({ process }) => process?.isReady),
    );
    return cluster;
  }

  /** Adds a simulated host, without starting it. Its `--initial-cluster` lists `size` members. */
  add(size: number): Machine {
    const { world, hosts } = this;
    const { flags = [] } = this.#options;
    const name = `n${this.machines.length + 1}`;
    const all = Array.from({ length: size }, (_, at) => `n${at + 1}=${peerUrlOf(`n${at + 1}`)}`);
    const machine = new Machine({
      name,
      world,
      hosts,
      activeFaults: new ActiveFaults(world.clock, 0),
      seed: this.#rng.seed(),
      diskMs: 1,
      flags: [`--initial-cluster=${all}`, ...flags],
      thresholds: this.#options.thresholds ?? {},
      onEffects: () => {},
    });
    machine.isBusy = false;
    this.machines.push(machine);
    return machine;
  }

  get nowMs(): number {
    return this.world.clock.now();
  }

  /** The machines, with the leader first. */
  get byRole(): [leader: Machine, follower: Machine, ...others: Machine[]] {
    const leads = ({ process }: Machine): number =>
      Number(process?.frontend?.member.replica.status().role === 'leader');
    const [leader, follower, ...others] = this.machines.toSorted((a, b) => leads(b) - leads(a));
    assert.ok(leader && follower && leads(leader), 'expected a leader and a follower');
    return [leader, follower, ...others];
  }

  async until(what: string, isOver: () => boolean | undefined, ms = 60_000): Promise<void> {
    const isInTime = await this.world.until(() => isOver() === true, ms);
    assert.equal(this.world.violation, null);
    assert.ok(isInTime, `${what} took over ${ms} ms:\n${this.world.trace.slice(-30).join('\n')}`);
  }

  async advance(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms;
    this.world.clock.after(ms, () => {});
    await this.until('time', () => this.nowMs >= untilMs, ms + 1);
  }

  /** Starts a unary call. */
  begin(
    machine: Machine,
    path: string,
    request: Uint8Array,
    { metadata = {}, timeoutMs = Number.POSITIVE_INFINITY }: CallSettings = {},
  ): Promise<Buffer> {
    const { process } = machine;
    assert.ok(process?.frontend, `${machine.name} is not serving clients`);
    const connection = new Connection(process, process.frontend, Number.POSITIVE_INFINITY);
    connection.metadata = metadata;
    return new Promise((resolve, reject) => {
      const sender = connection.call(path.startsWith('/') ? path : `/etcdserverpb.${path}`, {
        credentials: null,
        timeoutMs,
        onMessage: resolve,
        onEnd: (error) => error && reject(new Error(`${path}: ${error.message}`)),
      });
      sender.send(request, true);
    });
  }

  /** Advances virtual time until a promise is settled, which must happen within `ms`. */
  async within<Value>(ms: number, promise: Promise<Value>, what = 'a call'): Promise<Value> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await this.until(what, () => isSettled, ms);
    return await promise;
  }

  /** Makes a unary call that must complete within `ms`. */
  async call<Response extends object>(
    ms: number,
    machine: Machine,
    path: string,
    request: Uint8Array,
    responseType: MessageType<Response>,
  ): Promise<Response> {
    return responseType.decode(await this.within(ms, this.begin(machine, path, request), path));
  }
}

export function memberAt({ name, process }: Machine): Member {
  assert.ok(process?.frontend, `${name} is not serving clients`);
  return process.frontend.member;
}
