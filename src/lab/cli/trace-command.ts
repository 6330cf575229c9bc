/** `raftwright trace`: shows, merges, explains and checks traces (format: docs/testing/reports.md). */

import { statSync } from 'node:fs';
import { exitStatus, orUsageError, UsageError } from '../../cli/exit-status.ts';
import {
  choiceFlag,
  type FlagValues,
  integerFlag,
  numberFlag,
  parseFlags,
} from '../../cli/flags.ts';
import { print } from '../../cli/print.ts';
import { escapeControls } from '../../common/escape-controls.ts';
import {
  coversAllNodes,
  encodeEvent,
  encodeHeader,
  eventKinds,
  FileSink,
  type LocatedTrace,
  mergeTraces,
  readLocatedTrace,
  shivizLines,
  TraceError,
  type TraceEvent,
  type TraceHeader,
  TraceWriter,
  tracesAt,
  withoutLocations,
} from '../../observe/trace/index.ts';
import { checkTrace, type TraceCheckResult } from '../check/invariants/trace-check.ts';
import { forgedTraceField } from '../simulate/scenario/recorder.ts';
import { TraceFormatter } from '../simulate/shrinking/trace-formatter.ts';
import { explainNode } from './trace-explanation.ts';

export const traceHelp = `Usage: raftwright trace COMMAND FILE... [flags]

Reads traces written by a simulation, the test harness, a scenario or a node with --trace. Several
files of one run are merged by time. Pass the directory of a harness run to read all its traces. The
format is described in docs/testing/reports.md.

  show FILE...      print the events, one per line, without ticks and finished disk writes
      --node NAME     only events that involve this node or client; may be repeated
      --kind KIND     only events of this kind, such as role, lose or fault; may be repeated
      --from MS       only events from this time on, in milliseconds
      --to MS         only events up to this time
      --all           all events, with the state of the node's core after each step
  merge FILE...     merge the files into one trace, for use by other programs
      --output FILE   default: stdout
  shiviz FILE...    write a log for ShiViz (https://bestchai.bitbucket.io/shiviz/), with a vector
                    clock for each event; takes --from, --to and --output
  explain FILE...   replay a node's core, and print what it is waiting for, and why
      --node NAME     the node
      --at MS         the time; default: the end of the trace
      --index N       explain why this entry is not committed; default: the next one
  check FILE...     replay all cores, and check that they behave as recorded, that Raft allows each
                    transition, and that Raft's invariants hold for all nodes together

Exit status: 0 success; 1 a violation was found, or a replayed core behaves differently; 254 invalid
flags, or a file is not a trace.
`;

const subcommands = ['show', 'merge', 'shiviz', 'explain', 'check'] as const;

const flagDefinitions = {
  help: { type: 'boolean', short: 'h', default: false },
  node: { type: 'string', multiple: true },
  kind: { type: 'string', multiple: true },
  from: { type: 'string' },
  to: { type: 'string' },
  all: { type: 'boolean', default: false },
  output: { type: 'string' },
  at: { type: 'string' },
  index: { type: 'string' },
} as const;

const flagsBySubcommand: { readonly [S in (typeof subcommands)[number]]: readonly string[] } = {
  show: ['node', 'kind', 'from', 'to', 'all'],
  merge: ['output'],
  shiviz: ['from', 'to', 'output'],
  explain: ['node', 'at', 'index'],
  check: [],
};

type Values = FlagValues<typeof flagDefinitions>;

export function traceCommand(args: readonly string[]): number {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: flagDefinitions,
  });
  const [word, ...files] = positionals;
  if (values.help || word === undefined) {
    (values.help ? process.stdout : process.stderr).write(traceHelp);
    return values.help ? exitStatus.valid : exitStatus.usage;
  }
  const subcommand = choiceFlag('trace', word, subcommands);
  rejectUnsupportedFlags(subcommand, values);
  if (files.length === 0)
    throw new UsageError(`trace ${word} requires at least one file; see --help`);
  try {
    return run(subcommand, open(files, values.output), values);
  } catch (error) {
    if (!(error instanceof TraceError)) throw error;
    throw new UsageError(error.message);
  }
}

