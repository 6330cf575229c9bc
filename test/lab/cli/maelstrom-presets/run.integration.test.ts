/** End-to-end tests of `maelstrom/run`, with a fake Maelstrom. */

import assert from 'node:assert/strict';
import { existsSync, watch } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { test } from 'node:test';
import { type ProcessResult, repositoryFile } from '../../../support/process.ts';
import { FakeInstallation } from './fake-installation.ts';

/** Parses the final summary table into rows of cells. */
function table(stdout: string): string[][] {
  const lines = stdout.trimEnd().split('\n');
  const head = lines.findLastIndex((line) => /^ +preset +workload/.test(line));
  assert.ok(head >= 0, stdout);
  return lines.slice(head + 1).map((line) => line.split(/ {2,}/));
}

test('maelstrom/run prints the verdict, counts, availability, latency and messages of a valid run', async (t) => {
  const { status, stdout, stderr } = await new FakeInstallation(t).run(['tutorial']);
  assert.equal(status, 0, stdout + stderr);
  assert.match(stdout, /tutorial: valid/);
  assert.match(stdout, /100 operations: 60 ok \(60\.0 %\), 38 fail, 2 info/);
  assert.match(stdout, /partitions: 1 one, 2 majorities-ring/);
  const program = repositoryFile('bin/raftwright');
  assert.match(stdout, /: (\S+) check -w lin-kv store\/lin-kv\/\S+\/history\.edn\n/);
  assert.ok(stdout.includes(`${program} report store/lin-kv/`), stdout);
  const [row] = table(stdout);
  assert.deepEqual(row?.slice(0, 10), [
    ...['good', 'tutorial', 'lin-kv', '3', 'none', 'valid', '60.0 %', '2.0/3.0', '2.2', '0'],
  ]);
  assert.match(row?.[10] ?? '', /^store\/lin-kv\/20230831T/);
});

test('maelstrom/run fails on an invalid run, and names the failing checker', async (t) => {
  const { status, stdout } = await new FakeInstallation(t).run(['tutorial'], { fake: 'invalid' });
  assert.equal(status, 1);
  assert.match(stdout, /workload is invalid/);
  assert.equal(table(stdout)[0]?.[0], 'BAD');
});

test('maelstrom/run fails on an unknown verdict, and prints the reason', async (t) => {
  const { status, stdout } = await new FakeInstallation(t).run(['tutorial'], { fake: 'unknown' });
  assert.equal(status, 1);
  assert.match(
    stdout,
    /perf\/latency-graph is unknown: .*verify gnuplot is installed and reachable\n/,
  );
  assert.equal(table(stdout)[0]?.[5], 'unknown');
});

test('maelstrom/run fails if Maelstrom warns about a node, even if the verdict is valid', async (t) => {
  const { status, stdout } = await new FakeInstallation(t).run(['tutorial'], {
    fake: 'node-warning',
  });
  assert.equal(status, 1);
  assert.match(stdout, /tutorial: valid, but Maelstrom warns about a node/);
  assert.match(stdout, /WARNING about a node, 2 times: n1 stdout .*Invalid dest.*"c10"/);
  const [row] = table(stdout);
  assert.deepEqual([row?.[0], row?.[5], row?.[9]], ['BAD', 'valid', '2']);
});

test('maelstrom/run prints warnings that do not concern nodes, without failing', async (t) => {
  const { status, stdout } = await new FakeInstallation(t).run(['tutorial'], {
    fake: 'harmless-warnings',
  });
  assert.equal(status, 0, stdout);
  assert.match(stdout, /3 other warnings, not about nodes/);
});

test('maelstrom/run fails if Maelstrom aborts, and prints its last output and the node crash', async (t) => {
  const { status, stdout } = await new FakeInstallation(t).run(['tutorial'], { fake: 'crash' });
  assert.equal(status, 1);
  assert.match(stdout, /\| clojure.lang.ExceptionInfo: Node n2 crashed with exit status 1/);
  assert.match(stdout, /WARNING about a node, 1 time: .*Node n2 crashed/);
  assert.doesNotMatch(stdout, / (?:check|report) /, 'no command is suggested without a history');
  assert.equal(table(stdout)[0]?.[5], 'aborted');
});

