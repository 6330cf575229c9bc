/** Executes the steps of a plan. */

import { Rng } from '../../../src/lab/model/rng.ts';
import { headerResponse } from '../../../src/store/api/kv.ts';
import * as api from '../../../src/store/api/maintenance.ts';
import { Client, isError, type RunContext } from './client.ts';
import type { Cluster } from './cluster.ts';
import { Connection, type Credentials } from './connection.ts';
import { LeaseCalls } from './lease-calls.ts';
import { LockCalls } from './lock-calls.ts';
import { lockNames } from './locks-model.ts';
import type { MemberProcess } from './machine.ts';
import { operationsIn } from './model.ts';
import * as operations from './operations.ts';
import {
  addMember,
  checkHash,
  checkStatus,
  disarmNoSpace,
  logIn,
  streamedRange,
  uncheckedCall,
} from './other-calls.ts';
import type { Step, StepKind } from './plan.ts';
import { Requests } from './requests.ts';
import { WatchStream } from './watch-stream.ts';
import type { CoveragePoint } from './world.ts';

const userNames = ['root', 'ann', 'bob'];
const roleNames = ['root', 'ann', 'bob', 'shared'];

/** The coverage points that indicate that a member has started background work. */
const backgroundModes: readonly CoveragePoint[] = [
  'tables are purged',
  'a command waits between steps',
  'a key count bucket is split',
  'a deletion is deferred',
  'a deferred deletion runs after its compaction',
  'a member installs a snapshot',
];

export const allKeys = { key: '\0', rangeEnd: '\0' } as const;

export const rootCredentials: Credentials = { user: 'root' };

/** The random sources and clients that a step can use. */
interface StepContext {
  readonly rng: Rng;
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
  /** The number of running `flood` steps, which write until a disk is full. */
  floods = 0;
  readonly #context: RunContext;
  readonly #cluster: Cluster;
  /** The open client connections to each member process. The first connection of each reads slowly. */
  readonly #connections = new WeakMap<MemberProcess, Connection[]>();
  readonly #tokens = new Map<string, string>();
  #isSpareRequested = false;

  constructor(context: RunContext, cluster: Cluster) {
    this.#context = context;
    this.#cluster = cluster;
    this.leases = new LeaseCalls(context);
    this.locks = new LockCalls(context);
  }

