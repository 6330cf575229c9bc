/** `raftwright explore`: exhaustively checks Raft's invariants in small models, which the CLI calls worlds. */

import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import { integerFlag, parseFlags } from '../../cli/flags.ts';
import {
  type Exploration,
  type ExplorationStats,
  explore,
  worlds,
} from '../simulate/exploration/index.ts';

export const exploreHelp = `Usage: raftwright explore [WORLD...] [flags]

Model-checks the Raft core. A world is a small model with two or three nodes. The command visits
every reachable state, in every order of messages, timeouts, disk writes and crashes, and checks
Raft's invariants in each. By default it explores all worlds. See docs/testing/exploration.md.

      --list            list the worlds
      --max-states N    stop after N distinct states of a world; default 5000000
      --json            print only one line of JSON for each world

A cut is a step that was skipped because it would leave more messages in flight than the world
allows.

Exit status: 0 all states visited without a violation, 1 an invariant was violated, 2 stopped by
--max-states, 254 invalid flags.
`;

export function exploreCommand(args: readonly string[]): number {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      list: { type: 'boolean', default: false },
      json: { type: 'boolean', default: false },
      world: { type: 'string', multiple: true, default: [] },
      'max-states': { type: 'string', default: '5000000' },
    },
  });
  if (values.help || values.list) {
    process.stdout.write(values.help ? exploreHelp : describeWorlds());
    return exitStatus.valid;
  }
  const maxStates = integerFlag('max-states', values['max-states'], 1, 100_000_000);
  const names = [...positionals, ...values.world];
  const chosen = names.length === 0 ? worlds : names.map(worldNamed);
  let status: number = exitStatus.valid;
  let total = 0;
  if (!values.json) process.stdout.write(heading);
  for (const world of chosen) {
    const startMs = performance.now();
    const secondsSoFar = (): number => (performance.now() - startMs) / 1000;
    const onProgress = (figures: ExplorationStats): void => {
      if (process.stderr.isTTY)
        process.stderr.write(`\r${formatRow(world.name, figures, secondsSoFar())}`);
    };
    const result = explore(world, values.json ? { maxStates } : { maxStates, onProgress });
    const seconds = secondsSoFar();
    total += result.stats.states;
    process.stdout.write(values.json ? formatJson(result, seconds) : formatReport(result, seconds));
    if (result.verdict.kind === 'violation') status = exitStatus.invalid;
    if (result.verdict.kind === 'bounded' && status === exitStatus.valid)
      status = exitStatus.unknown;
  }
  const worldCount = chosen.length === 1 ? '1 world' : `${chosen.length} worlds`;
  if (!values.json) process.stdout.write(`${total} distinct states in ${worldCount}\n`);
  return status;
}

function worldNamed(name: string): (typeof worlds)[number] {
  const world = worlds.find((candidate) => candidate.name === name);
  if (world === undefined) {
    throw new UsageError(
      `unknown world "${name}"; available worlds: ${worlds.map((it) => it.name).join(', ')}`,
    );
  }
  return world;
}

function describeWorlds(): string {
  return worlds.map(({ name, description }) => `${name.padEnd(18)} ${description}\n`).join('');
}

const heading = `${'world'.padEnd(18)}     states transitions depth   cuts   states/s\n`;

function formatRow(name: string, stats: ExplorationStats, seconds: number): string {
  const { states, transitions, depth, cuts } = stats;
  const perSecond = Math.round(states / Math.max(seconds, 0.001));
  return [
    name.padEnd(18),
    String(states).padStart(10),
    String(transitions).padStart(11),
    String(depth).padStart(5),
    String(cuts).padStart(6),
    String(perSecond).padStart(10),
  ].join(' ');
}

function formatReport({ world, verdict, stats }: Exploration, seconds: number): string {
  const lead = process.stderr.isTTY ? '\r' : '';
  const row = `${lead}${formatRow(world.name, stats, seconds)}`;
  if (verdict.kind === 'complete') return `${row}\n`;
  if (verdict.kind === 'bounded') return `${row}  stopped by --max-states\n`;
  const { rule, counterexample } = verdict;
  const lines = [
    `Invariant violated: ${rule}`,
    ...counterexample.initialStates.map((line) => `     ${line}`),
    ...counterexample.steps.map(
      (line, i) => `${String(i + 1).padStart(3)}. ${line.replace(' -> ', '\n     ')}`,
    ),
    `     ${counterexample.end}`,
  ];
  return `${row}\n${lines.join('\n')}\n`;
}

function formatJson({ world, verdict, stats }: Exploration, seconds: number): string {
  const { kind } = verdict;
  const line = {
    verdict: kind,
    world: world.name,
    states: stats.states,
    transitions: stats.transitions,
    depth: stats.depth,
    cuts: stats.cuts,
    seconds: Math.round(seconds * 1000) / 1000,
    rule: kind === 'violation' ? verdict.rule : null,
    ...(kind === 'violation'
      ? { steps: verdict.counterexample.steps, end: verdict.counterexample.end }
      : {}),
  };
  return `${JSON.stringify(line)}\n`;
}
