/** Runs a planned sequence of faults and requests, then heals all faults and checks that the cluster recovers. */

import type { Json } from '../../../../machine/json.ts';
import { ViolationWithEvidence } from '../../../check/wire/journal.ts';
import { rules } from '../../../check/wire/rules.ts';
import { RuleViolation, type TraceEvent } from '../../../check/wire/violation.ts';
import { randomPartition } from '../../../model/faults/partitions.ts';
import { Rng } from '../../../model/rng.ts';
import { isNegativeReply } from '../../../model/workload/observation.ts';
import type { Replay } from '../../../show/pages/replay.ts';
import type { Program } from '../program.ts';
import type { Call } from './clients.ts';
import { Cluster } from './cluster.ts';
import { tickMs } from './member.ts';
import type { Command, Plan, Step, Target } from './plan.ts';

export interface FailedRun {
  /** The run's planned faults and requests, truncated at the step that failed. */
  readonly plan: Plan;
  readonly violation: RuleViolation;
  readonly trace: readonly TraceEvent[];
  readonly replay: Replay;
}

export interface Outcome {
  readonly failure: FailedRun | null;
  /** The cost of the run, measured in input messages that the nodes have processed. */
  readonly work: number;
}

/** The longest election timeout that the course allows (2 s), plus 100 ms for the node to start the election. */
const maxTimeoutMs = 2100;

export async function runPlan(program: Program, plan: Plan): Promise<Outcome> {
  const cluster = new Cluster(program, plan.nodeCount, plan.seed);
  const steps: Step[] = [];
  try {
    await cluster.advance(maxTimeoutMs, () => cluster.firstMessageMs !== null);
    for (const step of plan.steps) {
      steps.push(step);
      await perform(cluster, step, plan.keys);
      if (step.kind === 'election') cluster.clients.checkLinearizability();
    }
    cluster.clients.checkLinearizability();
    await checkRecovery(cluster, plan.keys);
    return { failure: null, work: cluster.work };
  } catch (error) {
    if (!(error instanceof ViolationWithEvidence)) throw error;
    const failure: FailedRun = {
      plan: { ...plan, steps },
      violation: error.violation,
      trace: cluster.failureTrace(error),
      replay: cluster.recording.finish(cluster.nowMs, error),
    };
    return { failure, work: cluster.work };
  } finally {
    await cluster.stop();
  }
}

async function perform(cluster: Cluster, step: Step, keys: readonly Json[]): Promise<void> {
  const { names } = cluster;
  switch (step.kind) {
    case 'request':
      return void cluster.sendRequest(nodeOf(cluster, step.target), step.command);
    case 'wait':
      return cluster.advance(step.ms);
    case 'election': {
      const before = cluster.safety.leaders.length;
      const timeoutMs = Math.max(200, cluster.firstMessageMs ?? 0);
      return cluster.advance(3 * timeoutMs, () => cluster.safety.leaders.length > before);
    }
    case 'isolate':
      return isolate(
        cluster,
        step.targets.map((target) => nodeOf(cluster, target)),
      );
    case 'partition':
      return cluster.partition(randomPartition(step.shape, names, new Rng(step.seed)));
    case 'heal':
      return cluster.heal();
    case 'weather':
      return cluster.setNetworkMode(step.networkMode, step.seed);
    case 'pause':
      return cluster.pause(nodeOf(cluster, step.target), step.ms);
    case 'crash':
      for (const target of step.targets) await cluster.crash(nodeOf(cluster, target), step.downMs);
      return;
    case 'trap':
      return cluster.crashAfterNext(step.messageType, step.downMs);
    case 'compact':
      for (const target of step.targets) cluster.compact(nodeOf(cluster, target));
      return cluster.advance(tickMs);
    case 'snapshot': {
      const before = cluster.snapshotsSent;
      return cluster.advance(500, () => cluster.snapshotsSent > before);
    }
    case 'inspect':
      return readAllKeysAsLeader(cluster, step.position, keys);
  }
}

function isolate(cluster: Cluster, nodes: readonly string[]): void {
  const { names } = cluster;
  const isolated = new Set(nodes);
  const others = new Set(names.filter((name) => !isolated.has(name)));
  cluster.partition(new Map(names.map((name) => [name, isolated.has(name) ? others : isolated])));
}

function nodeOf({ names, safety: { leaders } }: Cluster, target: Target): string {
  const leader = leaders.at(-1) ?? 'n1';
  if (target === 'leader') return leader;
  if (target === 'former') return leaders.at(-2) ?? leader;
  const others = names.filter((name) => name !== leader);
  return others[target % others.length] ?? leader;
}

/**
 * Reads all keys from one node's state machine. Only a leader serves reads locally, so this first forces the node's
 * election. Half of the other nodes are isolated during a write. They are then reconnected while the other half is
 * isolated, which leaves this node with the only up-to-date log in the connected majority.
 */
