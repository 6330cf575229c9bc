/** Corruption found at run time. The three members run in this process, so that tests can configure their scrubbers. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { Network } from '../../../../src/cluster/transport/index.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { type RunningMember, serve } from '../../../../src/store/server/serve.ts';
import { flipBit } from '../../../library/tcp-cluster.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { post } from '../members.ts';
import { keysAt, put, untilVoters } from '../operator.ts';

async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isDone())) await setTimeout(20);
}

interface StartOptions {
  readonly flags?: readonly string[];
  /** The scrubber's pause. The default is so short that corruption is found immediately. */
  readonly scrubPauseMs?: number;
  readonly wrapNetwork?: (network: Network) => Network;
}

class TestMember {
  readonly directory: string;
  readonly port: number;
  readonly lines: string[] = [];
  readonly #flags: readonly string[];
  member: RunningMember | null = null;

  constructor(directory: string, port: number, flags: readonly string[]) {
    this.directory = directory;
    this.port = port;
    this.#flags = [
      ...flags,
      `--data-dir=${directory}`,
      `--listen-client-urls=http://127.0.0.1:${port}`,
    ];
  }

  async start({ flags = [], scrubPauseMs = 50, wrapNetwork }: StartOptions = {}): Promise<void> {
    const parsed = parseMemberFlags([...this.#flags, ...flags], {});
    const thresholds = { ...parsed.thresholds, segmentBytes: 100_000, scrubPauseMs };
    const log = (_: string, msg: string, fields = {}) =>
      this.lines.push(JSON.stringify({ msg, ...fields }));
    this.member = await serve({ ...parsed, thresholds }, log, wrapNetwork && { wrapNetwork });
    await this.member.ready;
  }

  /** Corrupts a part of the WAL that the member has already read at startup. */
  corrupt(): void {
    const file = fs.openSync(join(this.directory, '0000000001.wal'), 'r+');
    fs.writeSync(file, 'rot', 300);
    fs.closeSync(file);
  }

  untilLogged(pattern: RegExp): Promise<void> {
    return until(() => this.lines.some((line) => pattern.test(line)));
  }

  get quarantineCount(): number {
    const folder = join(this.directory, 'damaged');
    return fs.existsSync(folder) ? fs.readdirSync(folder).length : 0;
  }

  async isReady(): Promise<boolean> {
    const init = { headers: { connection: 'close' } };
    const response = await fetch(`http://127.0.0.1:${this.port}/readyz`, init).catch(() => null);
    return response?.status === 200;
  }

  async untilRepaired(): Promise<void> {
    await this.untilLogged(/quarantined its damaged files/);
    await this.untilLogged(/has replaced its previous incarnation/);
    await until(() => this.isReady());
  }
}

async function threeMembers(t: TestContext): Promise<[TestMember, TestMember, TestMember]> {
  const root = fs.mkdtempSync(join(tmpdir(), 'raftwright-healing-'));
  const ports = await freePorts(6);
  const peerUrl = (at: number): string => `http://127.0.0.1:${ports[3 + at]}`;
  const cluster = `--initial-cluster=${[0, 1, 2].map((at) => `n${at}=${peerUrl(at)}`)}`;
  const createMember = (at: number): TestMember =>
    new TestMember(join(root, `n${at}`), ports[at] ?? 0, [
      `--name=n${at}`,
      `--listen-peer-urls=${peerUrl(at)}`,
      cluster,
    ]);
  const members: [TestMember, TestMember, TestMember] = [
    createMember(0),
    createMember(1),
    createMember(2),
  ];
  t.after(async () => {
    await Promise.all(members.map(({ member }) => member?.stop()));
    fs.rmSync(root, { recursive: true });
  });
  return members;
}

const alarmsAt = async ({ port }: TestMember): Promise<string[]> => {
  const { alarms = [] } = (await post(port, 'maintenance/alarm', {})).body;
  return (alarms as readonly { readonly alarm: string }[]).map(({ alarm }) => alarm);
};

const rejoin = { flags: ['--rejoin'] };

test('a corrupt leader transfers leadership, is not ready, and heals after a restart with --rejoin', async (t) => {
  const [a, b, c] = await threeMembers(t);
  await Promise.all(
    [a, b, c].map((testMember) => testMember.start({ flags: ['--preferred-leader=n0'] })),
  );
  await put(a.port, 'kept');
  await until(async () => (await a.member?.leads(1000)) === true);
  a.corrupt();
  await a.untilLogged(/is damaged, and is not ready.*0000000001\.wal.*start it with --rejoin/);
  assert.equal(await a.isReady(), false);
  await until(
    async () => (await b.member?.leads(1000)) === true || (await c.member?.leads(1000)) === true,
  );
  await until(async () => (await alarmsAt(b)).join() === 'CORRUPT');
  assert.deepEqual(
    [await b.isReady(), await keysAt(a.port), a.quarantineCount],
    [true, ['kept'], 0],
  );

  await a.member?.stop();
  await a.start(rejoin);
  await a.untilRepaired();
  assert.deepEqual([await keysAt(a.port), await alarmsAt(b)], [['kept'], []]);
});

test('if a repair reveals that a second member is corrupt, neither member quarantines its files until the operator acts', async (t) => {
  const [a, b, c] = await threeMembers(t);
  const unscrubbed = { ...rejoin, scrubPauseMs: 1e9 };
  await Promise.all([a.start(rejoin), b.start(unscrubbed), c.start(rejoin)]);
  await put(a.port, 'kept');
  b.corrupt();
  a.corrupt();
  await a.untilLogged(/to approve its repair.*n1 is damaged too/);
  assert.deepEqual([a.quarantineCount, b.quarantineCount], [0, 0]);
  await put(c.port, 'later');

  // Follow the recovery steps in docs/store/corruption.md.
  await a.member?.stop();
  fs.renameSync(a.directory, `${a.directory}.old`);
  await a.start(rejoin);
  await b.untilRepaired();
  await untilVoters(c.port, 3);
  for (const { port } of [a, b, c]) assert.deepEqual(await keysAt(port), ['kept', 'later']);
});

test("a member whose keys have diverged needs only one self-repair, even if its directory also holds etcd's files", async (t) => {
  const [a, b, c] = await threeMembers(t);
  let isFaulty = true;
  /** Changes a key in memory, before a checksum covers it. */
  const wrapNetwork = (network: Network): Network => ({
    maxMessageBytes: network.maxMessageBytes,
    open: (openOptions) =>
      network.open({
        ...openOptions,
        receive(from, message) {
          const bytes = Buffer.from(message);
          if (isFaulty && bytes.includes('sound')) bytes.write('wrong', bytes.indexOf('sound'));
          openOptions.receive(from, bytes);
        },
      }),
  });
  const flags = ['--rejoin', '--corrupt-check-time=1s', '--preferred-leader=n0'];
  await Promise.all([a.start({ flags }), b.start({ flags }), c.start({ flags, wrapNetwork })]);
  await until(async () => (await a.member?.leads(1000)) === true);
  fs.mkdirSync(join(c.directory, 'member', 'snap'), { recursive: true });
  await put(a.port, 'sound');
  await c.untilLogged(/is damaged, and is not ready.*differ from those of the majority/);
  isFaulty = false;
  await c.untilRepaired();
  await until(async () => (await alarmsAt(a)).length === 0);
  assert.deepEqual([await keysAt(c.port), c.quarantineCount], [['sound'], 1]);
  assert.ok(fs.existsSync(join(c.directory, 'member', 'snap')));
});

test('if all members are corrupt, all keep serving, and the warning clears once the corruption is fixed', async (t) => {
  const members = await threeMembers(t);
  const [a, b, c] = members;
  await Promise.all(members.map((testMember) => testMember.start()));
  const flip = ({ directory }: TestMember) => flipBit(join(directory, '0000000001.wal'), 300);
  const readiness = async (): Promise<string> =>
    (await Promise.all(members.map((testMember) => testMember.isReady()))).join();
  await Promise.all(members.map(flip));
  for (const testMember of members)
    await until(async () => (await alarmsAt(testMember)).length === 3);
  await until(async () => (await readiness()) === 'true,true,true');
  const metrics = await (await fetch(`http://127.0.0.1:${a.port}/metrics`)).text();
  assert.match(metrics, /^raftwright_condition\{kind="damage"\} 1$/m);

  await flip(a);
  await until(async () => (await readiness()) === 'true,false,false');
  await Promise.all([b, c].map(flip));
  await until(async () => (await readiness()) === 'true,true,true');
  for (const testMember of members)
    await until(async () => (await alarmsAt(testMember)).length === 0);
});
