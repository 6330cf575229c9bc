/** An acknowledged write survives, or `init` is refused with the remedy, however the nodes are started and stopped. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, suite, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { directoryOfProcess } from '../../src/maelstrom/quirks/run-data.ts';
import { Child, longTimeoutFlags, repositoryFile } from '../support/process.ts';
import { deepUnless } from '../support/tiers.ts';
import type { Outcome, Setup, Step, Stop } from './test-program.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-restarts-'));
after(() => rmSync(scratch, { recursive: true, force: true }));

const relay = `const [, program, ...args] = process.argv;
  process.stdin.pipe(child_process.spawn(program, args, { stdio: ['pipe', 1, 2] }).stdin);`;

const wrappers: { readonly [name: string]: readonly string[] } = {
  'no wrapper': [],
  'a script with exec': ['/bin/sh', '-c', 'exec "$@"', 'wrapper'],
  'a script without exec': ['/bin/sh', '-c', '"$@"; true', 'wrapper'],
  'a relaying program': [process.execPath, '-e', relay],
};

interface Launcher extends Pick<Setup, 'title' | 'restartClient'> {
  readonly prefix?: readonly string[];
  /** The environment of the test with this name. */
  readonly envOf: (name: string) => Record<string, string>;
  readonly isUnnamed?: boolean;
}

const named = { envOf: (name: string) => ({ RAFTWRIGHT_RUN: name }) };
const unnamed = { envOf: () => ({}), isUnnamed: true };
const program = { restartClient: 'c0' };
/** Connects the node through plain pipes, as shells and Python do. Node.js uses sockets. */
const script = { ...program, prefix: ['/bin/sh', '-c', 'cat | "$@" | cat', 'script'] };
const maelstrom = { title: 'java -jar maelstrom.jar', restartClient: 'c9' };

const launchers: { readonly [name: string]: Launcher } = {
  'a program with a name': { ...program, ...named },
  'a program without a name': { ...program, ...unnamed },
  'a shell script with a name': { ...script, ...named },
  'a shell script without a name': { ...script, ...unnamed },
  Maelstrom: { ...maelstrom, envOf: () => ({}) },
  'Maelstrom with an inherited name': { ...maelstrom, envOf: () => named.envOf('inherited') },
  'the harness': {
    restartClient: 'c2000000',
    envOf: (name) => ({ RAFTWRIGHT_HARNESS: directoryOfProcess(process.pid, name) }),
  },
};

const remedies = /RAFTWRIGHT_RUN.*--data-dir.*--in-memory.*remove \/.*unnamed/;

/** Starts a test program, and returns a function that runs a step. Its result is `refused` if all started nodes refuse. */
function launch(
  t: TestContext,
  launcher: Launcher,
  wrapper: readonly string[],
  size: number,
  TMPDIR: string,
) {
  const node = [process.execPath, repositoryFile('bin/lin-kv'), ...longTimeoutFlags];
  const setup: Setup = {
    ...launcher,
    size,
    command: [...(launcher.prefix ?? []), ...wrapper, ...node],
  };
  const file = fileURLToPath(new URL('test-program.ts', import.meta.url));
  const child = new Child(process.execPath, [file, JSON.stringify(setup)], { TMPDIR });
  t.after(async () => {
    child.process.stdin.end();
    await child.ended;
  });
  return async (step: Step): Promise<Outcome | 'refused'> => {
    const before = child.lines.length;
    child.write(`${JSON.stringify(step)}\n`);
    await child.until(({ lines }) => lines.length > before);
    const outcome: Outcome = JSON.parse(child.lines[before] ?? '');
    const isRefused = Array.isArray(outcome) && outcome.every((text) => remedies.test(text));
    return isRefused ? 'refused' : outcome;
  };
}

const tempDirectory = (): string => mkdtempSync(join(scratch, 'tmp-'));

// Much of the time is spent waiting for elections and refusals.
suite('restarts', { concurrency: 4 }, () => {
  for (const [row, [launcherName, launcher]] of Object.entries(launchers).entries()) {
    const { envOf, isUnnamed = false } = launcher;
    const begin = (name: string, value: number, stop: Stop): Step => ({
      kind: 'begin',
      env: envOf(name),
      value,
      stop,
    });
    const orRefused = (outcome: Outcome) => (isUnnamed ? 'refused' : outcome);

    for (const [column, [wrapperName, wrapper]] of Object.entries(wrappers).entries()) {
      for (const [at, stop] of (['kill', 'closed input'] as const).entries()) {
        // Half of the cases still have every pair of launcher, wrapper and stop.
        const register = deepUnless((row + column) % 2 === at);
        // Only a single node without a name could be mistaken for a pipeline.
        for (const size of isUnnamed ? [1, 3] : [3]) {
          register(
            `${launcherName}, ${wrapperName}, ${stop}, cluster of ${size}: no write is lost or reaches the next test`,
            async (t) => {
              const perform = launch(t, launcher, wrapper, size, tempDirectory());
              assert.equal(await perform(begin('first', 1, stop)), 'missing');
              for (const nodes of size === 1 ? (['all'] as const) : (['one', 'all'] as const))
                assert.deepEqual(
                  await perform({ kind: 'restart', stop, nodes }),
                  orRefused(1),
                  nodes,
                );
              assert.deepEqual(await perform(begin('second', 2, stop)), orRefused('missing'));
            },
          );
        }
      }

      test(`${launcherName}, ${wrapperName}: two tests at once share no data`, async (t) => {
        const tmp = tempDirectory();
        const first = launch(t, launcher, wrapper, 1, tmp);
        const second = launch(t, launcher, wrapper, 1, tmp);
        const restart: Step = { kind: 'restart', stop: 'kill', nodes: 'all' };
        assert.equal(await first(begin('first', 1, 'kill')), 'missing');
        assert.deepEqual(await second(begin('second', 2, 'kill')), orRefused('missing'));
        const outcomes = await Promise.all([first(restart), second(restart)]);
        assert.deepEqual(outcomes, [orRefused(1), orRefused(2)]);
      });
    }
  }
});