  runStep({ number, kind, seed }: Omit<Step, 'atMs'>): void {
    const rng = new Rng(seed);
    const cluster = this.#cluster;
    switch (kind) {
      case 'kill':
      case 'stop':
      case 'pause':
      case 'partition':
      case 'breakDisk':
      case 'wipe':
      case 'forgetSize':
        return cluster[kind](rng);
      case 'onBackgroundWork':
        return this.#runOnBackgroundWork(number, rng);
    }
    const connection = this.#connect(rng);
    if (connection === null) return;
    const [context, step] = [this.#context, `step ${number}`];
    const credentials = this.#randomCredentials(rng);
    const stepContext: StepContext = {
      rng,
      requests: new Requests(rng, this.#context.plan, context.modelHistory.model),
      client: new Client(context, connection, credentials, step),
      elsewhere: () => {
        const other = this.#connect(rng);
        return other && new Client(context, other, credentials, step);
      },
      root: new Client(
        context,
        connection,
        this.#context.plan.hasUsers ? rootCredentials : null,
        step,
      ),
    };
    this.#call(kind, stepContext).catch((error: unknown) => context.world.recordException(error));
  }

  /** Runs a step at the moment when some member starts background work. A randomly timed step would rarely do so. */
  #runOnBackgroundWork(number: number, rng: Rng): void {
    const kind = rng.pick([
      'keepWriting',
      'keepWriting',
      'keepWriting',
      'kill',
      'compact',
      'watch',
      'range',
    ] as const);
    this.#context.world.onNextReach(rng.pick(backgroundModes), () => {
      for (const seed of rng.times(kind === 'keepWriting' ? 3 : 1, () => rng.seed()))
        this.runStep({ number, kind, seed });
    });
  }

  /** Returns a connection to a random member, or null if no member is serving. */
  #connect(rng: Rng): Connection | null {
    const serving = this.#cluster.machines.flatMap(({ process }) =>
      process?.frontend ? [process] : [],
    );
    const [process, at] = [rng.pick(serving), rng.below(4)];
    if (!process?.frontend) return null;
    const connections = this.#connections.get(process) ?? [];
    this.#connections.set(process, connections);
    if (!connections[at]?.isOpen)
      connections[at] = new Connection(process, process.frontend, at === 0 ? 200 : 1e6);
    return connections[at]?.isOpen ? connections[at] : null;
  }

  #randomCredentials(rng: Rng): Credentials | null {
    if (!this.#context.plan.hasUsers || rng.chance(0.05)) return null;
    const user = rng.pick(['root', 'root', ...userNames]);
    return { user, token: rng.chance(0.5) ? this.#tokens.get(user) : undefined };
  }

  async #call(kind: StepKind, stepContext: StepContext): Promise<unknown> {
    const { rng, requests, client, root } = stepContext;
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
        return client.write(operations.compaction(requests.revision(), rng.chance(0.3)));
      case 'clear':
        return clearAndWrite(stepContext);
      case 'keepWriting':
        return keepWriting(stepContext);
      case 'overload':
        return overload(stepContext);
      case 'flood':
        this.floods++;
        return flood(stepContext, Math.min(...(this.#context.plan.capacities ?? []))).finally(
          () => this.floods--,
        );
      case 'range':
        return client.read(operations.range(requests.range()));
      case 'streamRange':
        return client.read(streamedRange(requests.range()));
      case 'status':
        return checkStatus(root);
      case 'watch':
        return this.streams.push(new WatchStream(client, requests.watches()));
      case 'askProgress':
        return rng.pick(this.streams)?.requestProgress();
      case 'cancelWatch':
        return rng.pick(this.streams)?.cancelOne();
      case 'stall':
        return client.connection.stall(rng.between(10, 2000));
      case 'grant':
        return this.#grant(stepContext);
      case 'grantLong':
        return this.leases.grant(root, 0n, 600);
      case 'revoke':
        return client.write(operations.revocation(requests.lease()));
      case 'renew':
        return this.leases.renew(client, requests.lease());
      case 'askLeases':
        return rng.chance(0.8)
          ? this.leases.timeToLive(client, requests.lease())
          : this.leases.list(client);
      case 'lock':
      case 'lead':
        return this.#compete(kind, stepContext);
      case 'askLeader':
        return this.locks.queryLeader(client, rng.pick(lockNames));
      case 'observe':
        return this.locks.observe(client, rng.pick(lockNames));
      case 'inspect':
        return this.#inspect(stepContext);
      case 'setUpUsers':
        return setUpUsers(root);
      case 'changeUsers':
        await (rng.chance(0.8) ? root : client).write(generateUsersChange(stepContext));
        return client.read(operations.authStatus);
      case 'logIn':
        return this.#logIn(client, rng.pick(userNames));
      case 'moveLeader':
        return this.#moveLeader(stepContext);
      default:
        return this.#addMember(stepContext);
    }
  }

  /**
   * Grants a lease. May then renew the lease at the moment of its expiry, or renew it early and transfer leadership.
   */
  async #grant(stepContext: StepContext): Promise<void> {
    const { rng, requests, client, root } = stepContext;
    const { world } = this.#context;
    const id = rng.chance(0.3) ? 0n : requests.leaseId();
    const ttl = rng.pick([1, 2, 2, 3, 4, 600]);
    await this.leases.grant(client, id, ttl);
    if (id === 0n || ttl > 4) return;
    const renew = (): void => void (client.connection.isOpen && this.leases.renew(client, id));
    if (!rng.chance(0.4)) return void world.clock.after(1000 * ttl + rng.below(250), renew);
    if (ttl < 3) return;
    // Renew so soon after the grant that the leader does not write the renewal to the log, then change the leader.
    world.clock.after(900, renew);
    world.clock.after(1000, () => {
      if (root.connection.isOpen && !world.isWorkloadOver) void this.#moveLeader(stepContext);
    });
  }

  async #compete(
    kind: 'lock' | 'lead',
    { rng, requests, client, elsewhere }: StepContext,
  ): Promise<void> {
    const lease = rng.chance(0.15) ? 0n : requests.lease();
    if (
      lease !== 0n &&
      !this.#context.modelHistory.model.state.leases.has(lease) &&
      rng.chance(0.9)
    )
      await this.leases.grant(client, lease, rng.pick([2, 600, 600]));
    const lockRequest = { name: rng.pick(lockNames), lease, value: rng.pick(['one', 'other']) };
    if (!this.#context.world.isWorkloadOver)
      await this.locks[kind](client, lockRequest, rng, elsewhere);
  }

  /** Sends a hash, alarm or lease request right after a write, which the member may not have applied yet. */
  async #inspect({ rng, requests, root }: StepContext): Promise<unknown> {
    const lease = requests.lease();
    await root.write(
      rng.chance(0.3) ? operations.revocation(lease) : operations.put(requests.put()),
    );
    if (this.#context.world.isWorkloadOver) return;
    return rng.pick([
      () => checkHash(root, 'Hash'),
      () => checkHash(root, 'HashKV'),
      () => disarmNoSpace(root),
      () => this.leases.renew(root, lease),
      () => this.leases.timeToLive(root, lease, false),
    ])();
  }

  async #logIn(client: Client, user: string): Promise<void> {
    const token = await logIn(client, user);
    if (token !== undefined) this.#tokens.set(user, token);
  }

  #moveLeader({ rng, root }: StepContext): Promise<unknown> {
    const targetID = rng.pick(this.#cluster.machines).process?.frontend?.member.id ?? 0n;
    const request = api.moveLeaderRequest.encode({ targetID });
    const call = root.call(uncheckedCall('Maintenance/MoveLeader', request, headerResponse));
    return call.finally(this.#cluster.activeFaults.begin(root.connection.process.name));
  }

  async #addMember({ rng, root }: StepContext): Promise<void> {
    if (this.#isSpareRequested) return;
    this.#isSpareRequested = true;
    const { spare } = this.#cluster;
    const isLearner = rng.chance(0.5) || !this.#cluster.mayLoseData(spare);
    spare.isVoter = !isLearner;
    const { answer } = await addMember(root, spare.peerUrl, isLearner);
    if (answer === undefined) return;
    this.#context.world.reach('a member is added');
    this.#cluster.startSpare();
  }
}