test('maelstrom/run fails if Maelstrom writes no results', async (t) => {
  const installation = new FakeInstallation(t);
  installation.program('maelstrom', 'exit 3');
  const { status, stdout } = await installation.run(['tutorial']);
  assert.equal(status, 1);
  assert.deepEqual(table(stdout)[0]?.slice(5), ['aborted', '-', '-', '-', '0', '-']);
});

test('maelstrom/run prints one row for each run of --test-count', async (t) => {
  const { stdout } = await new FakeInstallation(t).run(['soak', '--', '--test-count', '3']);
  assert.equal(table(stdout).length, 3);
});

test('maelstrom/run fails if any one of several runs fails', async (t) => {
  const installation = new FakeInstallation(t);
  await installation.run(['tutorial']);
  // Results from earlier invocations are ignored.
  const { status, stdout } = await installation.run(['calm3', 'tutorial'], { fake: 'invalid' });
  assert.equal(status, 1);
  assert.deepEqual(
    table(stdout).map((row) => row[1]),
    ['calm3', 'tutorial'],
  );
});

test('maelstrom/run prints installation instructions if Maelstrom is missing', async (t) => {
  const installation = new FakeInstallation(t);
  installation.remove('maelstrom');
  const { status, stderr } = await installation.run(['tutorial']);
  assert.equal(status, 254);
  assert.match(stderr, /github\.com\/jepsen-io\/maelstrom\/releases/);
  assert.match(stderr, /openjdk-17-jdk-headless gnuplot graphviz/);
  const elsewhere = await installation.run(['tutorial'], { env: { MAELSTROM: '/nowhere' } });
  assert.match(elsewhere.stderr, /MAELSTROM=\/nowhere: \/nowhere is not an executable file/);
});

test('the MAELSTROM variable may point to the script or its directory', async (t) => {
  const installation = new FakeInstallation(t);
  const directory = installation.path('programs');
  for (const MAELSTROM of [directory, `${directory}/maelstrom`]) {
    const { status, stdout } = await installation.run(['tutorial'], { env: { MAELSTROM } });
    assert.equal(status, 0);
    assert.ok(stdout.includes(`Maelstrom: ${directory}/maelstrom\n`));
  }
});

test("maelstrom/run checks Maelstrom's dependencies before the first run", async (t) => {
  const installation = new FakeInstallation(t);
  installation.remove('dot');
  assert.match((await installation.run(['tutorial'])).stdout, /warning: dot is missing/);
  installation.program('java', `echo 'java version "1.8.0_362"' >&2`);
  installation.remove('gnuplot');
  const { status, stderr } = await installation.run(['calm3']);
  assert.equal(status, 254);
  assert.match(stderr, /java is version 8\. Maelstrom needs a JDK, 11 or newer/);
  assert.match(stderr, /gnuplot is missing/);
  installation.remove('java');
  assert.match((await installation.run(['calm3'])).stderr, /java is missing/);
});

test('flags after -- override the preset, and flags after a second -- go to the node', async (t) => {
  const installation = new FakeInstallation(t);
  await installation.run(['hard', '--', '--node-count', '3', '--', '--metrics-port', '0']);
  assert.match(
    installation.maelstromArguments,
    /^test -w lin-kv --bin \S+\/bin\/lin-kv --node-count 5 /,
  );
  assert.match(installation.maelstromArguments, / --node-count 3 -- --metrics-port 0$/);
});

test('a preset with an unsupported fault is skipped in a group, but fails if named explicitly', async (t) => {
  const installation = new FakeInstallation(t);
  const named = await installation.run(['kill5'], { fake: 'old' });
  assert.equal(named.status, 1);
  assert.match(
    named.stdout,
    /Must be one of partition; kill and pause were added to Maelstrom in July 2026/,
  );
  assert.equal(table(named.stdout)[0]?.[0], 'BAD');
  const { status, stdout } = await installation.run(['tutorial', 'restarts'], { fake: 'old' });
  assert.equal(status, 0, stdout);
  assert.deepEqual(
    table(stdout).map((row) => [row[0], row[5]]),
    [['good', 'valid'], ...Array.from({ length: 3 }, () => ['-', 'not supported'])],
  );
  const alone = await installation.run(['restarts'], { fake: 'old' });
  assert.equal(alone.status, 1, 'skipping every preset is a failure');
  assert.match(alone.stdout, /Nothing ran: this Maelstrom supports none of these presets/);
});

