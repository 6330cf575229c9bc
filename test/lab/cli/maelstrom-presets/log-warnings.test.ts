/** Tests the extraction of node-related warnings from Maelstrom's log. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  extractNodeError,
  findingsIn,
  mergeFindings,
} from '../../../../src/lab/cli/maelstrom-presets/log-warnings.ts';

const time = '2023-08-31 07:34:14,717';

function console(level: string, thread: string, logger: string, text: string): string {
  return `${level} [${time}] ${thread} - ${logger} ${text}`;
}

function file(level: string, thread: string, logger: string, text: string): string {
  return `${time}{GMT}\t${level}\t[${thread}] ${logger}: ${text}`;
}

const counts = (log: string): [nodeWarnings: number, others: number] => {
  const { nodeWarnings, otherWarnings } = findingsIn(log);
  return [nodeWarnings.length, otherWarnings.length];
};

test('LogReader finds node errors in both the console and the file format', () => {
  const nodeErrors: readonly (readonly [thread: string, logger: string, text: string])[] = [
    [
      'n1 stdout',
      'maelstrom.process',
      'Error!\nclojure.lang.ExceptionInfo: Node n1 printed a line to STDOUT which was not well-formed JSON:\nhello',
    ],
    [
      'n1 stdout',
      'maelstrom.process',
      'Error!\nclojure.lang.ExceptionInfo: Malformed network message. Node n1 tried to send the following message via STDOUT:',
    ],
    [
      'n2 stdout',
      'maelstrom.process',
      'Error!\njava.lang.AssertionError: Assert failed: Invalid dest for message #maelstrom.net.message.Message{:id 71, :dest "n9"}',
    ],
    [
      'jepsen worker 3',
      'jepsen.generator.interpreter',
      'Process 3 crashed\nclojure.lang.ExceptionInfo: Malformed RPC response. Maelstrom sent node n0 the following request:',
    ],
    [
      'main',
      'jepsen.cli',
      "Oh jeez, I'm sorry, Jepsen broke. Here's why:\nclojure.lang.ExceptionInfo: Node n2 crashed with exit status 1.",
    ],
    [
      'main',
      'jepsen.cli',
      "Oh jeez, I'm sorry, Jepsen broke. Here's why:\nclojure.lang.ExceptionInfo: Expected node n0 to respond to an init message, but node did not respond.",
    ],
    ['node n1', 'maelstrom.process', 'error processing stdout:\nnonsense'],
  ];
  for (const [thread, logger, text] of nodeErrors) {
    for (const level of ['WARN', 'ERROR']) {
      assert.deepEqual(counts(console(level, thread, logger, text)), [1, 0], text);
      assert.deepEqual(counts(file(level, thread, logger, text)), [1, 0], text);
    }
  }
});

test('LogReader does not attribute other Jepsen and JVM warnings to nodes', () => {
  const warnings = [
    console(
      'WARN',
      'clojure-agent-send-off-pool-2',
      'jepsen.checker',
      'Error while checking history:\njava.lang.IllegalStateException: Error rendering plot, verify gnuplot is installed and reachable',
    ),
    console(
      'WARN',
      'jepsen worker 0',
      'jepsen.generator.interpreter',
      'Process 0 crashed\nclojure.lang.ExceptionInfo: Client read timeout',
    ),
    file('WARN', 'main', 'jepsen.util', 'nano clock is far from the wall clock'),
  ];
  for (const warning of warnings) assert.deepEqual(counts(warning), [0, 1], warning);
});

test('LogReader ignores lines that are not log entries, and the stderr output of nodes', () => {
  assert.deepEqual(
    counts('SLF4J: Class path contains multiple SLF4J bindings.\nWARNING: illegal access'),
    [0, 0],
  );
  const nodeOutput = 'n1: dropped a message from n2: not well-formed JSON';
  assert.deepEqual(counts(console('INFO', 'n1 stderr', 'maelstrom.process', nodeOutput)), [0, 0]);
});

test('LogReader tolerates messages to stopped nodes during teardown', () => {
  const late = file(
    'WARN',
    'n1 stdout',
    'maelstrom.process',
    'Error!\njava.lang.AssertionError: Assert failed: Invalid dest for message #maelstrom.net.message.Message{:dest "n0"}',
  );
  const end = file('INFO', 'jepsen node n0', 'maelstrom.db', 'Tearing down n0');
  const start = file('INFO', 'jepsen node n0', 'maelstrom.db', 'Setting up n0');
  assert.deepEqual(counts(`${start}\n${late}\n${end}`), [1, 0]);
  assert.deepEqual(counts(`${start}\n${end}\n${late}`), [0, 1]);
  // A second test in the same log, with --test-count.
  assert.deepEqual(counts(`${start}\n${end}\n${start}\n${late}`), [1, 0]);
  const broken = late.replace(/Assert.*/, 'not well-formed JSON');
  assert.deepEqual(counts(`${start}\n${end}\n${broken}`), [1, 0]);
});

