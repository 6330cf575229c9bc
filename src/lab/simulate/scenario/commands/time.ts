/** Commands that advance time. */

import { type Commands, takeNode, takeNodes } from '../command.ts';
import { maxLoopIterations, type ScenarioNode } from '../node.ts';
import { ensure } from '../script-error.ts';
import { checkCountLimit } from '../words.ts';
import type { World } from '../world.ts';

function repeat(world: World, count: number, act: () => void): void {
  checkCountLimit(count, 'COUNT');
  if (count === 1) return act();
  for (let number = 1; number <= count; number++) {
    world.journal.recordNested({ kind: 'tick', number }, act);
  }
}

/** Ticks until the node's election timer has expired again. */
export function timeOut(node: ScenarioNode): void {
  ensure(node.status.role !== 'leader', `${node.id} is leader: it does not time out`);
  const before = node.roleChanges.length;
  for (let tick = 0; tick < node.settings.electionTimeoutTicks.max; tick++) {
    node.step({ kind: 'tick' });
    const changes = node.roleChanges.slice(before);
    if (changes.some(({ reason }) => reason === 'electionTimeout')) return;
  }
  ensure(false, `${node.id} does not time out`);
}

/** Ticks the node until `holds` returns true. If that never happens, throws an error with the text `problem`. */
export function tickUntil(node: ScenarioNode, holds: () => boolean, problem: string): void {
  for (let ticks = 0; !holds(); ticks++) {
    ensure(ticks < maxLoopIterations, `${node.id} ${problem}`);
    node.step({ kind: 'tick' });
  }
}

/** Ticks a leader until it broadcasts a heartbeat or steps down. */
function tickUntilHeartbeat(node: ScenarioNode): void {
  const before = roundOf(node);
  tickUntil(
    node,
    () => node.status.role !== 'leader' || roundOf(node) !== before,
    'never sends a heartbeat',
  );
}

function roundOf(node: ScenarioNode): number {
  const { role } = node.raft.save();
  ensure(role.kind === 'leader', `${node.id} is not leader`);
  return role.round;
}

export const time: Commands = {
  tick: {
    usage: 'tick [NODE...] [COUNT]',
    description:
      'Advances the clocks of these nodes, or of all nodes, by COUNT ticks (default 1). Delivers no messages.',
    run({ world }, words) {
      const nodes = takeNodes(world, words);
      repeat(world, words.optionalCount(1), () => {
        for (const node of nodes) node.step({ kind: 'tick' });
      });
      return undefined;
    },
  },
  late: {
    usage: 'late NODE COUNT',
    description:
      'Gives the node one tick that is COUNT ticks late, as after a stall of its process.',
    run({ world }, words) {
      takeNode(world, words).step({ kind: 'tick', lateTicks: words.count('COUNT') });
      return undefined;
    },
  },
  run: {
    usage: 'run [NODE...] COUNT',
    description: 'Like `tick`, but delivers all in-flight messages after each tick.',
    run({ world }, words) {
      const nodes = takeNodes(world, words);
      repeat(world, words.count('COUNT'), () => {
        for (const node of nodes) node.step({ kind: 'tick' });
        world.settle();
      });
      return undefined;
    },
  },
  timeout: {
    usage: 'timeout NODE',
    description: 'Ticks the node until its election timer expires.',
    run({ world }, words) {
      timeOut(takeNode(world, words));
      return undefined;
    },
  },
  heartbeat: {
    usage: 'heartbeat NODE',
    description: 'Ticks the leader until it broadcasts a heartbeat.',
    run({ world }, words) {
      tickUntilHeartbeat(takeNode(world, words));
      return undefined;
    },
  },
};