test('Ctrl-C stops maelstrom/run, and prints the table of the runs so far', async (t) => {
  const installation = new FakeInstallation(t);
  await installation.run(['calm3']);
  await mkdir(installation.path('store'), { recursive: true });
  const { status, stdout } = await installation.run(
    ['tutorial', 'calm3'],
    { fake: 'slow' },
    (pid) => {
      const watcher = watch(installation.path('store'), () => {
        if (!existsSync(installation.path('store', 'began'))) return;
        watcher.close();
        process.kill(pid, 'SIGINT');
      });
    },
  );
  assert.equal(status, 130);
  assert.deepEqual(
    table(stdout).map((row) => [row[1], row[5]]),
    [['tutorial', 'interrupted']],
  );
  assert.doesNotMatch(stdout, / (?:check|report) /);
});

test('maelstrom/run rejects an unknown preset or flag with a hint', async (t) => {
  const installation = new FakeInstallation(t);
  const name = await installation.run(['gentle']);
  assert.equal(name.status, 254);
  assert.match(name.stderr, /unknown preset: gentle; see maelstrom\/run --list/);
  const flag = await installation.run(['tutorial', '--rate', '5']);
  assert.match(flag.stderr, /unknown flag: --rate; Maelstrom flags go after --/);
  const workload = await installation.run(['tutorial', '--', '-w', 'kafka']);
  assert.match(workload.stderr, /-w is set by the preset/);
});

test('maelstrom/run warns about a preset that Raft cannot pass, and fails if it was selected by name', async (t) => {
  const { status, stdout } = await new FakeInstallation(t).run(['glomers-6c']);
  assert.equal(status, 1);
  assert.match(stdout, /expected to be invalid: .*majority.*\nglomers-6c: invalid\n/);
  assert.match(stdout, /^LIMIT +glomers-6c .* invalid /m);
  assert.match(stdout, /^LIMIT: invalid, because .*majority/m);
});

test('a preset group passes if its only failures are the expected total-availability failures', async (t) => {
  const { status, stdout } = await new FakeInstallation(t).run(['glomers']);
  assert.equal(status, 0, stdout);
  assert.equal(stdout.match(/^LIMIT +glomers/gm)?.length, 3);
});

test('an expected availability failure does not hide other errors in the run', async (t) => {
  const installation = new FakeInstallation(t);
  for (const fake of ['invalid', 'unknown', 'node-warning']) {
    assert.equal(
      table((await installation.run(['glomers-6c'], { fake })).stdout)[0]?.[0],
      'BAD',
      fake,
    );
  }
  const { stdout } = await installation.run(['hard', '--', '--availability', 'total']);
  assert.equal(table(stdout)[0]?.[0], 'BAD');
});

test('maelstrom/run reports each performance target of a Gossip Glomers exercise as met or missed', async (t) => {
  const { stdout } = await new FakeInstallation(t).run(['glomers-3d']);
  assert.match(stdout, /messages per operation below 30: met, 2\.2/);
  assert.match(stdout, /median stable latency in ms below 400: MISSED, 452/);
  assert.match(stdout, /max stable latency in ms below 600: met, 594/);
});

test('maelstrom/run --bench runs a preset under the built-in test harness instead of Maelstrom', async (t) => {
  const installation = new FakeInstallation(t);
  for (const program of ['maelstrom', 'java', 'gnuplot', 'dot']) installation.remove(program);
  const runFor = async (seconds: number): Promise<ProcessResult> => {
    const flags = ['--time-limit', `${seconds}`, '--rate', '200', '--seed', '1'];
    const ended = await installation.run(['partition3', '--bench', '--', ...flags]);
    // On a busy machine, too few operations may succeed for a verdict, or nodes may start too slowly.
    const isTooShort = ['unknown', 'aborted'].includes(table(ended.stdout)[0]?.[5] ?? '');
    return isTooShort && seconds < 60 ? runFor(2 * seconds) : ended;
  };
  const { status, stdout, stderr } = await runFor(2);
  assert.equal(status, 0, stdout + stderr);
  const [row] = table(stdout);
  assert.deepEqual(row?.slice(0, 6), ['good', 'partition3', 'lin-kv', '3', 'partition', 'valid']);
  assert.match(stdout, /partitions: \d+ \S+/, 'the first partition starts immediately');
  assert.match(stdout, /raftwright check -w lin-kv store\/lin-kv\/\S+\/history\.jsonl/);
});
