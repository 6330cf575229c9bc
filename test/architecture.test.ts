/** Checks the architecture of src/: the allowed imports, and which files may use clocks, I/O and process-wide state. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { version } from '../src/common/version.ts';
import { repositoryFile } from './support/process.ts';

interface Import {
  readonly from: string;
  /** A file below src, or a bare specifier. */
  readonly to: string;
  readonly isTypeOnly: boolean;
}

const sources = readdirSync(repositoryFile('src'), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => ({ file, text: readFileSync(repositoryFile(join('src', file)), 'utf8') }));

const imports: Import[] = sources.flatMap(({ file, text }) =>
  [
    ...text.matchAll(/^(?:import|export)\s+(type\s)?[^;]*?from\s+'([^']+)'|^import\s+'([^']+)'/gm),
  ].map(([, type, from, bare]) => {
    const to = from ?? bare ?? '';
    return {
      from: file,
      to: to.startsWith('.') ? normalize(join(dirname(file), to)) : to,
      isTypeOnly: type !== undefined,
    };
  }),
);

/** The folders within lab, observe, store and cluster, and the node's commands, have rules of their own. */
const folderOf = (file: string): string =>
  /^(?:(?:lab\/(?!cli|model)\w+|lab|observe|store|cluster|maelstrom(?=\/cli\/))\/)?[\w-]+(?=\/)/.exec(
    file,
  )?.[0] ?? '';

interface Rule {
  readonly values: readonly string[];
  /** Folders from which only types may be imported. */
  readonly types?: readonly string[];
}

/** What each folder of the product may import, apart from itself. */
const productRules: { readonly [folder: string]: Rule } = {
  raft: { values: [] },
  machine: { values: ['common'] },
  common: { values: ['node:'] },
  persistence: { values: ['common', 'node:'], types: ['raft'] },
  replica: { values: ['raft', 'common'], types: ['persistence', 'machine'] },
  'cluster/replica': { values: ['replica', 'raft', 'common'], types: ['persistence', 'machine'] },
  'cluster/transport': { values: ['replica', 'raft', 'common', 'node:'] },
  'cluster/identity': {
    values: ['replica', 'raft', 'persistence', 'common'],
    types: ['cluster/transport'],
  },
  'cluster/startup': {
    values: [
      'cluster/replica',
      'cluster/identity',
      'replica',
      'raft',
      'persistence',
      'cluster/transport',
      'common',
      'node:',
    ],
  },
  'store/rpc': { values: ['common', 'node:'] },
  'store/api': { values: ['store/rpc'] },
  'store/tuning': { values: [] },
  'store/mvcc': { values: ['common', 'store/tuning'] },
  'store/bolt': { values: [] },
  'store/x509': { values: ['common', 'node:'] },
  'store/lsm': { values: ['persistence', 'common'], types: ['machine'] },
  'store/server': {
    values: [
      ...[
        'store/rpc',
        'store/api',
        'store/mvcc',
        'store/tuning',
        'store/bolt',
        'store/x509',
        'store/client',
        'cluster/startup',
        'cluster/replica',
        'store/lsm',
        'cluster/identity',
        'cluster/transport',
        'replica',
        'raft',
        'machine',
        'persistence',
      ],
      ...['common', 'observe/metrics', 'observe/instruments', 'observe/pages', 'node:'],
    ],
  },
  'store/client': { values: ['store/api', 'store/x509', 'store/rpc', 'common', 'node:'] },
  'store/embedded': {
    values: ['store/client', 'store/api', 'store/rpc', 'persistence', 'common', 'node:'],
  },
  'store/thread': {
    values: ['store/server', 'cluster/transport', 'common', 'node:'],
    types: ['store/embedded'],
  },
  'observe/metrics': { values: ['common', 'node:'] },
  'observe/instruments': { values: ['replica', 'raft', 'observe/metrics', 'common'] },
  'observe/trace': { values: ['common', 'raft', 'node:'] },
  'observe/samples': { values: [] },
  'observe/pages': { values: ['observe/samples', 'common', 'node:'], types: ['raft'] },
  library: {
    values: [
      ...[
        'cluster/startup',
        'cluster/replica',
        'cluster/identity',
        'cluster/transport',
        'replica',
        'raft',
        'machine',
        'persistence',
        'common',
      ],
      ...['observe/instruments', 'node:'],
    ],
    types: ['observe/metrics'],
  },
  maelstrom: {
    values: [
      ...['replica', 'raft', 'machine', 'persistence', 'common', 'cli', 'observe/samples'],
      ...['observe/metrics', 'observe/instruments', 'observe/trace', 'observe/pages', 'node:'],
    ],
  },
  'maelstrom/cli': { values: ['maelstrom', 'cli', 'common'] },
  'store/cli': {
    values: [
      ...['store/client', 'store/api', 'store/rpc', 'store/server', 'store/embedded', 'store/lsm'],
      ...[
        'cli',
        'cluster/identity',
        'cluster/replica',
        'persistence',
        'replica',
        'common',
        'node:',
      ],
    ],
  },
  cli: { values: ['common', 'node:'] },
};

