/** Executes the steps of a plan. */

import { headerResponse } from '../../../store/api/kv.ts';
import * as api from '../../../store/api/maintenance.ts';
import { Client, isError, type Scene } from './client.ts';
import type { Cluster } from './cluster.ts';
import { type Caller, Connection } from './connection.ts';
import { Dice } from './dice.ts';
import { LeaseCalls } from './lease-calls.ts';
import { LockCalls } from './lock-calls.ts';
import { lockNames } from './locks-model.ts';
import type { Life } from './machine.ts';
import { operationsIn } from './model.ts';
import * as operations from './operations.ts';
import {
  addMember,
  askHash,
  askStatus,
  disarm,
  logIn,
  plainCall,
  streamedRange,
} from './other-calls.ts';
import type { Step, StepKind } from './plan.ts';
import { Requests } from './requests.ts';
import { WatchStream } from './watch-stream.ts';
import type { Reached } from './world.ts';

const userNames = ['root', 'ann', 'bob'];
const roleNames = ['root', 'ann', 'bob', 'shared'];

/** The modes that mark the start of background work. */
const changes: readonly Reached[] = [
  'tables are purged',
  'a command waits between steps',
  'a part of the counts is divided',
  'a deletion is deferred',
  'a deletion is carried out after its compaction',
  'a member installs a snapshot',
];

export const allKeys = { key: '\0', rangeEnd: '\0' } as const;

export const asRoot: Caller = { user: 'root' };

/** The random sources and clients that a step can use. */
interface Means {
  readonly dice: Dice;
  readonly requests: Requests;
  readonly client: Client;
  /** A client with all permissions. */
  readonly root: Client;
  /** Returns a client with the same credentials on a random member, or null if no member is serving. */
  readonly elsewhere: () => Client | null;
}

export class Workload {
  readonly leases: LeaseCalls;
  readonly locks: LockCalls;
  streams: WatchStream[] = [];
  /** How many steps are filling the disks. */
  floods = 0;
  readonly #scene: Scene;
  readonly #cluster: Cluster;
  /** The open connections to each process. Some of their clients read slowly. */
  readonly #connections = new WeakMap<Life, Connection[]>();
  readonly #tokens = new Map<string, string>();
  #isSpareAsked = false;

  constructor(scene: Scene, cluster: Cluster) {
    this.#scene = scene;
    this.#cluster = cluster;
    this.leases = new LeaseCalls(scene);
    this.locks = new LockCalls(scene);
  }

  take({ number, kind, seed }: Omit<Step, 'atMs'>): void {
    const dice = new Dice(seed);
    const cluster = this.#cluster;
    switch (kind) {
      case 'kill':
      case 'stop':
      case 'pause':
      case 'partition':
      case 'breakDisk':
      case 'wipe':
      case 'forgetSize':
        return cluster[kind](dice);
      case 'lurk':
        return this.#lurk(number, dice);
    }
    const connection = this.#connect(dice);
    if (connection === null) return;
    const [scene, step] = [this.#scene, `step ${number}`];
    const caller = this.#caller(dice);
    const means: Means = {
      dice,
      requests: new Requests(dice, this.#scene.plan, scene.ledger.model),
      client: new Client(scene, connection, caller, step),
      elsewhere: () => {
        const other = this.#connect(dice);
        return other && new Client(scene, other, caller, step);
      },
      root: new Client(scene, connection, this.#scene.plan.hasUsers ? asRoot : null, step),
    };
    this.#call(kind, means).catch((error: unknown) => scene.world.noteThrown(error));
  }

  /** Runs a step just as some member starts background work, which a random time would rarely hit. */
  #lurk(number: number, dice: Dice): void {
    const kind = dice.one([
      'keepWriting',
      'keepWriting',
      'keepWriting',
      'kill',
      'compact',
      'watch',
      'range',
    ] as const);
    this.#scene.world.lurk(dice.one(changes), () => {
      for (const seed of dice.some(kind === 'keepWriting' ? 3 : 1, () => dice.seed()))
        this.take({ number, kind, seed });
    });
  }