function rejectUnsupportedFlags(subcommand: (typeof subcommands)[number], values: object): void {
  for (const [name, value] of Object.entries(values)) {
    const isGiven = Array.isArray(value)
      ? value.length > 0
      : value !== undefined && value !== false;
    if (!isGiven || flagsBySubcommand[subcommand].includes(name)) continue;
    throw new UsageError(`trace ${subcommand} does not accept --${name}`);
  }
}

/** Opens and merges the traces. Rejects an `output` that is also an input, since it would be overwritten mid-read. */
function open(files: readonly string[], output: string | undefined): LocatedTrace {
  const traces = files.flatMap(tracesAt);
  const isInput = (path: string): boolean => traces.some((trace) => isSameFile(trace, path));
  if (output !== undefined && withOutputError(() => isInput(output))) {
    throw new UsageError(`--output ${output} is also an input trace; choose another path`);
  }
  return mergeTraces(traces.map(readLocatedTrace));
}

function isSameFile(a: string, b: string): boolean {
  const [one, other] = [a, b].map((path) => statSync(path, { throwIfNoEntry: false }));
  return one !== undefined && one.ino === other?.ino && one.dev === other.dev;
}

function run(
  subcommand: (typeof subcommands)[number],
  trace: LocatedTrace,
  values: Values,
): number {
  switch (subcommand) {
    case 'show':
      return show(trace, values);
    case 'merge':
      return merge(trace, values.output);
    case 'shiviz':
      return shiviz(trace, values);
    case 'explain':
      return explain(trace, values);
    case 'check':
      return check(trace);
  }
}

function show({ header, events }: LocatedTrace, values: Values): number {
  const names = new Set(values.node ?? []);
  const kinds = (values.kind ?? []).map((kind) => choiceFlag('kind', kind, eventKinds));
  const { fromMs, toMs } = windowOf(values);
  const hasNetwork = hasNetworkEvents(header);
  const formatter = new TraceFormatter({ isAll: values.all || kinds.length > 0, hasNetwork });
  // The header lists only nodes. Client names are found in the events.
  const unknown = new Set(names);
  for (const node of header.nodes) unknown.delete(node);
  writeLines(null, function* formattedLines() {
    for (const { event } of events) {
      if (event.timeMs > toMs && unknown.size === 0) break;
      // The formatter needs every event, because later events refer to earlier ones.
      const lines = formatter.format(event);
      const involved = names.size === 0 ? [] : formatter.nodesOf(event);
      for (const name of involved) unknown.delete(name);
      const matchesFilters =
        event.timeMs >= fromMs &&
        event.timeMs <= toMs &&
        (kinds.length === 0 || kinds.includes(event.kind)) &&
        (names.size === 0 || involved.some((name) => names.has(name)));
      if (!matchesFilters) continue;
      for (const line of lines)
        yield `${event.timeMs.toFixed(3).padStart(12)}  ${escapeControls(line)}`;
    }
  });
  if (unknown.size === 0) return exitStatus.valid;
  const nodes = header.nodes.join(' ');
  throw new TraceError(
    `no node or client ${[...unknown].join(' ')} in this trace; nodes: ${nodes}`,
  );
}

function merge(trace: LocatedTrace, output: string | undefined): number {
  const { header, events } = withoutLocations(trace);
  writeLines(output ?? null, function* merged() {
    yield encodeHeader(header);
    for (const event of events) yield encodeEvent(event);
  });
  return exitStatus.valid;
}

function shiviz(trace: LocatedTrace, values: Values): number {
  const { fromMs, toMs } = windowOf(values);
  const hasNetwork = hasNetworkEvents(trace.header);
  const formatter = new TraceFormatter({ isAll: true, hasNetwork });
  const describe = (event: TraceEvent): string =>
    formatter
      .format(event)
      .map((line) => line.trim())
      .join('; ');
  writeLines(values.output ?? null, () => {
    const { events } = withoutLocations(trace);
    return shivizLines(between(events, fromMs, toMs), { hasNetwork, describe });
  });
  return exitStatus.valid;
}

function* between(
  events: Iterable<TraceEvent>,
  fromMs: number,
  toMs: number,
): Generator<TraceEvent, void, undefined> {
  for (const event of events) {
    if (event.timeMs > toMs) return;
    if (event.timeMs >= fromMs) yield event;
  }
}