/** The allowed imports of restricted lab folders. Other lab folders may import anything except CLI code. */
const labRules: { readonly [folder: string]: Rule } = {
  'lab/check/checker': { values: ['common', 'lab/model'] },
  'lab/check/specification': { values: [] },
  'lab/show/pages': {
    values: ['observe/pages', 'lab/model', 'lab/check/checker', 'node:'],
    types: ['observe/trace', 'raft'],
  },
};

const isCommand = (folder: string): boolean => /(^|\/)cli$/.test(folder);

function mayImport(from: string, to: string, isTypeOnly: boolean): boolean {
  const rule = productRules[from] ?? labRules[from];
  if (from === to || from === '') return true;
  if (rule === undefined) return from === 'lab/cli' || (from.startsWith('lab') && !isCommand(to));
  return rule.values.includes(to) || (isTypeOnly && (rule.types ?? []).includes(to));
}

test('each source folder imports only from the folders that it is allowed to', () => {
  assert.ok(imports.length > 100, 'the scan found too few imports');
  for (const { from, to, isTypeOnly } of imports) {
    const target = to.startsWith('node:') ? 'node:' : folderOf(to);
    assert.ok(
      mayImport(folderOf(from), target, isTypeOnly),
      `src/${from} must not import ${to}${isTypeOnly ? ' (types)' : ''}`,
    );
  }
});

