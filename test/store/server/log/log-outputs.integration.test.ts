/** Logging flags, log files and log rotation. */

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { maxBufferedBytes } from '../../../../src/store/server/log/line-file.ts';
import { openLogOutputs } from '../../../../src/store/server/log/log-outputs.ts';
import { lineOf } from '../../../../src/store/server/log/logger.ts';
import { type Rotation, Rotator } from '../../../../src/store/server/log/rotation.ts';
import { Members } from '../members.ts';

const directory = fs.mkdtempSync(join(tmpdir(), 'raftwright-log-'));
after(() => fs.rmSync(directory, { recursive: true }));

const flags = (...args: string[]) => parseMemberFlags(args, {});
const textOf = (path: string): string => fs.readFileSync(path, 'utf8');
const rotationFlags = (json: string): string[] => [
  ...['--log-outputs=stderr,a.log', '--enable-log-rotation'],
  `--log-rotation-config-json=${json}`,
];
const defaults: Rotation = {
  maxBytes: 100 * 1024 ** 2,
  maxAgeMs: Number.POSITIVE_INFINITY,
  maxBackups: Number.POSITIVE_INFINITY,
  isLocalTime: false,
  isCompressed: false,
};

test('log outputs and levels accept the spellings of etcd 3.4 to 3.7', () => {
  for (const [arg, outputs] of [
    ['--log-outputs=', ['stderr']],
    ['--log-outputs=default,stderr,/dev/stdout,', ['stderr', 'stdout']],
    ['--log-outputs=a.log,./a.log,file:///var/b.log', [resolve('a.log'), '/var/b.log']],
    ['--log-outputs=stderr,/dev/null', []],
    ['--log-outputs=systemd/journal,default', ['systemd/journal']],
    ['--log-output=stdout', ['stdout']],
  ] as const) {
    assert.deepEqual(flags(arg).logOutputs, outputs, arg);
  }
  const levels = ['', 'INFO', 'Warn', 'warning', 'dpanic'].map((text) => `--log-level=${text}`);
  assert.deepEqual(
    [...levels, '--debug', '--debug=false'].map((arg) => flags(arg).logLevel),
    ['info', 'info', 'warn', 'warn', 'panic', 'debug', 'info'],
  );
  for (const arg of ['--logger=capnslog', '--log-package-levels=a=INFO', '--enable-log-rotation']) {
    assert.equal(flags(arg).notices.length, 1, arg);
  }
  assert.deepEqual(flags('--logger=zap', '--log-format=').notices, []);
  for (const arg of ['--logger=other', '--log-format=xml', '--log-outputs=tcp://host:514']) {
    assert.throws(() => flags(arg), { message: new RegExp(`^${arg.split('=')[0]} `) });
  }
});

test("the log rotation settings match etcd's", () => {
  assert.deepEqual(flags(...rotationFlags('{"maxsize":0,"other":1}')).logRotation, defaults);
  const json = '{"MaxSize":1,"maxage":2,"maxbackups":3,"localtime":true,"compress":true}';
  assert.deepEqual(Object.values(flags(...rotationFlags(json)).logRotation ?? {}), [
    ...[1024 ** 2, 2 * 86_400_000, 3, true, true],
  ]);
  for (const wrong of ['{', '[]', '1', '{"maxsize":"1"}', '{"maxage":0.5}', '{"compress":1}']) {
    assert.throws(
      () => flags(...rotationFlags(wrong)),
      /--log-rotation-config-json must be/,
      wrong,
    );
  }
});

test('log messages cannot inject columns into the console format', () => {
  const columns = lineOf('console', 'warn', 'a\tb\n', { key: '\x9b' }).split('\t');
  assert.deepEqual(columns.slice(1), ['warn', 'raftwright', 'a\\tb\\n', '{"key":"\\u009b"}']);
  assert.match(lineOf('console', 'info', 'text', {}), /^\d{4}-.*Z\tinfo\traftwright\ttext$/);
});

