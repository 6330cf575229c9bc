/** One run of `raftwright simulate --library`: the real `startNode` on virtual time, under load, with random steps. */

import { silenceMs } from '../../../src/cluster/transport/tcp/options.ts';
import { messageOf } from '../../../src/common/message-of.ts';
import { Rng } from '../../../src/lab/model/rng.ts';
import { startNodeOn } from '../../../src/library/node/assemble-node.ts';
import * as bugs from './bugs.ts';
import { Clients } from './clients.ts';
import { Cluster } from './cluster.ts';
import { loseQuorum, restore } from './disasters.ts';
import * as membership from './membership.ts';
import { nondeterminism } from './nondeterminism.ts';
import * as operations from './operations.ts';
import { drawPlan, type Plan } from './plan.ts';
import * as upgrades from './upgrades.ts';
import { RunAbortedError, rules, World } from './world.ts';

export interface LibraryResult {
  /** The first violation of each rule, in the order in which they occurred. */
  readonly violations: readonly { readonly rule: string; readonly detail: string }[];
  readonly trace: readonly string[];
  /** The number of successful operations. */
  readonly acknowledged: number;
}

const steps = {
  ...operations,
  ...upgrades,
  ...membership,
  ...bugs,
  restore,
  loseQuorum,
  nondeterminism,
};

/** The time between two requests, in milliseconds. */
const requestIntervalMs = 70;

/** How soon after a fault commands must complete. A node needs `silenceMs` to notice a dead connection. */
const recoveryMs = silenceMs + 5000;

/**
 * @param overrides replace fields of the plan that is generated from the seed
 * @param startNode the implementation to test
 */
export async function simulateLibrary(
  seed: number,
  overrides: Partial<Plan> = {},
  startNode: typeof startNodeOn = startNodeOn,
): Promise<LibraryResult> {
  const rng = new Rng(seed);
  const world = new World(rng, { ...drawPlan(rng), ...overrides }, startNode);
  const clients = new Clients(world);
  world.log(JSON.stringify(world.plan));
  try {
    await runSteps(world, clients);
  } catch (error) {
    if (!(error instanceof RunAbortedError)) throw error;
  }
  clients.checkLinearizability();
  return {
    violations: [...world.violations].map(([rule, detail]) => ({ rule: rules[rule], detail })),
    trace: world.trace,
    acknowledged: clients.acknowledged,
  };
}

async function runSteps(world: World, clients: Clients): Promise<void> {
  const { plan, rng } = world;
  const nodes = Array.from({ length: plan.nodeCount }, (_, at) => `n${at + 1}`);
  const founders = plan.grows ? nodes.slice(0, 1) : nodes;
  let cluster = new Cluster(world, clients, founders, { version: plan.version, build: 0 });
  world.clock.every(requestIntervalMs, () => {
    const { node, getsRequests } = rng.pick(cluster.servers);
    if (node !== null && getsRequests)
      void clients.send(rng.pick(['read', 'write']), node, cluster);
  });
  if (plan.hasLateNode && !plan.grows) {
    await cluster.start(cluster.shuffled().slice(1));
    await world.until('live', 'a quorum commits a command', () => cluster.audit.committedCount > 0);
  }
  await cluster.start();
  if (plan.grows) await membership.grow(cluster, nodes.slice(1));
  for (const name of plan.steps) {
    await world.sleepUpTo(3000);
    world.log(`step: ${name}`);
    cluster = (await steps[name](cluster)) ?? cluster;
    await checkRecovery(cluster);
  }
  // Give the nodes time to compare their states once more.
  await world.clock.advance(7000);
  await checkRecovery(cluster);
}

/** Starts the servers that are down. The cluster must soon commit again, and each node once it is ready. */
async function checkRecovery(cluster: Cluster): Promise<void> {
  const { world, audit, clients } = cluster;
  await cluster.launch();
  const { committedCount } = audit;
  await world.until(
    'prompt',
    'a command is committed',
    () => audit.committedCount > committedCount,
    recoveryMs,
  );
  await cluster.start();
  for (const { id, node } of cluster.servers) {
    let isDone = false;
    node
      ?.command(clients.command({ kind: 'write', key: 'last', value: 0 }), {
        timeoutMs: recoveryMs,
      })
      .then(
        () => {
          isDone = true;
        },
        (error) => world.check('prompt', false, messageOf(error)),
      );
    await world.until('prompt', `${id} completes a command`, () => isDone, recoveryMs);
  }
}