/** Puts keys sequentially, so that commands interleave with the background work that is under way. */
async function keepWriting({ rng, requests, root }: StepContext): Promise<void> {
  for (let left = rng.between(5, 30); left > 0 && root.connection.isOpen; left--) {
    const { error } = await root.write(operations.put(requests.put()));
    // Give up after the workload phase: without a quorum, each put takes seconds, which would delay the final checks.
    if (error && root.context.world.isWorkloadOver) return;
  }
}

/** Sends puts with a short timeout, faster than they can be applied. Those that are rejected must have no effect. */
async function overload({ rng, requests, root }: StepContext): Promise<void> {
  const { world } = root.context;
  const timeoutMs = rng.between(50, 300);
  for (let round = 0; round < 20 && root.connection.isOpen; round++) {
    rng.times(50, () => root.write({ ...operations.put(requests.put()), timeoutMs }));
    await world.sleep(10);
  }
}

/** Puts values until a disk is full, and then often deletes keys and compacts. */
async function flood(stepContext: StepContext, capacityBytes: number): Promise<void> {
  const { rng, requests, root } = stepContext;
  const { world, plan, modelHistory } = root.context;
  const maxBytes = Math.floor(Math.min(0.8 * plan.maxRequestBytes, capacityBytes / 30));
  const [randomPairBytes, prefix] = [rng.between(30, maxBytes), `c/flood${rng.below(3)}/`];
  const padding = rng.bytes(rng.chance(0.3) ? randomPairBytes : 0).toString('latin1');
  const lease = modelHistory.model.state.leases.size > 0 && rng.chance(0.2) ? requests.lease() : 0n;
  const overwrites = rng.chance(0.3);
  let count = 0;
  const write = async (): Promise<void> => {
    while (count < 4000 && root.connection.isOpen && !world.isWorkloadOver) {
      // Switch to large values after 1000 keys, because small ones would take too long to fill a disk.
      const pairBytes = count < 1000 ? randomPairBytes : maxBytes;
      const perWrite = Math.max(1, Math.min(100, Math.floor(maxBytes / (pairBytes + 40))));
      const keys = rng.times(
        perWrite,
        () => prefix + (overwrites ? count++ % 100 : count++) + padding,
      );
      const request = requests.putAll(keys, pairBytes - padding.length, lease);
      const { error } = await root.write(operations.transaction(request));
      if (error && !isError(error, 'tooManyRequests')) return;
      if (error) await world.sleep(100);
    }
  };
  await Promise.all(rng.times(rng.pick([1, 1, 4, 16]), write));
  if (rng.chance(0.5) && !world.isWorkloadOver) await clearAndWrite(stepContext);
}

/** Deletes all keys or a random range, and then compacts, usually with concurrent puts. */
async function clearAndWrite(stepContext: StepContext): Promise<unknown> {
  const { rng, requests, root } = stepContext;
  await root.write(
    operations.deletion({ ...(rng.chance(0.7) ? allKeys : requests.keys()), prevKv: false }),
  );
  const { answer } = await root.write(operations.put(requests.put()));
  const compaction = operations.compaction(answer?.header?.revision ?? 1, false);
  return await Promise.all([root.write(compaction), rng.chance(0.7) && keepWriting(stepContext)]);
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

function generateUsersChange({ rng, requests }: StepContext): operations.Write {
  const { key, rangeEnd } = rng.chance(0.5) ? requests.keys() : { key: 'a/', rangeEnd: 'c' };
  const method = rng.pick([
    ...operations.usersMethods,
    'AuthEnable',
    'RoleGrantPermission',
    'UserGrantRole',
  ]);
  const permission = { permType: rng.below(3), key, range_end: rangeEnd };
  return operations.usersChange(method, {
    user: rng.pick(userNames),
    role: rng.pick(roleNames),
    permission,
  });
}