test('a failing log file does not block other outputs, and later reports how many lines it lost', async () => {
  const [good, bad] = [join(directory, 'good'), join(directory, 'gone', 'bad')];
  const clock = new VirtualClock();
  const options = { logOutputs: [good, bad], logFormat: 'json', logRotation: null } as const;
  await assert.rejects(openLogOutputs(options, clock), /cannot open --log-outputs.*gone/);
  fs.mkdirSync(join(directory, 'gone'));
  const output = await openLogOutputs(options, clock);
  const until = async (condition: () => boolean): Promise<void> => {
    while (!condition()) await Promise.all([clock.advance(1000), setTimeout(1)]);
  };
  fs.rmSync(join(directory, 'gone'), { recursive: true });
  const line = 'x'.repeat(maxBufferedBytes / 2 - 1);
  for (let count = 1; count <= 5; count++) {
    output.write(line, 'info');
    await until(() => fs.statSync(good).size === (count * maxBufferedBytes) / 2);
    await until(() => /bad: ENOENT/.test(output.fault ?? ''));
  }
  fs.mkdirSync(join(directory, 'gone'));
  await until(() => output.fault === null && /"lost":3.*\n$/.test(textOf(bad).slice(-999)));
  await output.close();
});

test('a log file is rotated before it exceeds its size limit, without losing lines', async () => {
  const folder = join(directory, 'new', 'folder');
  const logRotation = { ...defaults, maxBytes: 10 };
  for (const line of ['1234', '5678', 'abcd', 'longer than a file', 'last']) {
    const logOutputs = [join(folder, 'etcd.log')];
    const output = await openLogOutputs(
      { logOutputs, logFormat: 'json', logRotation },
      new VirtualClock(),
    );
    output.write(line, 'info');
    await output.close();
    // Wait as a real restart would, because rotated file names have a resolution of one millisecond.
    await setTimeout(2);
  }
  assert.deepEqual(
    fs
      .readdirSync(folder)
      .sort()
      .map((name) => textOf(join(folder, name))),
    ['1234\n5678\n', 'abcd\n', 'longer than a file\n', 'last\n'],
  );
});

test('rotated log files are pruned by age and count and are compressed, and unrelated files are kept', async () => {
  const folder = fs.mkdtempSync(join(directory, 'tidy-'));
  const nameForDay = (day: number): string => `etcd-2026-01-0${day}T00-00-00.000.log`;
  const others = ['etcd-2.log', 'etcd.log', `other-${nameForDay(1)}`];
  const earlier = [`${nameForDay(1)}.gz`, nameForDay(5), nameForDay(6), `${nameForDay(6)}.gz`];
  for (const name of [...earlier, ...others]) fs.writeFileSync(join(folder, name), name);
  const path = join(folder, 'etcd.log');
  fs.chmodSync(path, 0o640);
  const rotation = { ...defaults, maxAgeMs: 3 * 86_400_000, maxBackups: 3, isCompressed: true };
  let day = 7;
  const rotator = new Rotator(path, rotation, () => Date.UTC(2026, 0, day));
  const assertKeptDays = async (...days: number[]): Promise<void> => {
    await rotator.cleanedUp;
    const expected = [...days.map((kept) => `${nameForDay(kept)}.gz`), ...others];
    assert.deepEqual(fs.readdirSync(folder).sort(), expected.sort());
  };
  await assertKeptDays(5, 6);
  assert.equal(
    String(gunzipSync(fs.readFileSync(join(folder, `${nameForDay(6)}.gz`)))),
    nameForDay(6),
  );
  await rotator.beforeGrowth(rotation.maxBytes + 1);
  await assertKeptDays(5, 6, 7);
  day = 8;
  await rotator.beforeGrowth(rotation.maxBytes + 1);
  await assertKeptDays(6, 7, 8);
  assert.equal(fs.statSync(path).mode & 0o777, 0o640);
});

test('a member flushes its last log line to the file, however it exits', async () => {
  const path = join(directory, 'member.log');
  const members = await Members.startWithProbe(1, ['--log-outputs', `stderr,${path}`]);
  members.probe(0, 'throw -').catch(() => {});
  await members.untilEnded(0);
  assert.match(textOf(path), /"fatal".*asked to throw -/);
  await members.restart(0);
  assert.equal(await members.kill(0, 'SIGTERM'), 'SIGTERM');
  assert.match(textOf(path), /ready to serve.*shutting down/s);
});
