/**
 * Corrupts each file of a data directory in several ways, and checks how startup, the scrubber and `wal verify` react.
 */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { messageOf } from '../../../../src/common/message-of.ts';
import { examineDirectory } from '../../../../src/store/cli/wal/wal-directory.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { segmentsIn } from '../../../../src/store/server/directory/files.ts';
import { logStoreDisk } from '../../../../src/store/server/directory/log-directory.ts';
import { serve } from '../../../../src/store/server/serve.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { run } from '../../../support/process.ts';
import { post, program } from '../members.ts';
import { keysAt } from '../operator.ts';

const root = mkdtempSync(join(tmpdir(), 'raftwright-damage-'));
const [data, original] = [join(root, 'data'), join(root, 'original')];
const [port] = await freePorts(1);
const keyCount = 35;
after(() => rmSync(root, { recursive: true }));

async function start(more: readonly string[] = [], scrubPauseMs = 10) {
  const flags = parseMemberFlags(
    [
      ...['--data-dir', data, '--wal-dir', join(data, 'log'), '--force-new-cluster'],
      ...['--listen-client-urls', `http://127.0.0.1:${port}`],
      ...['--listen-peer-urls', 'http://127.0.0.1:0'],
      ...['--keys-in-memory-bytes=0', '--auto-compaction-retention=1h', '--unsafe-no-fsync'],
      ...more,
    ],
    {},
  );
  const thresholds = {
    ...flags.thresholds,
    segmentBytes: 20_000,
    reserveBytes: 1_000_000,
    cacheBytes: 0,
    scrubPauseMs,
  };
  const lines: string[] = [];
  const member = await serve({ ...flags, thresholds }, (_, msg, fields) => {
    lines.push(JSON.stringify({ msg, ...fields }));
  });
  return { member, lines };
}

async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isDone())) await setTimeout(10);
}

const get = (path: string): Promise<Response> =>
  fetch(`http://127.0.0.1:${port}/${path}`, { headers: { connection: 'close' } });

const scrubPassCount = async (): Promise<number> =>
  Number(/^raftwright_scrub_passes_total (\d+)/m.exec(await (await get('metrics')).text())?.[1]);

const putKeys = async (from: number, to: number): Promise<void> => {
  for (let at = from; at < to; at++) {
    const { status } = await post(port, 'kv/put', {
      key: btoa(`key ${at}`),
      value: randomBytes(3000).toString('base64'),
    });
    assert.equal(status, 200);
  }
};

// Prepare a data directory with the older keys in SSTables, and the newer ones in several WAL segments.
before(async () => {
  const first = await start(['--snapshot-count=5', '--auto-compaction-retention=10s']);
  await first.member.ready;
  await putKeys(0, 20);
  await until(
    () =>
      existsSync(join(data, 'compaction.json')) &&
      readdirSync(data).some((name) => name.endsWith('.snapshot')),
  );
  await until(() => readFileSync(join(data, 'members.json'), 'utf8').includes('published'));
  await first.member.stop();
  const { member } = await start();
  await member.ready;
  await putKeys(20, keyCount);
  await member.stop();
  cpSync(data, original, { recursive: true });
});

function reset(): void {
  rmSync(data, { recursive: true });
  cpSync(original, data, { recursive: true });
}

const segment = (at: number) => (): string => `log/${segmentsIn(join(data, 'log')).at(at)}`;

async function tableOfSnapshot(): Promise<string> {
  const { tables } = await examineDirectory(logStoreDisk(data));
  return `state/${tables.toSorted((a, b) => b.bytes - a.bytes)[0]?.file}`;
}

const withFlippedBit = (bytes: Buffer, at: number): Buffer =>
  bytes.length === 0 ? Buffer.from('x') : Buffer.from(bytes).fill((bytes[at] ?? 0) ^ 1, at, at + 1);

/** The offset of the middle of a file's used part. */
const middleOf = (bytes: Buffer): number =>
  Math.floor((bytes.findLastIndex(Boolean) + 1 || bytes.length) / 2);

/** The kinds of corruption. Each returns the new contents of a file, or null to delete it. */
const corruptions = {
  changed: (bytes: Buffer) => withFlippedBit(bytes, middleOf(bytes)),
  cut: (bytes: Buffer) => bytes.subarray(0, middleOf(bytes)),
  empty: () => Buffer.alloc(0),
  missing: () => null,
  'changed at its end': (bytes: Buffer) => withFlippedBit(bytes, bytes.length - 1),
  'of another format': (bytes: Buffer) =>
    Buffer.from(bytes.toString('latin1').replace(/(?<="format": ?|^RLM)1/, '3'), 'latin1'),
};

type Corruption = keyof typeof corruptions;

function damage(file: string, corruption: Corruption): void {
  const path = join(data, file);
  const bytes = corruptions[corruption](readFileSync(path));
  if (bytes === null) rmSync(path);
  else writeFileSync(path, bytes);
}

/**
 * `damaged`: the member refuses to start or is not ready. `repaired`: the file is reported, and nothing is lost.
 * `harmless`: the file is not reported.
 */
