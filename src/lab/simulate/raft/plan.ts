/** The parameters of a simulated run, as plain data. */

import { interned } from '../../../common/interned.ts';
import { checkOptionalOptions, inferOptionKinds } from '../../../common/options.ts';
import { defaultSessionLimits, type SessionLimits } from '../../../machine/sessions.ts';
import { defaultSettings, type Settings, settingsForSize } from '../../../raft/index.ts';
import { clusterScale, smallClusterSize } from '../../../raft/settings.ts';
import type { Latency } from '../../model/network/latency.ts';
import { Rng } from '../../model/rng.ts';
import { type Faults, generateFaults, generateFileFaults, generateOverloads } from './faults.ts';

/**
 * The parameters of a simulated run. The same plan always gives the same run. Fields that end in `Ms` are milliseconds
 * of virtual time.
 */
export interface Plan extends SessionLimits {
  /** Seeds every random choice that the other fields do not determine. */
  readonly seed: number;
  /** The number of servers. */
  readonly nodes: number;
  /** The number of clients per node and kind of operation. See `LinKvWorkload`. */
  readonly clientsPerNode: number;
  /** Operations per second, all clients together. */
  readonly rate: number;
  /** The duration of the fault phase. Afterwards, the cluster must recover. */
  readonly faultyMs: number;
  /** The duration of a Raft tick, measured on the node's own clock. */
  readonly tickMs: number;
  /** A node responds to each request within this time. */
  readonly requestTimeoutMs: number;
  /** How long a client waits for a response. May be shorter or longer than `requestTimeoutMs`. */
  readonly clientTimeoutMs: number;
  /** The number of nodes that have a raised leadership priority. The first node has the highest priority. */
  readonly preferredNodes: number;
  /**
   * Set to 0 to stop lin-kv nodes from relaying messages around broken links, so that every partition affects Raft
   * directly. Half of all seeds choose 0. Nodes with a user-supplied state machine never relay.
   */
  readonly relaying?: number;
  /** The Raft settings of all nodes. `settingsOf` adds each node's leadership priority. */
  readonly settings: Settings;
  /** The faults to inject during the first `faultyMs` of the run. */
  readonly faults: Faults;
}

/** The names of the nodes, in their order. */
export function nodesOf({ nodes }: Plan): string[] {
  return Array.from({ length: nodes }, (_, position) => interned(`n${position + 1}`));
}

/** Returns the Raft settings of the node at `position`, including its leadership priority. */
export function settingsOf({ settings, preferredNodes }: Plan, position: number): Settings {
  return { ...settings, priority: settings.priority + Math.max(0, preferredNodes - position) };
}

/** How long messages between nodes take. */
export function latencyOf({ faults }: Plan): Latency {
  const distribution = (['constant', 'uniform', 'exponential'] as const)[faults.latencySpread];
  return { meanMs: faults.latencyMs, distribution };
}

/** The approximate number of `deferMs` delays that one request incurs when there are no faults. */
const stepsPerRequest = 20;

/** The extra `deferMs` delays for each entry queued ahead of a request, if entries are replicated one at a time. */
const stepsPerEntry = 7;

/**
 * The minimum request timeout on a limited network or in a large cluster. With a shorter one, client retries alone
 * would overload the network.
 */
const minCongestedTimeoutMs = 500;

/** The maximum cluster size, both for generated plans and on the command line. */
export const maxNodes = 25;

/** The fraction of all seeds with a limited network capacity, and the fraction that also has a large cluster. */
const limitedShare = 0.15;
const largeShare = 0.025;

/** Overrides for the parts of a plan that would otherwise be generated from the seed. */
export interface PlanChanges extends Partial<Omit<Plan, 'seed' | 'settings' | 'faults'>> {
  readonly settings?: Partial<Settings>;
  readonly faults?: Partial<Faults>;
}

/**
 * Generates a plan from a seed. The random values do not depend on `changes`, so that a run can be varied one parameter
 * at a time. There are two exceptions. A large cluster, whether generated or requested, gets longer timeouts, a lower
 * request rate and a limited network capacity. The capacity after a stall scales with the heartbeat rate.
 *
 * @throws TypeError if the seed is not a number, or `changes` has an unknown field
 */
