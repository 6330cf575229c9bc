/** Generates candidate simplifications of a scenario script, by shortening or merging its lines. */

/** Returns candidate scripts, each with a different replacement for the line at `at`. */
type Shortening = (lines: readonly string[], at: number) => readonly (readonly string[])[];

/** The script simplifications, in the order in which the shrinker tries them. */
export const shortenings: readonly Shortening[] = [
  eachLine(withoutFields),
  eachLine(withoutKeptParts),
  smallerCluster,
  joinTicks,
  eachLine(ticksToTimeout),
  eachLine(fewerTicks),
  eachLine(withoutCommandSize),
  eachLine(smallerChange),
  collapseDeliveries,
  collapseElection,
];

function eachLine(shorter: (line: string) => readonly string[]): Shortening {
  return (lines, at) =>
    shorter(lines[at] ?? '').map((line) => [...lines.slice(0, at), line, ...lines.slice(at + 1)]);
}

/**
 * Simplifies a `deliver` or `duplicate` line by removing its field filters. Returns one variant with the keyword
 * `first`, and one without.
 */
function withoutFields(line: string): readonly string[] {
  const [, command, , rest] =
    /^(deliver|duplicate) (first )?(\w+ from \w+ to \w+)/.exec(line) ?? [];
  return command === undefined ? [] : [`${command} ${rest}`, `${command} first ${rest}`];
}

function withoutKeptParts(line: string): readonly string[] {
  const [, crash] = /^(crash \w+) keeping/.exec(line) ?? [];
  return crash === undefined ? [] : [crash];
}

/** Simplifies the `cluster` line by removing one argument: a node, a setting or the seed. */
function smallerCluster(lines: readonly string[], at: number): readonly (readonly string[])[] {
  if (at > 0) return [];
  const [cluster = '', ...rest] = lines;
  const words = cluster.split(' ');
  const isNeeded = (word: string): boolean => word === 'cluster' || word === 'n1';
  return words
    .filter((word) => !isNeeded(word))
    .map((word) => [words.filter((other) => other !== word).join(' '), ...rest]);
}

/** The maximum number of lines that one `elect` or `win` command replaces, except at the start of the script. */
const electionLines = 10;

/** Replaces a sequence of lines that ends in an election with a single `elect` or `win` command. */
function collapseElection(lines: readonly string[], at: number): readonly (readonly string[])[] {
  const [, to] = /^(?:sync|deliver voteResponse.* to|settle) (\w+)/.exec(lines[at] ?? '') ?? [];
  if (to === undefined) return [];
  const scripts: (readonly string[])[] = [];
  for (let from = 1; from < at; from++) {
    if (from > 1 && from < at - electionLines) continue;
    const disks = lines.slice(from, at).filter((line) => line.startsWith('disk '));
    for (const voters of ['', ...votersOf(lines, to)]) {
      for (const shortcut of [`elect ${to}${voters}`, `win ${to}${voters}`]) {
        scripts.push([...lines.slice(0, from), shortcut, ...disks, ...lines.slice(at + 1)]);
      }
    }
  }
  return scripts;
}

/** Returns the possible ` by NODE` suffixes of an election command, one for each node other than the candidate. */
function votersOf([cluster = '']: readonly string[], candidate: string): readonly string[] {
  const [, ...words] = cluster.split(' ');
  return words.flatMap((word) => (word === candidate || word.includes('=') ? [] : [` by ${word}`]));
}

/** Merges a `tick` line with the next `tick` line for the same node. */
function joinTicks(lines: readonly string[], at: number): readonly (readonly string[])[] {
  const [, node, count] = /^tick (\w+) (\d+)$/.exec(lines[at] ?? '') ?? [];
  if (node === undefined) return [];
  const next = lines.findIndex(
    (line, position) => position > at && line.startsWith(`tick ${node} `),
  );
  const [, more] = /^tick \w+ (\d+)$/.exec(lines[next] ?? '') ?? [];
  if (more === undefined) return [];
  const joined = `tick ${node} ${Number(count) + Number(more)}`;
  const without = lines.filter((_, position) => position !== at && position !== next);
  return [at, next - 1].map((index) => without.toSpliced(index, 0, joined));
}

/** Replaces a line of several ticks with a `timeout` or `heartbeat` command. */
function ticksToTimeout(line: string): readonly string[] {
  const [, node, count] = /^tick (\w+) (\d+)$/.exec(line) ?? [];
  return node === undefined || Number(count) < 2 ? [] : [`timeout ${node}`, `heartbeat ${node}`];
}

function fewerTicks(line: string): readonly string[] {
  const [, node, text] = /^tick (\w+) (\d+)$/.exec(line) ?? [];
  const count = Number(text);
  if (node === undefined || count < 2) return [];
  const fewer = [1, count >> 2, count >> 1, (3 * count) >> 2, count - 1];
  return [...new Set(fewer)].filter((it) => it > 0 && it < count).map((it) => `tick ${node} ${it}`);
}

function withoutCommandSize(line: string): readonly string[] {
  const [, propose] = /^(propose \w+ .*) bytes=\d+$/.exec(line) ?? [];
  return propose === undefined ? [] : [propose];
}

/** Simplifies a `change` line by removing one member, or all learners. */
function smallerChange(line: string): readonly string[] {
  const [, start, members] = /^(change \w+ to) (.*)$/.exec(line) ?? [];
  if (start === undefined || members === undefined) return [];
  const words = members.split(' ');
  return words
    .map((_, at) => [start, ...words.toSpliced(at, 1)].join(' '))
    .concat(words.includes('learners') ? `${start} ${members.split(' learners ')[0]}` : []);
}

/** Replaces consecutive `deliver` lines with one `settle` command. */
function collapseDeliveries(lines: readonly string[], at: number): readonly (readonly string[])[] {
  if (!lines[at]?.startsWith('deliver ')) return [];
  let end = at;
  const nodes = new Set<string>();
  for (; lines[end]?.startsWith('deliver '); end++) {
    const [, from, to] = /from (\w+) to (\w+)/.exec(lines[end] ?? '') ?? [];
    if (from !== undefined && to !== undefined) nodes.add(from).add(to);
  }
  if (end - at < 2) return [];
  const rest = lines.slice(end);
  const settle = [`settle ${[...nodes].join(' ')}`, 'settle'];
  return settle.map((line) => [...lines.slice(0, at), line, ...rest]);
}