type Outcome = 'damaged' | 'repaired' | 'harmless';

function outcomeIn(lines: readonly string[], file: string): Outcome {
  const line = lines.find((it) => /is damaged: /.test(it));
  if (line === undefined) return 'harmless';
  assert.ok(line.includes(join(data, file)), line);
  return line.includes('is written again') ? 'repaired' : 'damaged';
}

async function outcomeOfStartup(file: string): Promise<Outcome> {
  const started = await start().catch(messageOf);
  if (typeof started === 'string') {
    assert.equal(outcomeIn([started], file), 'damaged', started);
    return 'damaged';
  }
  const { member, lines } = started;
  try {
    await until(async () => outcomeIn(lines, file) === 'damaged' || (await scrubPassCount()) > 0);
    const outcome = outcomeIn(lines, file);
    if (outcome !== 'damaged') assert.equal((await keysAt(port)).length, keyCount);
    return outcome;
  } finally {
    await member.stop();
  }
}

async function outcomeOfVerify(file: string): Promise<Outcome> {
  const { findings, harmless } = await examineDirectory(logStoreDisk(data));
  const [finding] = [...findings, ...harmless];
  if (finding === undefined) return 'harmless';
  assert.notEqual(finding.problem, 'newerFormat');
  assert.equal(basename(finding.file ?? ''), basename(file));
  return findings.length > 0 ? 'damaged' : 'repaired';
}

const defaultCorruptions: readonly Corruption[] = ['changed', 'cut', 'empty', 'missing'];

interface TestCase {
  readonly name: string;
  readonly file?: () => string | Promise<string>;
  readonly corruptions?: readonly Corruption[];
  /** The expected result of the scrubber, of startup and of `wal verify`. Null skips that check. */
  readonly outcomes: readonly [
    scrub: Outcome | null,
    start: Outcome | null,
    verify: Outcome | null,
  ];
}

const always = (outcome: Outcome): TestCase['outcomes'] => [outcome, outcome, outcome];
const onlyWhileRunning: TestCase['outcomes'] = ['repaired', 'damaged', 'damaged'];

const cases: readonly TestCase[] = [
  {
    name: 'store.json',
    corruptions: [...defaultCorruptions, 'of another format'],
    outcomes: onlyWhileRunning,
  },
  {
    name: 'cluster.json',
    corruptions: ['changed', 'cut', 'empty', 'of another format'],
    outcomes: onlyWhileRunning,
  },
  { name: 'cluster.json', corruptions: ['missing'], outcomes: always('repaired') },
  { name: 'members.json', corruptions: ['changed', 'cut', 'empty'], outcomes: onlyWhileRunning },
  // Startup can rebuild a missing members.json from the flags, which `wal verify` does not have.
  { name: 'members.json', corruptions: ['missing'], outcomes: ['repaired', 'repaired', 'damaged'] },
  {
    name: 'compaction.json',
    corruptions: ['changed', 'cut', 'empty'],
    outcomes: always('repaired'),
  },
  {
    name: 'compaction.json',
    corruptions: ['missing'],
    outcomes: ['repaired', 'harmless', 'harmless'],
  },
  {
    name: 'state/manifest',
    corruptions: [...defaultCorruptions, 'of another format'],
    outcomes: always('repaired'),
  },
  {
    name: 'log-directory',
    corruptions: ['cut', 'empty'],
    outcomes: ['repaired', 'repaired', 'damaged'],
  },
  // To startup, a wrong pointer file looks like a moved WAL directory. `wal verify` cannot find the log at all.
  {
    name: 'log-directory',
    corruptions: ['changed', 'missing'],
    outcomes: ['repaired', 'harmless', null],
  },
  { name: 'log/data-directory', corruptions: ['cut', 'empty'], outcomes: always('repaired') },
  {
    name: 'log/data-directory',
    corruptions: ['changed', 'missing'],
    outcomes: ['repaired', 'harmless', 'harmless'],
  },
  {
    name: 'force-new-cluster-was-set',
    corruptions: ['changed', 'missing'],
    outcomes: ['repaired', null, 'harmless'],
  },
  ...['lock', 'log/lock', 'state/lock'].map(
    (name): TestCase => ({ name, outcomes: ['repaired', null, null] }),
  ),
  {
    name: 'the snapshot',
    file: () => readdirSync(data).find((name) => name.endsWith('.snapshot')) ?? '',
    outcomes: always('damaged'),
  },
  { name: 'an SSTable', file: tableOfSnapshot, outcomes: always('damaged') },
  {
    name: 'a complete segment',
    file: segment(-3),
    corruptions: [...defaultCorruptions, 'changed at its end'],
    outcomes: always('damaged'),
  },
  { name: 'the current segment', file: segment(-2), outcomes: always('damaged') },
  // This damage looks like a torn write, and is cleared.
  {
    name: 'the current segment',
    file: segment(-2),
    corruptions: ['changed at its end'],
    outcomes: ['damaged', 'harmless', 'harmless'],
  },
  {
    name: 'the blank segment',
    file: segment(-1),
    corruptions: ['changed'],
    outcomes: always('damaged'),
  },
  {
    name: 'the blank segment',
    file: segment(-1),
    corruptions: ['cut', 'empty', 'missing'],
    outcomes: ['damaged', 'harmless', 'harmless'],
  },
];

