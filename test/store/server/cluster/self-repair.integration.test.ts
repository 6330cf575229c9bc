/** Self-healing of member processes whose files are corrupt. */

import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { flipBit } from '../../../library/tcp-cluster.ts';
import { run } from '../../../support/process.ts';
import { Members, program } from '../members.ts';
import { headerAt, keysAt, put, untilVoters } from '../operator.ts';

const segment = '0000000001.wal';

function flipBitSync(path: string, offset = 700): void {
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
  writeFileSync(path, bytes);
}

/** Starts a cluster, and replicates twenty keys to all members. */
async function startWithKeys(count: number, flags: readonly string[] = []): Promise<Members> {
  const members = await Members.start(count, flags);
  for (let at = 0; at < 20; at++) await put(members.ports[0], `key-${at}`);
  for (const port of members.ports) await keysAt(port);
  return members;
}

const quarantineFoldersOf = (directory: string): string[] =>
  readdirSync(join(directory, 'damaged')).map((name) => join(directory, 'damaged', name));

test('a member with a corrupt log recommends --rejoin, and repairs itself when given that flag', async () => {
  const members = await startWithKeys(3);
  const directory = members.dataOf(2);
  const before = await headerAt(members.ports[2]);
  await members.kill(2);
  flipBitSync(join(directory, segment));
  const damaged = readFileSync(join(directory, segment));
  assert.match(
    await members.startExpectingFailure(2),
    /0000000001\.wal, byte \d+ is damaged.*with --rejoin/,
  );
  assert.ok(!existsSync(join(directory, 'damaged')));

  members.setFlags(2, '--rejoin');
  await members.restart(2);
  await untilVoters(members.ports[0], 3);
  assert.equal((await keysAt(members.ports[2])).length, 20);
  const after = await headerAt(members.ports[2]);
  assert.equal(after.cluster_id, before.cluster_id);
  assert.notEqual(after.member_id, before.member_id);
  const [folder = '', ...others] = quarantineFoldersOf(directory);
  assert.deepEqual(others, []);
  assert.ok(members.logOf(2).includes(`"folder":"${folder}"`));
  assert.ok(readFileSync(join(folder, segment)).equals(damaged));
});

test('if two of three members are corrupt, neither quarantines its files until one of them is intact again', async () => {
  const members = await startWithKeys(3, ['--rejoin']);
  const paths = [1, 2].map((at) => join(members.dataOf(at), segment));
  await Promise.all([members.kill(1), members.kill(2)]);
  for (const path of paths) flipBitSync(path);
  await Promise.all([
    members.restart(1, /to approve its repair.*n0 is intact, n2 is damaged too/),
    members.restart(2, /to approve its repair.*n0 is intact, n1 is damaged too/),
  ]);
  for (const at of [1, 2]) assert.ok(!existsSync(join(members.dataOf(at), 'damaged')));

  await members.kill(1);
  flipBitSync(paths[0] ?? '');
  await members.restart(1);
  await members.untilLogged(2, /ready to serve/);
  assert.equal((await keysAt(members.ports[2])).length, 20);
});

test('a corrupt single member keeps its files, and recommends restoring a backup', async () => {
  const members = await startWithKeys(1, ['--rejoin']);
  await members.kill(0);
  flipBitSync(join(members.dataOf(0), segment));
  const names = readdirSync(members.dataOf(0)).filter((name) => !name.startsWith('lock'));
  assert.match(
    await members.startExpectingFailure(0),
    /\.wal, byte \d+ is damaged.*restore a backup/,
  );
  assert.deepEqual(
    readdirSync(members.dataOf(0)).filter((name) => !name.startsWith('lock')),
    names,
  );
});

test('a member repairs itself at most three times a day, unless the operator deletes the quarantine folder', async () => {
  const members = await startWithKeys(3, ['--rejoin']);
  const directory = members.dataOf(2);
  await members.kill(2);
  const time = new Date().toISOString().replace(/:|\.\d+/g, '');
  for (const number of [1, 2, 3]) {
    mkdirSync(join(directory, 'damaged', `${number}-${time}`), { recursive: true });
    writeFileSync(join(directory, 'damaged', `${number}-${time}`, 'damage.txt'), '');
  }
  // Corrupt members.json, which stores the peers' addresses.
  writeFileSync(join(directory, 'members.json'), '{"clus');
  const refusal = await members.startExpectingFailure(2);
  assert.match(refusal, /members\.json is damaged.*replace its disk.* delete \S+\/damaged/);
  rmSync(join(directory, 'damaged'), { recursive: true });
  await members.restart(2);
  assert.equal((await keysAt(members.ports[2])).length, 20);
});

test('a corrupt log is quarantined inside --wal-dir, and wal verify finds it from the quarantined data directory', async () => {
  const members = await startWithKeys(3, ['--rejoin']);
  const walDir = join(members.directory, 'wal');
  await members.kill(2);
  members.setFlags(2, '--wal-dir', walDir);
  await members.restart(2);
  await members.kill(2);
  flipBitSync(join(walDir, segment));
  await members.restart(2);
  assert.equal((await keysAt(members.ports[2])).length, 20);
  assert.ok(existsSync(join(walDir, segment)));
  assert.ok(existsSync(join(quarantineFoldersOf(walDir)[0] ?? '', segment)));
  const { stdout } = await run(program, [
    'wal',
    'verify',
    quarantineFoldersOf(members.dataOf(2))[0] ?? '',
  ]);
  assert.match(stdout, /0000000001\.wal.*byte \d+/);
});

test('a corrupt voter in a two-member cluster suggests working remedies instead of promising self-repair', async () => {
  const members = await startWithKeys(2, ['--rejoin']);
  const state = join(members.dataOf(1), 'cluster.json');
  await members.kill(1);
  flipBitSync(state, 30);
  assert.match(await members.startExpectingFailure(1), /To recover, delete \S+cluster\.json/);
  rmSync(state);
  await members.restart(1);

  await members.kill(1);
  flipBitSync(join(members.dataOf(1), segment));
  assert.match(await members.startExpectingFailure(1), /needs three voters/);
  flipBitSync(join(members.dataOf(1), segment));
  await members.restart(1);

  await flipBit(join(members.dataOf(1), segment), 700);
  await members.untilLogged(1, /is damaged.*add a third voter/);
  await members.add();
  await members.untilLogged(1, /has replaced its previous incarnation/);
  assert.equal((await keysAt(members.ports[1])).length, 20);
});

test('the doctor reports quorum loss if two of three members are wiped, and restoring one old data directory fixes it', async () => {
  const members = await startWithKeys(3, ['--rejoin']);
  await Promise.all([members.kill(1), members.kill(2)]);
  for (const at of [1, 2]) {
    renameSync(members.dataOf(at), `${members.dataOf(at)}.old`);
    await members.restart(at, /requesting to replace/);
  }
  await members.untilLogged(0, /too many voters have lost their data/);
  const { stdout } = await run(program, ['ctl', 'doctor', '--endpoints', members.endpoints]);
  assert.doesNotMatch(stdout, /firewall|is unreachable/);
  assert.match(
    stdout.replace(/\s+/g, ' '),
    /Too many voters have lost.*data of n1, n2 is gone.*old directory/,
  );

  await members.kill(1);
  rmSync(members.dataOf(1), { recursive: true });
  renameSync(`${members.dataOf(1)}.old`, members.dataOf(1));
  await members.restart(1);
  await members.untilLogged(2, /ready to serve/);
  assert.equal((await keysAt(members.ports[2])).length, 20);
});