export function drawPlan(seed: number, changes: PlanChanges = {}): Plan {
  if (typeof seed !== 'number')
    throw new TypeError('drawPlan(seed, changes): seed must be a number');
  if (Object.keys(changes).length > 0) checkChanges(changes, drawPlan(seed));
  const rng = new Rng(Math.imul(seed, 0x9e3779b1) ^ 0x5bd1e995);
  const fewNodes = rng.chance(0.35) ? 5 : rng.chance(0.75) ? 3 : rng.integer(1, 8);
  const { size, overloads } = generateSizeAndOverloads(seed, changes.nodes);
  const nodes = size ?? fewNodes;
  const isCoarse = rng.chance(0.5);
  const settings = generateSettings(rng, isCoarse);
  const tickMs = isCoarse ? 30 : 10;
  const faults = generateFaults(rng, settings.electionTimeoutTicks.min * tickMs);
  const randomTimeoutMs = rng.chance(0.7) ? 950 : rng.integer(50, 3000);
  const wantsLeases = rng.chance(0.2);
  const { settings: settingOverrides, faults: faultOverrides, ...overrides } = changes;
  const fileFaults = generateFileFaults(new Rng(Math.imul(seed, 0x9e3779b1) ^ 0x1b873593));
  const sizedSettings = scaleSettings(settings, nodes);
  const stall = generateStall(seed, {
    nodes,
    tickMs,
    ...overrides,
    settings: { ...sizedSettings, ...settingOverrides },
    faults: { ...overloads, ...faultOverrides },
  });
  const allFaults = Object.assign(faults, fileFaults, overloads, stall, faultOverrides);
  const limits = generateLimits(new Rng(Math.imul(seed, 0x9e3779b1) ^ 0x2545f491), nodes);
  const { preVote = true, checkQuorum = true } = settingOverrides ?? {};
  const leaseReads = wantsLeases && preVote && checkQuorum && mayTrustClocks(allFaults);
  // The request timeout must allow for the processing delay `deferMs`, which still applies during recovery. In that
  // phase, all nodes receive a request at once, so a request may have to wait for one entry per node.
  const isOneByOne = settings.maxInflightAppends === 1 || settings.maxInflightBytes === 1;
  const steps = stepsPerRequest + (isOneByOne ? nodes * stepsPerEntry : 0);
  const isCongested = size !== null || Boolean(allFaults.capacity);
  const minTimeoutMs = Math.max(steps * allFaults.deferMs, isCongested ? minCongestedTimeoutMs : 0);
  const requestTimeoutMs = Math.max(randomTimeoutMs, minTimeoutMs);
  const shortClientTimeoutMs = Math.max(Math.ceil(requestTimeoutMs / 2), minTimeoutMs);
  return {
    seed,
    nodes,
    clientsPerNode: rng.chance(0.7) ? 2 : rng.integer(1, 4),
    rate: Math.ceil((rng.chance(0.6) ? 100 : rng.integer(5, 300)) / clusterScale(nodes)),
    faultyMs: 7000,
    tickMs,
    requestTimeoutMs,
    // Some clients give up before the reply comes.
    clientTimeoutMs: rng.chance(0.8) ? requestTimeoutMs + 100 : shortClientTimeoutMs,
    relaying: rng.chance(0.5) ? 1 : 0,
    ...limits.plan,
    ...(!canEveryNodeStayLeader(sizedSettings, allFaults) && { preferredNodes: 0 }),
    ...overrides,
    settings: {
      ...sizedSettings,
      ...limits.settings,
      leaseReads,
      ...settingOverrides,
    },
    faults: allFaults,
  };
}

/**
 * Chooses the network overloads and whether the cluster is large, using a separate random stream. `size` is null for a
 * small cluster.
 */
function generateSizeAndOverloads(
  seed: number,
  requestedNodes: number | undefined,
): { readonly size: number | null; readonly overloads: Partial<Faults> } {
  const rng = new Rng(Math.imul(seed, 0x9e3779b1) ^ 0x61000be2);
  const sample = rng.fraction();
  // Clamping gives about a third of the large clusters exactly `maxNodes` nodes.
  const randomSize = Math.min(maxNodes, rng.integer(smallClusterSize + 1, maxNodes + 8));
  const size = requestedNodes ?? (sample < largeShare ? randomSize : 0);
  const isLarge = size > smallClusterSize;
  const overloads = generateOverloads(rng);
  // Large clusters get the full throughput of Maelstrom's network, because replicating one entry without batching takes
  // 48 messages in a 25-node cluster.
  if (isLarge) return { size, overloads: { ...overloads, capacity: 4000 } };
  const capacity = sample < limitedShare ? 100 * rng.integer(20, 41) : 0;
  return { size: null, overloads: { ...overloads, capacity } };
}

/**
 * Chooses the length of the network stall and the capacity after it, using a separate random stream. That capacity is
 * 1.5 to 3 times the heartbeat traffic, which is one request and one response per follower every `heartbeatTicks`.
 */
function generateStall(
  seed: number,
  plan: Pick<Plan, 'nodes' | 'tickMs' | 'settings'> & { readonly faults: Partial<Faults> },
): Partial<Faults> {
  const { nodes, tickMs, settings, faults } = plan;
  // Without pre-vote, each retry is a new term that voids the queued requests, so a stalled network need not recover.
  if (!faults.capacity || settings.preVote === false) return { stallMs: 0, capacityAfterStall: 0 };
  const rng = new Rng(Math.imul(seed, 0x9e3779b1) ^ 0x3c6ef372);
  const heartbeats = (2000 * (nodes - 1)) / (settings.heartbeatTicks * tickMs);
  return {
    stallMs: 1000 * rng.integer(2, 13),
    capacityAfterStall: Math.ceil(1.5 * (1 + rng.fraction()) * heartbeats),
  };
}

/**
 * Scales the settings for a large cluster, and restores the default batch limits. Such a cluster sends only about a
 * dozen batches per second, so with one or two entries per batch, requests would time out even without faults.
 */