for (const {
  name,
  file: fileOf = () => name,
  corruptions: selected = defaultCorruptions,
  outcomes,
} of cases) {
  const [scrub, onStart, verify] = outcomes;

  test(`the scrubber classifies corruption correctly: ${name}, ${selected.join(' or ')}`, async () => {
    for (const corruption of selected) {
      reset();
      const { member, lines } = await start();
      try {
        await member.ready;
        const file = await fileOf();
        const isReported = (): boolean => outcomeIn(lines, file) !== 'harmless';
        // Repeat the corruption, because the member may overwrite a small file before the scrubber reads it.
        while (!isReported()) {
          damage(file, corruption);
          const before = await scrubPassCount();
          await until(async () => isReported() || (await scrubPassCount()) > before + 2);
        }
        assert.equal(outcomeIn(lines, file), scrub, corruption);
        assert.equal((await get('readyz')).ok, scrub === 'repaired', corruption);
        if (scrub === 'repaired') await putKeys(0, 1);
      } finally {
        await member.stop();
      }
      if (scrub === 'repaired') assert.equal(await outcomeOfVerify(''), 'harmless', corruption);
    }
  });

  if (onStart === null && verify === null) continue;
  test(`wal verify and startup classify corruption correctly: ${name}, ${selected.join(' or ')}`, async () => {
    for (const corruption of selected) {
      reset();
      const file = await fileOf();
      damage(file, corruption);
      if (verify !== null) assert.equal(await outcomeOfVerify(file), verify, corruption);
      if (onStart !== null) assert.equal(await outcomeOfStartup(file), onStart, corruption);
    }
  });
}

test('the corruption test cases cover every file in the data directory', () => {
  const files = readdirSync(original, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(join(original, name)).isFile())
    .filter((name) => !/\.(wal|snapshot|table)$|^reserve/.test(name));
  assert.deepEqual(
    files.filter((file) => !cases.some(({ name }) => name === file)),
    [],
  );
});

test('reads of a corrupt table fail with UNAVAILABLE, and the doctor names the file', async () => {
  reset();
  const { member, lines } = await start([], 3_600_000);
  try {
    await member.ready;
    for (const name of readdirSync(join(data, 'state')).filter((it) => it.endsWith('.table'))) {
      writeFileSync(join(data, 'state', name), readFileSync(join(data, 'state', name)).fill(7));
    }
    const all = { key: 'AA==', range_end: 'AA==' };
    const calls = {
      'kv/range': all,
      'maintenance/hashkv': {},
      'maintenance/snapshot': {},
      watch: { create_request: { ...all, start_revision: 1 } },
    };
    for (const [path, request] of Object.entries(calls)) {
      const url = `http://127.0.0.1:${port}/v3/${path}`;
      const text = await (
        await fetch(url, { method: 'POST', body: JSON.stringify(request) })
      ).text();
      assert.match(text, /code":14,.*\.table, byte \d+ is damaged: .*try another member/, path);
    }
    assert.equal(outcomeIn(lines, 'state'), 'damaged');
    const { body } = await post(port, 'maintenance/doctor', {});
    assert.match(
      JSON.stringify(body['findings']),
      /default is damaged, and is not ready.*\.table.*restore a backup/,
    );
    // A write that needs the corrupt SSTable cannot be skipped, so it stops the member.
    const write = await post(port, 'kv/deleterange', { ...all, prev_kv: true });
    assert.equal(write.body['code'], 14);
    assert.match(`${(await member.ended)?.text}`, /\.table, byte \d+ is damaged.*restore a backup/);
    assert.doesNotMatch(lines.join(), /as a bug/);
  } finally {
    await member.stop();
  }
});

test('wal verify reports a corrupt file in text and JSON, and its advice for members.json works', async () => {
  reset();
  damage('members.json', 'changed');
  const { status, stdout } = await run(program, ['wal', 'verify', data]);
  assert.equal(status, 1);
  assert.match(stdout, /^damaged {3}members\.json: its checksum is wrong$/m);
  assert.match(stdout, /Delete members\.json/);
  assert.doesNotMatch(stdout, /--rejoin/);
  const { findings } = JSON.parse((await run(program, ['wal', 'verify', data, '--json'])).stdout);
  assert.equal(findings[0].message, 'members.json is damaged: its checksum is wrong');
  damage('members.json', 'missing');
  assert.equal(await outcomeOfStartup('members.json'), 'repaired');
});

test('a member that lost members.json refuses to start if its flags list different members', async () => {
  reset();
  damage('members.json', 'missing');
  await assert.rejects(start(['--name=other']), /members\.json is damaged: the file is missing/);
});
