/** Model checking of small clusters: `raftwright explore`. */

import { runNode } from '../child.ts';
import type { Detector } from '../detector.ts';

/** Most models reach the bug that they were designed for within this many states. */
const maxStates = 60_000;

export const exploration: Detector = {
  name: 'exploration',
  description: `\`raftwright explore\`, ${maxStates} states of each model ("world")`,
  reaches: (file) => file.startsWith('raft/'),
  async run(build, { only }) {
    const world = only === undefined ? [] : [only];
    const args = ['bin/raftwright', 'explore', ...world, '--json'];
    const { stdout, stderr, end } = await runNode(
      build,
      [...args, '--max-states', String(maxStates)],
      { cpuSeconds: 1200 },
    );
    if (end !== null) return { by: end };
    if (stdout === '') return { by: stderr.split('\n')[0] ?? 'no output' };
    const found = stdout
      .trimEnd()
      .split('\n')
      .map((line): Line => JSON.parse(line))
      .find(({ verdict }) => verdict === 'violation');
    return found === undefined
      ? null
      : { by: `world ${found.world}, ${found.states} states: ${found.rule}` };
  },
};

interface Line {
  readonly verdict: string;
  readonly world: string;
  readonly states: number;
  readonly rule: string;
}