test('LogReader does not blame a node that restarts at the end of a run for replying to clients that have closed', () => {
  const late = file(
    'WARN',
    'n1 stdout',
    'maelstrom.process',
    'Error!\njava.lang.AssertionError: Assert failed: Invalid dest for message #maelstrom.net.message.Message{:dest "c7"}',
  );
  const start = file('INFO', 'jepsen node n1', 'maelstrom.db', 'Setting up n1');
  const operation = file('INFO', 'jepsen worker 0', 'jepsen.util', '0\t:invoke\t:read\tnil');
  const complete = file('INFO', 'jepsen test runner', 'jepsen.core', 'Run complete, writing');
  assert.deepEqual(counts([start, operation, complete, late].join('\n')), [0, 1]);
  assert.deepEqual(counts([start, operation, late, complete].join('\n')), [0, 1]);
  assert.deepEqual(counts([start, late, operation, complete].join('\n')), [1, 0]);
  assert.deepEqual(
    counts([complete, start, late, operation].join('\n')),
    [1, 0],
    'a second test in the same log',
  );
});

test('LogReader tolerates malformed output only from a node that is being killed', () => {
  const db = (text: string): string => file('INFO', 'jepsen node n1', 'maelstrom.db', text);
  const truncatedLine = (node: string): string =>
    file(
      'WARN',
      `${node} stdout`,
      'maelstrom.process',
      `Error!\nclojure.lang.ExceptionInfo: Node ${node} printed a line to STDOUT which was not well-formed JSON:\n{"src":"`,
    );
  assert.deepEqual(counts([db('Killing n1'), truncatedLine('n1')].join('\n')), [0, 1]);
  assert.deepEqual(counts([db('Killing n1'), truncatedLine('n2')].join('\n')), [1, 0]);
  assert.deepEqual(
    counts([db('Killing n1'), db('Setting up n1'), truncatedLine('n1')].join('\n')),
    [1, 0],
  );
});

test('LogReader summarizes each warning with its source, and counts duplicates', () => {
  const bad = file('WARN', 'n1 stdout', 'maelstrom.process', 'Error!\nException: nonsense\n\tat x');
  assert.deepEqual(findingsIn(`${bad}\n${bad}`).nodeWarnings, [
    { text: 'n1 stdout (maelstrom.process): Error! Exception: nonsense', times: 2 },
  ]);
});

test('LogReader limits the number of distinct warnings that it keeps', () => {
  const line = (at: number): string =>
    file('WARN', 'n1 stdout', 'maelstrom.process', `fault ${at}`);
  const { nodeWarnings } = findingsIn(Array.from({ length: 1000 }, (_, at) => line(at)).join('\n'));
  assert.ok(nodeWarnings.length <= 21);
  assert.equal(
    nodeWarnings.reduce((sum, { times }) => sum + times, 0),
    1000,
  );
});

test('mergeFindings counts a warning once if both the console and the file have it', () => {
  const of = (entry: typeof file): ReturnType<typeof findingsIn> =>
    findingsIn(entry('WARN', 'n1 stdout', 'maelstrom.process', 'Error!\nnonsense'));
  const merged = mergeFindings(of(file), of(console));
  assert.deepEqual(
    merged.nodeWarnings.map(({ times }) => times),
    [1],
  );
});

test('node errors are also extracted from the exceptions in results.edn', () => {
  assert.equal(
    extractNodeError('Error: Malformed RPC response. Node n0 said:\n\n{:type "ok",\n :id 3}\n'),
    'Malformed RPC response. Node n0 said: {:type "ok", :id 3}',
  );
  assert.equal(extractNodeError('Client read timeout'), null);
});

test('a warning summary includes the error text up to the stack trace', () => {
  const errorText = 'Malformed network message. Node n1 tried to send:\n\n{:src "n1",\n :body nil}';
  const bad = file(
    'WARN',
    'n1 stdout',
    'maelstrom.process',
    `Error!\n${errorText}\n\tat x.y(z.clj)`,
  );
  assert.deepEqual(findingsIn(bad).nodeWarnings, [
    {
      text: 'n1 stdout (maelstrom.process): Error! Malformed network message. Node n1 tried to send: {:src "n1", :body nil}',
      times: 1,
    },
  ]);
});
