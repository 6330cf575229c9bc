/**
 * Three cores in one process with a minimal driver. Writes are durable at once, messages are
 * passed to their receivers without copying or encoding, applying does nothing, and snapshots are
 * taken at once, so that the logs are compacted according to the default settings.
 */

import { asNodeId, asRequestId, type Effect, membershipOf, Raft } from '../../src/raft/index.ts';

type Command = Uint8Array;

export interface CoreCluster {
  /**
   * Proposes `window` commands to the leader, and drives until it has applied them all. The followers have them by
   * then, and learn that they are committed with the next window.
   */
  readonly replicate: (window: number) => void;
}

interface Node {
  readonly core: Raft<Command>;
  needsDrain: boolean;
  applied: number;
}

/** Commands between two ticks of every core. At 400,000 a second, that is 10 milliseconds. */
const commandsPerTick = 4096;

/** Eight-byte client commands. They can be reused, because the core never inspects them. */
const commands = Array.from({ length: 1024 }, (_, i) => Uint8Array.of(i, i >> 8, 0, 0, 0, 0, 0, 0));

export function createCoreCluster(): CoreCluster {
  const ids = ['n1', 'n2', 'n3'].map(asNodeId);
  const nodes: Node[] = ids.map((id, seed) => ({
    core: Raft.create({ id, membership: membershipOf(ids), seed }),
    needsDrain: false,
    applied: 0,
  }));
  const [leader, second, third] = nodes;
  if (leader === undefined || second === undefined || third === undefined)
    throw new Error('expected three nodes');
  let requests = 0;

  const nodeOf = (id: string): Node => (id === 'n1' ? leader : id === 'n2' ? second : third);

  const step = (node: Node, input: Parameters<Raft<Command>['step']>[0]): void => {
    node.core.step(input);
    node.needsDrain = true;
  };

  const execute = (node: Node, effect: Effect<Command>): void => {
    switch (effect.kind) {
      case 'send':
        return step(nodeOf(effect.message.to), { kind: 'receive', message: effect.message });
      case 'persist':
        for (const message of effect.messages) {
          step(nodeOf(message.to), { kind: 'receive', message });
        }
        return step(node, { kind: 'persisted', token: effect.token });
      case 'apply':
        node.applied += effect.entries.length;
        return step(node, { kind: 'applied', index: lastOf(effect.entries).index });
      case 'takeSnapshot':
        return step(node, { kind: 'snapshotTaken', index: effect.snapshot.index });
      case 'compact':
      case 'roleChange':
      case 'drop':
        return;
      default:
        throw new Error(`unexpected effect: ${effect.kind}`);
    }
  };

  const drain = (node: Node): void => {
    if (!node.needsDrain) return;
    node.needsDrain = false;
    for (const effect of node.core.drain()) execute(node, effect);
  };

  /** Drains the cores in turns, until the leader has applied `applied` entries. */
  const driveUntil = (applied: number): void => {
    for (;;) {
      drain(leader);
      if (leader.applied >= applied) return;
      drain(second);
      drain(third);
    }
  };

  while (leader.core.status().role !== 'leader') {
    step(leader, { kind: 'tick' });
    for (const node of nodes) drain(node);
  }
  // Apply the new leader's no-op entry.
  driveUntil(1);
  return {
    replicate: (window) => {
      const targetApplied = leader.applied + window;
      for (let i = 0; i < window; i++) {
        const command = commands[requests % commands.length] as Command;
        const requestId = asRequestId(requests++);
        leader.core.step({ kind: 'propose', requestId, command, bytes: 8 });
        if (requests % commandsPerTick === 0) {
          for (const node of nodes) step(node, { kind: 'tick' });
        }
      }
      leader.needsDrain = true;
      driveUntil(targetApplied);
      if (leader.applied > targetApplied)
        throw new Error('more entries were applied than proposed');
    },
  };
}

function lastOf<T>(items: readonly T[]): T {
  const last = items.at(-1);
  if (last === undefined) throw new Error('the apply effect has no entries');
  return last;
}