function scaleSettings(settings: Settings, nodes: number): Settings {
  if (nodes <= smallClusterSize) return settings;
  const { maxAppendEntries, maxAppendBytes, maxInflightBytes, maxUncommittedEntries } =
    defaultSettings;
  const batches = { maxAppendEntries, maxAppendBytes, maxInflightBytes, maxUncommittedEntries };
  return { ...settingsForSize(settings, nodes), ...batches };
}

/**
 * Chooses leadership priorities, and sometimes lowers limits that a short run would otherwise not reach: the number of
 * sessions, the size of their result cache, and the log bytes between snapshots.
 */
function generateLimits(
  rng: Rng,
  nodes: number,
): {
  readonly plan: SessionLimits & Pick<Plan, 'preferredNodes'>;
  readonly settings: Partial<Settings>;
} {
  const upTo = (max: number): number => rng.integer(1, max + 1);
  const { maxSessions, maxResults, maxResultBytes } = defaultSessionLimits;
  return {
    plan: {
      // With fewer sessions than nodes, the nodes would evict each other's sessions for ever.
      maxSessions: rng.chance(0.3) ? nodes + upTo(nodes) : maxSessions,
      maxResults: rng.chance(0.2) ? upTo(20) : maxResults,
      maxResultBytes: rng.chance(0.2) ? upTo(5000) : maxResultBytes,
      preferredNodes: rng.chance(0.3) ? upTo(nodes) : 0,
    },
    settings: rng.chance(0.3) ? { snapshotBytes: upTo(3000) } : {},
  };
}

/** Whether clocks are exact enough for lease reads: see Settings.leaseReads. */
function mayTrustClocks({ clockSpread }: Faults): boolean {
  return clockSpread <= 0.05;
}

/**
 * Whether periodic heartbeats on the slowest clock precede the election timeout on the fastest (5.6). If not, a
 * preferred node may be deposed and handed the leadership again without end.
 */
function canEveryNodeStayLeader(settings: Settings, { clockSpread }: Faults): boolean {
  const { quietTicks, heartbeatTicks, electionTimeoutTicks } = settings;
  // With `quietTicks`, a false alarm raises the timeout without slowing the keep-alives.
  if (quietTicks > 0) return true;
  return heartbeatTicks / (1 - clockSpread) < electionTimeoutTicks.min / (1 + clockSpread);
}

/** Chooses random Raft settings that favour edge cases, such as single-entry batches and tiny snapshot chunks. */
function generateSettings(rng: Rng, isCoarse: boolean): Settings {
  const timeouts = isCoarse
    ? {
        electionTimeoutTicks: { min: 10, max: rng.pick([20, 40, 130]) },
        heartbeatTicks: rng.pick([1, 2, 4]),
        quietTicks: rng.pick([0, 10, 10, 30]),
      }
    : {
        electionTimeoutTicks: { min: rng.pick([15, 30]), max: rng.pick([60, 100, 400]) },
        heartbeatTicks: rng.pick([5, 10]),
        quietTicks: rng.pick([0, 15, 15, 30]),
      };
  const isCompacting = rng.chance(0.5);
  return {
    ...defaultSettings,
    ...timeouts,
    maxAppendEntries: rng.chance(0.3) ? rng.pick([1, 2, 5]) : defaultSettings.maxAppendEntries,
    maxAppendBytes: rng.chance(0.2) ? rng.pick([1, 100, 500]) : defaultSettings.maxAppendBytes,
    maxInflightAppends: rng.chance(0.3) ? rng.pick([1, 2, 4]) : defaultSettings.maxInflightAppends,
    maxInflightBytes: rng.chance(0.2) ? rng.pick([1, 200]) : defaultSettings.maxInflightBytes,
    maxUncommittedEntries: rng.chance(0.1)
      ? rng.pick([1, 3, 10])
      : defaultSettings.maxUncommittedEntries,
    maxPendingReads: rng.chance(0.1) ? rng.pick([1, 3]) : defaultSettings.maxPendingReads,
    snapshotEntries: isCompacting ? rng.pick([1, 6, 6, 20, 100]) : defaultSettings.snapshotEntries,
    trailingEntries: isCompacting ? rng.pick([0, 0, 2, 10]) : defaultSettings.trailingEntries,
    maxSnapshotChunkBytes: isCompacting
      ? rng.pick([10, 40, 200, 1_000_000])
      : defaultSettings.maxSnapshotChunkBytes,
    maxCatchUpRounds: rng.chance(0.3) ? 1 : defaultSettings.maxCatchUpRounds,
  };
}

/** The settings that a plan override may name, with their defaults. */
export const overridableSettings: Settings = {
  ...defaultSettings,
  preVote: true,
  checkQuorum: true,
};

/** @throws TypeError if a plan override has an unknown name or a value of the wrong type */
function checkChanges(changes: PlanChanges, template: Plan): void {
  const { settings, faults } = changes;
  checkOptionalOptions<PlanChanges>('plan', changes, inferOptionKinds(template));
  if (settings) checkOptionalOptions('settings', settings, inferOptionKinds(overridableSettings));
  if (faults) checkOptionalOptions('faults', faults, inferOptionKinds(template.faults));
}
