/**
 * strace makes the system calls of real members fail briefly. No file is damaged, so the members must recover fully.
 */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../support/free-ports.ts';
import { Child, hangMs } from '../../../support/process.ts';
import { post } from '../members.ts';
import { Writers } from '../writers.ts';
import { noSpace, type SystemCall, systemCalls } from './errors.ts';
import { Injection, skip } from './injection.ts';

const program = fileURLToPath(new URL('busy-member.ts', import.meta.url));

/** How long a fault lasts after its first error, in milliseconds. */
const faultDurationMs = 300;

/** A member with its supervisor. */
class SupervisedMember {
  readonly port: number;
  readonly #directory: string;
  readonly #flags: readonly string[];
  #child: Child;

  constructor(directory: string, port: number, flags: readonly string[]) {
    this.port = port;
    this.#directory = directory;
    this.#flags = [
      ...flags,
      `--data-dir=${directory}`,
      `--listen-client-urls=http://127.0.0.1:${port}`,
    ];
    this.#child = this.#load();
    this.#child.write('\n');
  }

  #load(): Child {
    return new Child(process.execPath, [program, ...this.#flags]);
  }

  get log(): string {
    return this.#child.stderr;
  }

  async kill(): Promise<void> {
    this.#child.process.kill('SIGKILL');
    await this.#child.ended;
  }

  /** Injects an error into a system call, and resolves after a call has failed and the injection has stopped. */
  async injectError({ names, files = [], atStart }: SystemCall, error: string): Promise<void> {
    if (atStart) {
      await this.kill();
      this.#child = this.#load();
      await this.#child.until(({ lines }) => lines.length > 0);
    }
    const paths = files.map((file) => join(this.#directory, file));
    const injection = new Injection(this.#child, { names, error, paths });
    await injection.attached();
    if (atStart) this.#child.write('\n');
    await injection.hit();
    await setTimeout(faultDurationMs);
    await injection.end();
  }

  /** Checks the log, and restarts the member if it has exited. */
  supervise(mayExit: boolean): void {
    const { stderr, process } = this.#child;
    assert.doesNotMatch(stderr, /is damaged|damaged file|CORRUPT|previous incarnation/, stderr);
    assert.doesNotMatch(stderr, /Unknown system error|UNKNOWN/, stderr);
    assert.equal(existsSync(join(this.#directory, 'damaged')), false);
    if (process.exitCode === null || !process.stderr.readableEnded)
      return assert.ok(process.killed || process.signalCode === null, stderr);
    assert.ok(mayExit && stderr.includes('"level":"fatal"'), stderr);
    this.#child = this.#load();
    this.#child.write('\n');
  }

  /** Whether the member is ready, and lists no alarm. */
  async isHealthy(): Promise<boolean> {
    const ready = await fetch(`http://127.0.0.1:${this.port}/readyz`, { method: 'HEAD' }).catch(
      () => null,
    );
    if (!ready?.ok) return false;
    const alarms = await post(this.port, 'maintenance/alarm', {}).catch(() => null);
    return alarms?.status === 200 && alarms.body['alarms'] === undefined;
  }
}

async function threeMembers(t: TestContext): Promise<SupervisedMember[]> {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'raftwright-system-errors-')));
  const ports = await freePorts(6);
  const urls = ports.slice(3).map((port) => `http://127.0.0.1:${port}`);
  const shared = [
    `--initial-cluster=${urls.map((url, at) => `n${at}=${url}`)}`,
    '--rejoin',
    '--snapshot-count=30',
  ];
  const members = urls.map(
    (url, at) =>
      new SupervisedMember(join(root, `n${at}`), ports[at] ?? 0, [
        `--name=n${at}`,
        `--listen-peer-urls=${url}`,
        ...shared,
      ]),
  );
  t.after(async () => {
    await Promise.all(members.map((member) => member.kill()));
    rmSync(root, { recursive: true });
  });
  return members;
}

/** Injects the errors one by one into each member. The members are affected concurrently. */
async function tryErrors(
  call: SystemCall,
  members: readonly SupervisedMember[],
  signal: AbortSignal,
): Promise<void> {
  const untilHealthy = async (): Promise<void> => {
    for (const member of members)
      while (!(await member.isHealthy())) await setTimeout(50, null, { signal });
  };
  await untilHealthy();
  for (const remaining = [...call.errors]; remaining.length > 0;) {
    const writers = new Writers(
      members.map(({ port }) => port),
      remaining[0],
    );
    await writers.waitForWrites();
    await Promise.all(
      remaining.splice(0, members.length).map((error, at) => members[at]?.injectError(call, error)),
    );
    await writers.waitForWrites();
    await untilHealthy();
    await writers.stopAndVerify();
  }
}

/** Out-of-space errors get separate tests, so that an exit cannot be attributed to another error. */
const testCases = systemCalls.flatMap((call) => {
  const { errors, writes = false, atStart = false } = call;
  return [
    { ...call, errors: errors.filter((it) => !noSpace.includes(it)), mayExit: writes || atStart },
    { ...call, errors: errors.filter((it) => noSpace.includes(it)), mayExit: false },
  ];
});

for (const call of testCases.filter(({ errors }) => errors.length > 0)) {
  const { names, errors, mayExit, atStart } = call;
  test(`members recover from errors of ${names[0]}${atStart ? ' at startup' : ''}: ${errors.join(', ')}`, {
    skip,
  }, async (t) => {
    const members = await threeMembers(t);
    const { signal } = t;
    const supervise = async (): Promise<never> => {
      for (const endMs = performance.now() + hangMs; performance.now() < endMs;) {
        await setTimeout(20, null, { signal });
        for (const member of members) member.supervise(mayExit);
      }
      assert.fail(`the members did not recover:\n${members.map(({ log }) => log).join('\n')}`);
    };
    await Promise.race([supervise(), tryErrors(call, members, signal)]);
  });
}