async function readAllKeysAsLeader(
  cluster: Cluster,
  position: number,
  keys: readonly Json[],
): Promise<void> {
  const node = cluster.names[position];
  if (node === undefined) return;
  cluster.endFaults();
  const leader = nodeOf(cluster, 'leader');
  if (node !== leader) {
    const others = [leader, ...cluster.names.filter((name) => name !== node && name !== leader)];
    isolate(cluster, others.slice(others.length / 2));
    await retryUntilServed(cluster, node, write);
    isolate(cluster, others.slice(0, others.length / 2));
  }
  for (const key of keys) await retryUntilServed(cluster, node, read(key));
  cluster.heal();
}

/** Creates the command that the client with the given number will send. */
type CommandFactory = (client: number) => Command;

const read =
  (key: Json): CommandFactory =>
  () => ({ type: 'read', key });
const write: CommandFactory = (client) => ({ type: 'write', key: 0, value: 1000 + client });

/**
 * Heals all faults, and checks that every node serves a request and catches up. Then stops the leader permanently and
 * reads all keys from its successor, to verify the state that this node applied as a follower.
 */
async function checkRecovery(cluster: Cluster, keys: readonly Json[]): Promise<void> {
  cluster.endFaults();
  for (const [position, node] of cluster.names.entries()) {
    const key = keys[position];
    await retryUntilServed(cluster, node, key === undefined ? write : read(key));
  }
  await expectReplicated(cluster);
  const survivor = nodeOf(cluster, 0);
  cluster.annotate(
    'as in every run, the last leader is stopped, and the others must keep serving clients',
  );
  await cluster.crash(nodeOf(cluster, 'leader'), Number.POSITIVE_INFINITY);
  for (const createCommand of [write, ...keys.map(read)])
    await retryUntilServed(cluster, survivor, createCommand);
}

/** The liveness timeout. It allows ten slow elections, plus repairing the log at one entry per heartbeat. */
function livenessTimeoutMs(cluster: Cluster): number {
  return 10 * 2000 + 500 * cluster.clients.count;
}

/** Sends commands to a node until one of them is executed, and returns that command. Fails on timeout. */
async function retryUntilServed(
  cluster: Cluster,
  node: string,
  createCommand: CommandFactory,
): Promise<Command> {
  const limitMs = livenessTimeoutMs(cluster);
  const endMs = cluster.nowMs + limitMs;
  const calls: Call[] = [];
  const isServed = (): boolean => calls.some(hasResult);
  // Back off, because each retry may add a log entry.
  for (let waitMs = 100; cluster.nowMs < endMs && !isServed(); waitMs *= 1.5) {
    calls.push(cluster.sendRequest(node, createCommand(cluster.clients.count + 1)));
    await cluster.advance(Math.min(waitMs, 3000, endMs - cluster.nowMs), isServed);
  }
  cluster.clients.checkLinearizability();
  const served = calls.find(hasResult);
  if (served !== undefined) return served.command;
  const refused = calls.filter(({ response }) => response !== null).length;
  const expected = `a result from ${node} within ${Math.floor(limitMs / 1000)} s, while a majority of the nodes is up and the network between them is reliable`;
  const actual = `of ${calls.length} requests, ${refused} got an error and ${calls.length - refused} got no answer. The trace shows the last request, from c${cluster.clients.count}`;
  const latest = cluster.journal.messages(({ message }) => 'term' in message.body).slice(-8);
  const evidence = calls.slice(-1).flatMap((it) => [it.request, it.response ?? it.request]);
  throw new ViolationWithEvidence(new RuleViolation(rules.progress, expected, actual), [
    ...evidence,
    ...latest,
  ]);
}

/**
 * Checks that every follower replicates a new write. Client responses alone would not reveal a lagging follower,
 * because the other nodes can commit without it.
 */
async function expectReplicated(cluster: Cluster): Promise<void> {
  const entry = cluster.safety.entryOf(
    await retryUntilServed(cluster, nodeOf(cluster, 'leader'), write),
  );
  if (entry === undefined) return;
  const findLaggingNode = (): string | undefined =>
    cluster.names.find((name) => !cluster.replication.has(name, entry));
  const limitMs = livenessTimeoutMs(cluster);
  await cluster.advance(limitMs, () => findLaggingNode() === undefined);
  const node = findLaggingNode();
  if (node === undefined) return;
  const expected = `that ${node} gets the entry of term ${entry.term} at index ${entry.index} within ${Math.floor(limitMs / 1000)} s, while all nodes are up and the network is reliable`;
  const actual = 'the node has accepted no AppendEntries that covers this index';
  const latest = cluster.journal.messages(
    ({ message: { src, dest, body } }) => 'term' in body && [src, dest].includes(node),
  );
  throw new ViolationWithEvidence(new RuleViolation(rules.catchUp, expected, actual), [
    entry.recorded,
    ...latest.slice(-8),
  ]);
}

function hasResult({ response }: Call): boolean {
  if (response === null) return false;
  const { body } = response.message;
  return body.type !== 'error' || isNegativeReply(body['code']);
}