  /** Returns a connection to a random member, or null if no member is serving. */
  #connect(dice: Dice): Connection | null {
    const serving = this.#cluster.machines.flatMap(({ life }) => (life?.offer ? [life] : []));
    const [life, at] = [dice.one(serving), dice.below(4)];
    if (!life?.offer) return null;
    const connections = this.#connections.get(life) ?? [];
    this.#connections.set(life, connections);
    if (!connections[at]?.isOpen)
      connections[at] = new Connection(life, life.offer, at === 0 ? 200 : 1e6);
    return connections[at]?.isOpen ? connections[at] : null;
  }

  #caller(dice: Dice): Caller | null {
    if (!this.#scene.plan.hasUsers || dice.chance(0.05)) return null;
    const user = dice.one(['root', 'root', ...userNames]);
    return { user, token: dice.chance(0.5) ? this.#tokens.get(user) : undefined };
  }

  async #call(kind: StepKind, means: Means): Promise<unknown> {
    const { dice, requests, client, root } = means;
    this.streams = this.streams.filter(({ isOpen }) => isOpen);
    switch (kind) {
      case 'put':
        return client.write(operations.put(requests.put()));
      case 'fill':
        return root.write(operations.transaction(requests.fill()));
      case 'delete':
        return client.write(operations.deletion(requests.deletion()));
      case 'transact':
      case 'readInTransaction': {
        const request = requests.transaction(kind !== 'transact');
        return operationsIn(request).every(({ requestRange }) => requestRange)
          ? client.read(operations.readInTransaction(request))
          : client.write(operations.transaction(request));
      }
      case 'compact':
        return client.write(operations.compaction(requests.revision(), dice.chance(0.3)));
      case 'clear':
        return clearAndWrite(means);
      case 'keepWriting':
        return keepWriting(means);
      case 'overload':
        return overload(means);
      case 'flood':
        this.floods++;
        return flood(means, Math.min(...(this.#scene.plan.capacities ?? []))).finally(
          () => this.floods--,
        );
      case 'range':
        return client.read(operations.range(requests.range()));
      case 'streamRange':
        return client.read(streamedRange(requests.range()));
      case 'status':
        return askStatus(root);
      case 'watch':
        return this.streams.push(new WatchStream(client, requests.watches()));
      case 'askProgress':
        return dice.one(this.streams)?.askProgress();
      case 'cancelWatch':
        return dice.one(this.streams)?.cancelOne();
      case 'stall':
        return client.connection.stall(dice.between(10, 2000));
      case 'grant':
        return this.#grant(means);
      case 'grantLong':
        return this.leases.grant(root, 0n, 600);
      case 'revoke':
        return client.write(operations.revocation(requests.lease()));
      case 'renew':
        return this.leases.renew(client, requests.lease());
      case 'askLeases':
        return dice.chance(0.8)
          ? this.leases.timeToLive(client, requests.lease())
          : this.leases.list(client);
      case 'lock':
      case 'lead':
        return this.#compete(kind, means);
      case 'askLeader':
        return this.locks.askLeader(client, dice.one(lockNames));
      case 'observe':
        return this.locks.observe(client, dice.one(lockNames));
      case 'inspect':
        return this.#inspect(means);
      case 'setUpUsers':
        return setUpUsers(root);
      case 'changeUsers':
        await (dice.chance(0.8) ? root : client).write(drawUsersChange(means));
        return client.read(operations.authStatus);
      case 'logIn':
        return this.#logIn(client, dice.one(userNames));
      case 'moveLeader':
        return this.#moveLeader(means);
      default:
        return this.#addMember(means);
    }
  }

  /** Grants a lease. Some clients renew it just as it expires. Others renew early, and then transfer leadership. */
  async #grant(means: Means): Promise<void> {
    const { dice, requests, client, root } = means;
    const { world } = this.#scene;
    const id = dice.chance(0.3) ? 0n : requests.leaseId();
    const ttl = dice.one([1, 2, 2, 3, 4, 600]);
    await this.leases.grant(client, id, ttl);
    if (id === 0n || ttl > 4) return;
    const renew = (): void => void (client.connection.isOpen && this.leases.renew(client, id));
    if (!dice.chance(0.4)) return void world.clock.after(1000 * ttl + dice.below(250), renew);
    if (ttl < 3) return;
    // The leader does not log this renewal of a long lease, because it comes soon after the grant.
    world.clock.after(900, renew);
    world.clock.after(1000, () => {
      if (root.connection.isOpen && !world.isCalm) void this.#moveLeader(means);
    });
  }

  async #compete(
    kind: 'lock' | 'lead',
    { dice, requests, client, elsewhere }: Means,
  ): Promise<void> {
    const lease = dice.chance(0.15) ? 0n : requests.lease();
    if (lease !== 0n && !this.#scene.ledger.model.state.leases.has(lease) && dice.chance(0.9))
      await this.leases.grant(client, lease, dice.one([2, 600, 600]));
    const wish = { name: dice.one(lockNames), lease, value: dice.one(['one', 'other']) };
    if (!this.#scene.world.isCalm) await this.locks[kind](client, wish, dice, elsewhere);
  }

  /** Sends a hash, alarm or lease request right after a write, which the member may not have applied yet. */
  async #inspect({ dice, requests, root }: Means): Promise<unknown> {
    const lease = requests.lease();
    await root.write(
      dice.chance(0.3) ? operations.revocation(lease) : operations.put(requests.put()),
    );
    if (this.#scene.world.isCalm) return;
    return dice.one([
      () => askHash(root, 'Hash'),
      () => askHash(root, 'HashKV'),
      () => disarm(root),
      () => this.leases.renew(root, lease),
      () => this.leases.timeToLive(root, lease, false),
    ])();
  }

  async #logIn(client: Client, user: string): Promise<void> {
    const token = await logIn(client, user);
    if (token !== undefined) this.#tokens.set(user, token);
  }

  #moveLeader({ dice, root }: Means): Promise<unknown> {
    const targetID = dice.one(this.#cluster.machines).life?.offer?.member.id ?? 0n;
    const request = api.moveLeaderRequest.encode({ targetID });
    const call = root.call(plainCall('Maintenance/MoveLeader', request, headerResponse));
    return call.finally(this.#cluster.troubles.begin(root.connection.life.name));
  }

  async #addMember({ dice, root }: Means): Promise<void> {
    if (this.#isSpareAsked) return;
    this.#isSpareAsked = true;
    const { spare } = this.#cluster;
    const isLearner = dice.chance(0.5) || !this.#cluster.mayLose(spare);
    spare.isVoter = !isLearner;
    const { answer } = await addMember(root, spare.peerUrl, isLearner);
    if (answer === undefined) return;
    this.#scene.world.reach('a member is added');
    this.#cluster.startSpare();
  }
}

/** Puts one key after the other, so that commands interleave with the background work that is under way. */
async function keepWriting({ dice, requests, root }: Means): Promise<void> {
  for (let left = dice.between(5, 30); left > 0 && root.connection.isOpen; left--) {
    const { error } = await root.write(operations.put(requests.put()));
    // Without a majority, each call takes seconds, and the audit waits for the last.
    if (error && root.scene.world.isCalm) return;
  }
}

/** Sends puts with a short timeout, faster than they can be applied. Those that are rejected must have no effect. */
async function overload({ dice, requests, root }: Means): Promise<void> {
  const { world } = root.scene;
  const timeoutMs = dice.between(50, 300);
  for (let round = 0; round < 20 && root.connection.isOpen; round++) {
    dice.some(50, () => root.write({ ...operations.put(requests.put()), timeoutMs }));
    await world.sleep(10);
  }
}

/** Puts values until a disk is full. Then it often deletes keys and compacts. */
async function flood(means: Means, capacityBytes: number): Promise<void> {
  const { dice, requests, root } = means;
  const { world, plan, ledger } = root.scene;
  const mostBytes = Math.floor(Math.min(0.8 * plan.maxRequestBytes, capacityBytes / 30));
  const [drawnBytes, prefix] = [dice.between(30, mostBytes), `c/flood${dice.below(3)}/`];
  const padding = dice.bytes(dice.chance(0.3) ? drawnBytes : 0).toString('latin1');
  const lease = ledger.model.state.leases.size > 0 && dice.chance(0.2) ? requests.lease() : 0n;
  const overwrites = dice.chance(0.3);
  let count = 0;
  const write = async (): Promise<void> => {
    while (count < 4000 && root.connection.isOpen && !world.isCalm) {
      // Small pairs alone would take long to fill a disk.
      const pairBytes = count < 1000 ? drawnBytes : mostBytes;
      const perWrite = Math.max(1, Math.min(100, Math.floor(mostBytes / (pairBytes + 40))));
      const keys = dice.some(
        perWrite,
        () => prefix + (overwrites ? count++ % 100 : count++) + padding,
      );
      const request = requests.putAll(keys, pairBytes - padding.length, lease);
      const { error } = await root.write(operations.transaction(request));
      if (error && !isError(error, 'tooManyRequests')) return;
      if (error) await world.sleep(100);
    }
  };
  await Promise.all(dice.some(dice.one([1, 1, 4, 16]), write));
  if (dice.chance(0.5) && !world.isCalm) await clearAndWrite(means);
}

/** Frees most of the space while puts go on. */
async function clearAndWrite(means: Means): Promise<unknown> {
  const { dice, requests, root } = means;
  await root.write(
    operations.deletion({ ...(dice.chance(0.7) ? allKeys : requests.keys()), prevKv: false }),
  );
  const { answer } = await root.write(operations.put(requests.put()));
  const compaction = operations.compaction(answer?.header?.revision ?? 1, false);
  return await Promise.all([root.write(compaction), dice.chance(0.7) && keepWriting(means)]);
}

async function setUpUsers(root: Client): Promise<void> {
  const change = (...call: Parameters<typeof operations.usersChange>): Promise<unknown> =>
    root.write(operations.usersChange(...call));
  await Promise.all(userNames.map((user) => change('UserAdd', { user })));
  await Promise.all(roleNames.map((role) => change('RoleAdd', { role })));
  await Promise.all([
    ...userNames.map((user) => change('UserGrantRole', { user, role: user })),
    change('RoleGrantPermission', {
      role: 'ann',
      permission: { permType: 2, key: 'a/', range_end: 'c' },
    }),
    change('RoleGrantPermission', {
      role: 'bob',
      permission: { permType: 2, key: 'b/', range_end: '\0' },
    }),
  ]);
  await change('AuthEnable', {});
}

function drawUsersChange({ dice, requests }: Means): operations.Write {
  const { key, rangeEnd } = dice.chance(0.5) ? requests.keys() : { key: 'a/', rangeEnd: 'c' };
  const method = dice.one([
    ...operations.usersMethods,
    'AuthEnable',
    'RoleGrantPermission',
    'UserGrantRole',
  ]);
  const permission = { permType: dice.below(3), key, range_end: rangeEnd };
  return operations.usersChange(method, {
    user: dice.one(userNames),
    role: dice.one(roleNames),
    permission,
  });
}
