/**
 * A program that behaves like Maelstrom as far as `maelstrom/run` depends on it: its output, its
 * files in store/, and its exit status. The environment variable FAKE selects the behaviour.
 */

import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const args = process.argv.slice(2);
const fake = process.env['FAKE'] ?? 'valid';

function flag(name: string, fallback: string): string {
  const at = args.lastIndexOf(name);
  return at < 0 ? fallback : (args[at + 1] ?? fallback);
}

const workload = flag('-w', 'lin-kv');
const time = '2023-08-31 07:34:14,717';

/** A log entry, which can be printed in console or file format. */
interface Entry {
  readonly level: string;
  readonly thread: string;
  readonly logger: string;
  readonly text: string;
}

const entry = (level: string, thread: string, logger: string, text: string): Entry => ({
  level,
  thread,
  logger,
  text,
});

const invalidDest = (dest: string): Entry =>
  entry(
    'WARN',
    'n1 stdout',
    'maelstrom.process',
    `Error!\njava.lang.AssertionError: Assert failed: Invalid dest for message #maelstrom.net.message.Message{:id 71, :src "n1", :dest "${dest}", :body {:type "read_ok"}}\n(get queues (:dest m))\n\tat maelstrom.net$validate_msg.invokeStatic(net.clj:173)`,
  );

const warnings: { readonly [name: string]: readonly Entry[] } = {
  'node-warning': [invalidDest('c10'), invalidDest('c10')],
  'harmless-warnings': [
    entry(
      'WARN',
      'clojure-agent-send-off-pool-2',
      'jepsen.checker',
      'Error while checking history:\njava.lang.IllegalStateException: Error rendering plot, verify gnuplot is installed and reachable',
    ),
    entry(
      'WARN',
      'jepsen worker 0',
      'jepsen.generator.interpreter',
      'Process 0 crashed\nclojure.lang.ExceptionInfo: Client read timeout',
    ),
  ],
};

const lines = (format: 'console' | 'file'): string =>
  [
    entry('INFO', 'jepsen node n1', 'maelstrom.db', 'Setting up n1'),
    entry('INFO', 'jepsen worker 0', 'jepsen.util', '0\t:invoke\t:read\t[0 nil]'),
    ...(warnings[fake] ?? []),
    entry('INFO', 'jepsen node n0', 'maelstrom.db', 'Tearing down n0'),
    // The last node still sends to nodes that have been stopped.
    invalidDest('n0'),
    entry('INFO', 'jepsen results', 'jepsen.store', `Wrote results`),
  ]
    .map(({ level, thread, logger, text }) =>
      format === 'console'
        ? `${level} [${time}] ${thread} - ${logger} ${text}\n`
        : `${time}{GMT}\t${level}\t[${thread}] ${logger}: ${text}\n`,
    )
    .join('');

const verdicts: { readonly [name: string]: string } = { invalid: 'false', unknown: ':unknown' };
const isUnavailable = args.includes('--availability') && args.includes('--nemesis');
const verdict = verdicts[fake] ?? (isUnavailable ? 'false' : 'true');
const perf =
  fake === 'unknown'
    ? '{:latency-graph {:valid? :unknown, :error "java.lang.IllegalStateException: Error rendering plot, verify gnuplot is installed and reachable\\n at jepsen"}, :valid? :unknown}'
    : '{:latency-graph {:valid? true}, :valid? true}';
const results = `{:perf ${perf},
 :stats {:valid? true, :count 100, :ok-count 60, :fail-count 38, :info-count 2},
 :availability {:valid? ${!isUnavailable}, :ok-fraction 0.6},
 :net {:servers {:send-count 220, :msg-count 220, :msgs-per-op 2.2}, :valid? true},
 :workload {:valid? ${fake !== 'invalid'}, :stable-latencies {0 0, 0.5 452, 0.99 531, 1 594}},
 :valid? ${verdict}}
`;

const history = [
  ...[1, 2, 3].map((ms) => `:type :invoke, :f :read, :value [0 nil], :process ${ms}, :time 0`),
  ...[1, 2, 3].map(
    (ms) => `:type :ok, :f :read, :value [0 nil], :process ${ms}, :time ${ms}000000`,
  ),
  ...['majorities-ring', 'one', 'majorities-ring']
    .flatMap((shape) => [`:${shape}`, '[:isolated {"n0" #{"n1"}}]'])
    .map(
      (value) =>
        `:type :info, :f :start-partition, :value ${value}, :process :nemesis, :time 4000000`,
    ),
]
  .map((fields, index) => `{${fields}, :index ${index}}\n`)
  .join('');

function writeRunDirectory(): void {
  const parent = join('store', workload);
  mkdirSync(parent, { recursive: true });
  const directory = join(parent, `20230831T07341${readdirSync(parent).length}.717Z`);
  mkdirSync(directory);
  rmSync(join(parent, 'latest'), { force: true });
  symlinkSync(join(process.cwd(), directory), join(parent, 'latest'));
  writeFileSync(join(directory, 'jepsen.log'), lines('file'));
  if (fake === 'crash') return;
  writeFileSync(join(directory, 'results.edn'), results);
  writeFileSync(join(directory, 'history.edn'), history);
}

const outcomes: { readonly [verdict: string]: readonly [status: number, text: string] } = {
  true: [0, 'Everything looks good! ヽ(‘ー`)ノ'],
  false: [1, 'Analysis invalid! (ﾉಥ益ಥ）ﾉ ┻━┻'],
  ':unknown': [2, 'Errors occurred during analysis, but no anomalies found. ಠ~ಠ'],
};

/** Unsupported faults are rejected, as by Maelstrom versions before July 2026. */
const unknownFault = flag('--nemesis', 'partition')
  .split(',')
  .find((fault) => fault !== 'partition');

if (fake === 'old' && unknownFault !== undefined) {
  const nemesis = flag('--nemesis', '');
  process.stdout.write(`Failed to validate "--nemesis ${nemesis}": Must be one of partition\n`);
  process.exitCode = 254;
} else if (fake === 'slow') {
  mkdirSync('store', { recursive: true });
  writeFileSync(join('store', 'began'), '');
  process.once('SIGINT', () => process.exit(130));
  // Run until interrupted, with a timeout in case no signal arrives.
  setTimeout(() => {}, 20_000);
} else {
  for (let run = 0; run < Number(flag('--test-count', '1')); run++) {
    writeRunDirectory();
    process.stdout.write(lines('console'));
  }
  writeFileSync('arguments.json', JSON.stringify(args));
  const [status, text] = outcomes[verdict] ?? [255, ''];
  if (fake === 'crash') {
    process.stdout.write(
      `ERROR [${time}] main - jepsen.cli Oh jeez, I'm sorry, Jepsen broke. Here's why:\nclojure.lang.ExceptionInfo: Node n2 crashed with exit status 1. Before crashing, it wrote to STDOUT:\n`,
    );
    process.exitCode = 255;
  } else {
    process.stdout.write(`\n${text}\n`);
    process.exitCode = status;
  }
}