test('no source file imports from test/, so the package contains no test rig', () => {
  for (const { file, text } of sources)
    assert.doesNotMatch(text, /(from |import |import\()'(\.\.\/)+test\//, `src/${file}`);
});

/** The modules of src/store/server by layer, lowest first. A module is a top-level folder or file. */
const layers: readonly (readonly string[])[] = [
  ['config', 'log', 'net', 'passwords', 'pauses.ts', 'tls'],
  ['directory', 'host.ts', 'machine', 'state'],
  ['batching', 'member'],
  ['auth', 'cluster', 'kv', 'leases', 'locks', 'space', 'watches'],
  [
    'backup',
    'backup-schedule',
    'browsing',
    'doctor',
    'health',
    'http',
    'maintenance',
    'request-log',
    'restore',
    'takeover',
  ],
  ['serve.ts', 'services.ts', 'start'],
];

const moduleOf = (file: string): string | undefined => /^store\/server\/([^/]+)/.exec(file)?.[1];

const layerOf = (moduleName: string): number =>
  layers.findIndex((modules) => modules.includes(moduleName));

/** The imports between server modules, including type imports. */
const betweenModules = imports.flatMap(({ from, to }) => {
  const [own, other] = [moduleOf(from), moduleOf(to)];
  const isBetween = own !== undefined && other !== undefined && own !== other;
  return isBetween ? [{ from, to, own, other }] : [];
});

function assertNoCycle(edges: readonly Pick<Import, 'from' | 'to'>[]): void {
  const graph = new Map<string, string[]>();
  for (const { from, to } of edges) graph.set(from, [...(graph.get(from) ?? []), to]);
  const done = new Set<string>();
  const visit = (node: string, path: readonly string[]): void => {
    assert.ok(
      !path.includes(node),
      `import cycle: ${[...path.slice(path.indexOf(node)), node].join(' -> ')}`,
    );
    if (done.has(node)) return;
    for (const next of graph.get(node) ?? []) visit(next, [...path, node]);
    done.add(node);
  };
  for (const node of graph.keys()) visit(node, []);
}

test('each server module belongs to exactly one layer', () => {
  const modules = new Set(sources.flatMap(({ file }) => moduleOf(file) ?? []));
  assert.deepEqual([...modules].sort(), layers.flat().sort());
});

test('no server module imports from a higher layer', () => {
  assert.ok(betweenModules.length > 100, 'the scan found too few imports');
  for (const { from, to, own, other } of betweenModules) {
    assert.ok(
      layerOf(other) <= layerOf(own),
      `src/${from} (layer ${layerOf(own)}) must not import ${to} (layer ${layerOf(other)})`,
    );
  }
});

test('server modules in the same layer have no import cycles', () => {
  const withinLayers = betweenModules.filter(({ own, other }) => layerOf(own) === layerOf(other));
  assertNoCycle(withinLayers.map(({ own, other }) => ({ from: own, to: other })));
});

test('the member layer does not import the state module, so writes must pass through the state machine', () => {
  for (const { from, to, own, other } of betweenModules) {
    const isMemberLayer = layerOf(own) === layerOf('member');
    assert.ok(!isMemberLayer || other !== 'state', `src/${from} must not import ${to}`);
  }
});

/** The layers of src/lab, lowest first, and its package entry points. */
const labLayers = [
  'model',
  'check',
  'show',
  'simulate',
  'run',
  'teach',
  'cli',
  'checker.ts',
  'simulator.ts',
];

const withinLab = imports.filter(
  ({ from, to }) => from.startsWith('lab/') && to.startsWith('lab/'),
);

test('no lab folder imports from a higher layer', () => {
  assert.deepEqual(readdirSync(repositoryFile('src/lab')).sort(), labLayers.toSorted());
  const labLayerOf = (file: string): number => labLayers.indexOf(file.split('/')[1] ?? '');
  for (const { from, to } of withinLab)
    assert.ok(labLayerOf(to) <= labLayerOf(from), `src/${from} must not import ${to}`);
});

test('lab folders in the same layer have no import cycles', () => {
  const partOf = (file: string): string => file.split('/', 3).join('/');
  const edges = withinLab.map(({ from, to }) => ({ from: partOf(from), to: partOf(to) }));
  assertNoCycle(edges.filter(({ from, to }) => from !== to));
});

test('source files have no import cycles', () => assertNoCycle(imports));

const isTiming = (file: string): boolean => file.startsWith('raft/timing/');

test('the rest of the core imports raft/timing only through its index', () => {
  const inbound = imports.filter(
    ({ from, to }) => folderOf(from) === 'raft' && !isTiming(from) && isTiming(to),
  );
  assert.notEqual(inbound.length, 0, 'the scan found no imports');
  for (const { from, to } of inbound) assert.equal(to, 'raft/timing/index.ts', `src/${from}`);
});

/** The fields that raft/timing may assign. None of them decides a vote, a commit or a read. */
const timingFields: readonly string[] = [
  'alarmTicks',
  'broadcastDue',
  'campaigns',
  'electionTicks',
  'electionTimeoutTicks',
  'hasTraffic',
  'intervalTicks',
  'isProbing',
  'links',
  'roundTrip',
  'stallTicks',
  'ticksSinceAdapted',
  'ticksSinceBroadcast',
  'ticksSinceContact',
  'ticksSinceRequest',
  'timedAppend',
  'traffic',
  'unansweredPreVotes',
];

test('raft/timing assigns only timers and estimates, and neither sends messages nor changes roles', () => {
  const assigned = sources
    .filter(({ file }) => isTiming(file))
    .flatMap(({ text }) => [...text.matchAll(/\.(\w+)(?:\+\+|--| (?:[-+*/]|\?\?)?=\s)/g)])
    .map(([, field]) => field);
  assert.deepEqual([...new Set(assigned)].sort(), timingFields);
  for (const { from, to } of imports.filter(({ from }) => isTiming(from)))
    assert.doesNotMatch(to, /\/(outbox|durability|roles)\.ts$/, `src/${from}`);
});

const pure: readonly string[] = [
  'raft',
  'machine',
  'store/tuning',
  'store/mvcc',
  'store/bolt',
  'lab/check/checker',
  'lab/check/specification',
];

test('the core and the state machines use no clock, randomness or I/O', () => {
  const impure =
    /\b(Date|setTimeout|setInterval|setImmediate|performance|fetch|console)\b|\bprocess\.(std|env|exit|hrtime|argv|nextTick|on)|Math\.random|crypto/;
  for (const { file, text } of sources) {
    if (!pure.includes(folderOf(file))) continue;
    const code = text.replaceAll(/\/\*[\s\S]*?\*\/|\/\/.*|'[^'\n]*'|`[^`]*`/g, '');
    assert.doesNotMatch(code, impure, `src/${file}`);
  }
});

test('only designated files use timers and Date.now, and none uses Math.random', () => {
  // Browser code uses the browser's timers.
  const isForBrowsers = /(pages\/browser|^lab\/teach\/theatre)\//;
  const where = (pattern: RegExp) =>
    sources
      .filter(({ file, text }) => !isForBrowsers.test(file) && pattern.test(text))
      .map(({ file }) => file);
  // The Windows file helpers never run in a simulation, so they may use real timers.
  const timers = ['common/timers.ts', 'persistence/disk/windows-files.ts'];
  assert.deepEqual(where(/\bsetTimeout\(|\bsetInterval\(/), timers);
  // Only signed tokens, certificates, metrics and the first revision after a restore need the time of day.
  const timeOfDay = ['common/time-of-day.ts', 'observe/metrics/wall-clock.ts'];
  assert.deepEqual(where(/Date\.now\(/).sort(), timeOfDay.sort());
  assert.deepEqual(where(/Math\.random\(/), []);
});

test('the simulators in test/rigs use no real timers, time of day or unseeded randomness', () => {
  const files = readdirSync(repositoryFile('test/rigs'), { recursive: true, encoding: 'utf8' })
    .filter((file) => /^(\w+-simulator|network)\/.*\.ts$/.test(file))
    .filter((file) => !file.endsWith('.test.ts'));
  assert.ok(files.length > 50, 'the scan found too few files');
  for (const file of files) {
    assert.doesNotMatch(
      readFileSync(repositoryFile(`test/rigs/${file}`), 'utf8'),
      /\b(setTimeout|setInterval|Date\.now|Math\.random)\(/,
      `test/rigs/${file}`,
    );
  }
});

test('only logs, traces and metrics read the wall clock through Date() or timeOrigin', () => {
  const readers = sources.filter(({ text }) => /\bnew Date\(\)|\bDate\(\)|timeOrigin/.test(text));
  const inProduct = readers.map(({ file }) => file).filter((file) => !file.startsWith('lab/'));
  assert.deepEqual(inProduct.sort(), [
    'maelstrom/log-line.ts',
    'maelstrom/metrics/scrapes.ts',
    'maelstrom/watching/node-trace.ts',
    'maelstrom/watching/start-metrics.ts',
    'maelstrom/watching/status-tracker.ts',
    'observe/metrics/process-families.ts',
    'store/server/log/logger.ts',
  ]);
});

test('only CLI code changes process-wide state such as the umask and signal handlers', () => {
  // Even without an argument, `umask` clears the mask for a moment, for all threads.
  const change = /\b(umask|chdir|setFlagsFromString|setPriority|setDefault\w+)\(|\bon(ce)?\('SIG/;
  for (const { file, text } of sources) {
    if (!isCommand(folderOf(file))) assert.doesNotMatch(text, change, `src/${file}`);
    assert.doesNotMatch(text, /\bumask\(\)/, `src/${file}`);
  }
});

test('no source file is longer than 600 lines', () => {
  for (const { file, text } of sources) {
    const lines = text.split('\n').length;
    assert.ok(lines <= 600, `src/${file} has ${lines} lines`);
  }
});

test('package.json has no runtime dependencies, and its version matches the source', () => {
  const manifest = JSON.parse(readFileSync(repositoryFile('package.json'), 'utf8'));
  for (const kind of ['dependencies', 'peerDependencies', 'optionalDependencies']) {
    assert.equal(manifest[kind], undefined, kind);
  }
  assert.equal(version, manifest.version);
});
