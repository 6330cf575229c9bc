/** Registers a node's metrics: the Raft metrics listed in docs/maelstrom/metrics.md, and the WAL metrics. */

import { registerRaftMetrics } from '../observe/instruments/raft.ts';
import type { ScrapedReplica } from '../observe/instruments/raft-source.ts';
import { registerWalMetrics, type WalObserver } from '../observe/instruments/wal.ts';
import type { HealthResult, Registry } from '../observe/metrics/index.ts';
import type { Clock, Observer } from '../replica/index.ts';

/** Where to register a node's metrics. */
export interface NodeMetrics {
  /**
   * The registry for the metrics. It serves one node at a time. After that node has stopped, the
   * next one can replace it.
   */
  readonly registry: Registry;
  /** The version of your program, for the label of `raft_node_info`. */
  readonly version: string;
}

export interface Instruments {
  readonly observer: Observer;
  readonly wal: WalObserver;
  readonly onMalformedMessage: () => void;
  readonly onDiverged: () => void;
  /** Called when the node has started. */
  readonly attach: (node: ScrapedReplica) => void;
  /** Called when the node has stopped. Its metrics stay until another node uses the registry. */
  readonly end: () => void;
}

/** The registration of one node's metrics in a registry. */
interface Registration {
  readonly remove: () => void;
  hasEnded: boolean;
}

const registrations = new WeakMap<Registry, Registration>();

const noopInstruments: Instruments = {
  observer: {},
  wal: {},
  onMalformedMessage() {},
  onDiverged() {},
  attach() {},
  end() {},
};

export type Readiness = {
  readonly [Check in 'consistent' | 'undamaged' | 'rejoined']: string | null;
};

interface Health {
  readonly hasDirectory: boolean;
  isCorrupt(): boolean;
  readiness(): Readiness;
}

/** @throws Error when the registry is in use by a running node */
export function createInstruments(
  metrics: NodeMetrics | undefined,
  clock: Clock,
  health: Health,
): Instruments {
  if (metrics === undefined) return noopInstruments;
  const { registry } = metrics;
  const earlier = registrations.get(registry);
  if (earlier?.hasEnded === false) {
    throw new Error(
      'metrics.registry is in use by a running node: give each node its own registry',
    );
  }
  earlier?.remove();
  let instruments = noopInstruments;
  const remove = registry.registerRemovable(() => {
    instruments = register(metrics, clock, health);
  });
  const registration: Registration = { remove, hasEnded: false };
  registrations.set(registry, registration);
  return {
    ...instruments,
    end() {
      registration.hasEnded = true;
    },
  };
}

function register({ registry, version }: NodeMetrics, clock: Clock, health: Health): Instruments {
  const { observer, onMalformedPeerMessage, attach } = registerRaftMetrics(registry, {
    version,
    clock,
  });
  const divergences = registry.counter({
    name: 'raft_divergences_total',
    help: 'Number of times that nodes were found to have different states. Normally 0. An increase means that their state machines are nondeterministic or run different code.',
  });
  registerReadiness(registry, health, ['consistent']);
  if (health.hasDirectory) registerCorruption(registry, health);
  const wal = health.hasDirectory ? registerWalMetrics(registry) : {};
  return {
    observer,
    wal,
    onMalformedMessage: onMalformedPeerMessage,
    onDiverged: () => divergences.inc(),
    attach,
    end() {},
  };
}

function registerCorruption(registry: Registry, health: Health): void {
  registry.collectGauge(
    {
      name: 'raft_damaged',
      help: 'Whether this node has found a damaged file and has not repaired it yet, 0 or 1. Normally 0.',
    },
    () => Number(health.isCorrupt()),
  );
  registerReadiness(registry, health, ['undamaged', 'rejoined']);
}

function registerReadiness(
  registry: Registry,
  health: Health,
  names: readonly (keyof Readiness)[],
): void {
  const readyz = names.map((name) => ({
    name,
    check(): HealthResult {
      const reason = health.readiness()[name];
      return reason === null ? { ok: true } : { ok: false, reason };
    },
  }));
  registry.addHealthChecks({ livez: [], readyz });
}