function explain(trace: LocatedTrace, { node = [], at, index }: Values): number {
  const [name, ...more] = node;
  if (name === undefined || more.length > 0)
    throw new UsageError('explain requires exactly one --node');
  const atMs = at === undefined ? Number.POSITIVE_INFINITY : millisFlag('at', at);
  const entryIndex = index === undefined ? null : integerFlag('index', index, 1, 2 ** 53 - 1);
  const { text, matchesTrace } = explainNode(trace, { node: name, atMs, index: entryIndex });
  print(text);
  return matchesTrace ? exitStatus.valid : exitStatus.invalid;
}

function check(trace: LocatedTrace): number {
  const { header } = trace;
  const isForged = header.about[forgedTraceField] !== undefined;
  const hasAllNodes = coversAllNodes(header) && !isForged;
  const result = checkTrace(trace, { hasAllNodes });
  const why = isForged
    ? 'The script creates states that no cluster can reach'
    : 'The trace does not cover all nodes';
  const skipReason = hasAllNodes ? null : why;
  if (result.starts === 0) throw new TraceError("the trace has no steps of any node's Raft core");
  print(formatCheckResult(result, skipReason).map(escapeControls).join('\n'));
  return result.violation === null ? exitStatus.valid : exitStatus.invalid;
}

/** @param skipReason why the cluster-wide invariants were not checked; null if they were */
function formatCheckResult(result: TraceCheckResult, skipReason: string | null): readonly string[] {
  const { violation, starts, steps, drains, leaders, committed, hasInvariants } = result;
  const counts = `${starts} starts, ${steps} steps, ${drains} drains`;
  if (violation !== null) {
    const { location, timeMs, rule, node, detail, detector } = violation;
    const who = node === '' ? '' : ` (${node})`;
    const detailLines = detail === '' ? [] : detail.split('\n').map((line) => `  ${line}`);
    return [
      counts,
      `${location}: at ${timeMs.toFixed(3)} ms: ${rule}${who}`,
      ...detailLines,
      '',
      detector === 'replay'
        ? 'DIFFERENT: a replayed core does not behave as recorded.'
        : 'BROKEN: see above.',
    ];
  }
  if (skipReason !== null) {
    return [
      counts,
      '',
      `Every core behaves as recorded. ${skipReason}, so the other rules were not checked.`,
    ];
  }
  const summary = hasInvariants
    ? `${leaders} leaders, ${committed} entries committed`
    : 'nodes started with data from before the trace, so only the specification was checked';
  return [
    `${counts}; ${summary}`,
    '',
    'VALID: every core behaves as recorded, and every rule held.',
  ];
}

function windowOf({ from, to }: Values): { readonly fromMs: number; readonly toMs: number } {
  const fromMs = from === undefined ? Number.NEGATIVE_INFINITY : millisFlag('from', from);
  const toMs = to === undefined ? Number.POSITIVE_INFINITY : millisFlag('to', to);
  if (fromMs > toMs) throw new UsageError(`--from ${from} is after --to ${to}`);
  return { fromMs, toMs };
}

/** Parses a trace timestamp in milliseconds. Events before the first client request have negative timestamps. */
function millisFlag(name: string, text: string): number {
  return numberFlag(name, text, -1e12, 1e12);
}

function hasNetworkEvents({ source }: TraceHeader): boolean {
  return source !== 'node';
}

/** Writes to `path`, or to stdout if it is null. */
function writeLines(path: string | null, lines: () => Iterable<string>): void {
  const file = path === null ? null : withOutputError(() => new FileSink(path));
  const stdout = { write: (text: string) => void process.stdout.write(text) };
  try {
    const writer = new TraceWriter(
      file === null ? stdout : { write: (text) => withOutputError(() => file.write(text)) },
    );
    for (const line of lines()) writer.writeLine(line);
    writer.flush();
  } finally {
    file?.close();
  }
}

/** Runs a file operation on the --output path, and rethrows any file system error as a UsageError. */
function withOutputError<T>(act: () => T): T {
  return orUsageError('cannot write the --output file', act);
}
