/** Users, passwords and permissions, over the JSON gateway and npm's etcd3. */

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Etcd3 } from 'etcd3';
import { routes } from '../../../../src/store/server/http/gateway-routes.ts';
import { Members, post } from '../members.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

const passwords = { root: 'secret-of-root', ann: 'secret-of-ann' } as const;

/** Three members with authentication. The users are root, and ann, who may read and write the prefix `ann/`. */
async function startWithUsers(flags: readonly string[] = []): Promise<{
  readonly members: Members;
  readonly login: (user: keyof typeof passwords, at?: number) => Promise<string>;
}> {
  const members = await Members.start(3, ['--snapshot-count', '20', ...flags]);
  const [port] = members.ports;
  const set = async (path: string, body: object): Promise<void> => {
    const response = await post(port, `auth/${path}`, body);
    assert.equal(response.status, 200, JSON.stringify(response.body));
  };
  for (const [name, password] of Object.entries(passwords))
    await set('user/add', { name, password });
  await set('user/grant', { user: 'root', role: 'root' });
  await set('role/add', { name: 'ann' });
  const perm = { permType: 'READWRITE', key: base64('ann/'), range_end: base64('ann0') };
  await set('role/grant', { name: 'ann', perm });
  await set('user/grant', { user: 'ann', role: 'ann' });
  await set('enable', {});
  const login = async (user: keyof typeof passwords, at = 0): Promise<string> => {
    const name = { name: user, password: passwords[user] };
    const { body } = await post(members.ports[at], 'auth/authenticate', name);
    return String(body['token']);
  };
  return { members, login };
}

/** A cluster that is shared by all tests that do not stop members. */
const shared = startWithUsers();

const put = (key: string) => ({ key: base64(key), value: base64('x') });
const get = (key: string) => ({ key: base64(key) });

test("every member accepts a new token immediately, and enforces its user's permissions", async () => {
  const { members, login } = await shared;
  for (let round = 0; round < 5; round++) {
    const token = await login('ann', round % 3);
    for (const port of members.ports) {
      assert.equal((await post(port, 'kv/put', put('ann/1'), token)).status, 200);
      assert.equal((await post(port, 'kv/range', get('ann/1'), token)).status, 200);
      assert.equal((await post(port, 'kv/range', get('ann/1'), `Bearer ${token}`)).status, 200);
      assert.equal((await post(port, 'kv/put', put('other'), token)).status, 403);
      assert.equal((await post(port, 'kv/range', get('other'), token)).status, 403);
      assert.equal((await post(port, 'kv/range', get('ann/1'))).status, 400);
      assert.equal((await post(port, 'kv/range', get('ann/1'), 'wrong')).status, 401);
    }
  }
});

test('every API method requires permissions for all keys that it touches', async () => {
  const { members, login } = await shared;
  const [port = 0] = members.ports;
  const [ann, root] = [await login('ann'), await login('root')];
  await post(port, 'lease/grant', { ID: 7, TTL: 1000 }, root);
  await post(port, 'kv/put', { ...put('other'), lease: 7 }, root);
  const { key } = get('other');
  // One request body works for all methods, because they ignore unknown fields. Only root may learn that member 7 does
  // not exist.
  const request = {
    ...put('other'),
    name: key,
    ID: 7,
    keys: true,
    leader: { name: key, key, lease: 7 },
    success: [{ request_put: put('other') }],
  };
  const allowedForAnyUser = [
    'maintenance/status',
    'maintenance/alarm',
    'maintenance/doctor',
    'cluster/member/list',
  ];
  // These methods filter their results by the user's permissions.
  const browsing = ['browse/list', 'browse/space'];
  const others = ['auth/authenticate', 'lease/grant', 'watch', ...browsing];
  const paths = Object.keys(routes).filter((path) => !others.includes(path));
  const reading = { success: [{ request_range: get('other') }] };
  for (const [path, body] of [
    ...paths.map((path) => [path, request] as const),
    ['kv/txn', reading] as const,
  ]) {
    assert.equal((await post(port, path, body)).status, 400, path);
    assert.equal(
      (await post(port, path, body, ann)).status,
      allowedForAnyUser.includes(path) ? 200 : 403,
      path,
    );
  }
  for (const path of browsing) {
    const listsKey = async (token = ''): Promise<boolean> => {
      const options = { method: 'POST', headers: token === '' ? {} : { Authorization: token } };
      const response = await fetch(`http://127.0.0.1:${port}/v3/${path}`, options);
      return (await response.text()).includes(key);
    };
    assert.deepEqual(
      [await listsKey(), await listsKey(ann), await listsKey(root)],
      [false, false, true],
      path,
    );
  }
});

test("npm's etcd3 client logs in, and is denied operations that its user may not perform", async () => {
  const { members } = await shared;
  const client = new Etcd3({
    hosts: members.ports.map((port) => `http://127.0.0.1:${port}`),
    auth: { username: 'ann', password: passwords.ann },
  });
  await client.put('ann/1').value('one');
  assert.equal(await client.get('ann/1').string(), 'one');
  await assert.rejects(async () => client.put('other').value('two'), /permission denied/);
  client.close();
});

test('any authenticated user can list alarms, but only root can disarm them', async () => {
  const { members, login } = await shared;
  const [port] = members.ports;
  const ann = await login('ann');
  const end = { action: 'DEACTIVATE', alarm: 'NOSPACE' };
  assert.equal((await post(port, 'maintenance/alarm', {}, ann)).status, 200);
  assert.equal((await post(port, 'maintenance/alarm', end, ann)).status, 403);
  const root = await login('root');
  assert.equal((await post(port, 'maintenance/alarm', end, root)).status, 200);
  const { status, body } = await post(port, 'maintenance/alarm', { ...end, action: 1 }, root);
  assert.deepEqual([status, body], [501, { code: 12, message: 'clients cannot raise alarms' }]);
});

test("a password change invalidates only that user's tokens", async () => {
  const { members, login } = await shared;
  const [port] = members.ports;
  const [root, ann] = [await login('root'), await login('ann')];
  const change = { name: 'ann', password: 'another' };
  assert.equal((await post(port, 'auth/user/changepw', change, ann)).status, 403);
  assert.equal((await post(port, 'auth/user/changepw', change, root)).status, 200);
  assert.equal((await post(port, 'kv/range', get('ann/1'), ann)).status, 401);
  assert.equal((await post(port, 'kv/range', get('ann/1'), root)).status, 200);
  const old = { name: 'ann', password: passwords.ann };
  assert.equal((await post(port, 'auth/authenticate', old)).status, 400);
  // A client may send a bcrypt hash instead of a password. This is the hash of "abc".
  const hash = '$2a$06$If6bvum7DFjUnE9p2uDeDu0YHzrHM6tf.iqN8.yx.jNN1ILEf7h0i';
  const hashed = { name: 'ann', hashedPassword: base64(hash) };
  assert.equal((await post(port, 'auth/user/changepw', hashed, root)).status, 200);
  const abc = { name: 'ann', password: 'abc' };
  assert.equal((await post(port, 'auth/authenticate', abc)).status, 200);
});

test('login fails with an empty password, and for a user who was added without one', async () => {
  const { members, login } = await shared;
  const [port] = members.ports;
  const root = await login('root');
  const change = async (path: string, body: object): Promise<void> =>
    assert.equal((await post(port, `auth/user/${path}`, body, root)).status, 200);
  const message = async (name: string, password: string): Promise<unknown> =>
    (await post(port, 'auth/authenticate', { name, password })).body['message'];
  await change('add', { name: 'bob', password: 'secret' });
  await change('changepw', { name: 'bob' });
  assert.match(String(await message('bob', '')), /invalid user ID or password/);
  await change('changepw', { name: 'bob', password: 'another' });
  assert.equal(await message('bob', 'another'), undefined);

  await change('add', { name: 'machine', options: { no_password: true } });
  await change('changepw', { name: 'machine', password: 'secret' });
  assert.match(String(await message('machine', 'secret')), /no password user/);
});

test('users survive kill -9, and no file contains a plaintext password or token', async () => {
  const { members, login } = await startWithUsers();
  const token = await login('root');
  // Write enough entries to trigger a snapshot.
  for (let at = 0; at < 50; at++) await post(members.ports[0], 'kv/put', put(`k${at}`), token);
  const laterToken = await login('root');
  for (const at of [0, 1, 2]) await members.kill(at);
  await Promise.all([0, 1, 2].map((at) => members.restart(at)));
  for (const at of [0, 1, 2]) {
    assert.equal((await post(members.ports[at], 'kv/range', get('k1'))).status, 400);
    assert.equal((await post(members.ports[at], 'kv/range', get('k1'), laterToken)).status, 401);
    const again = await login('ann', at);
    assert.equal((await post(members.ports[at], 'kv/range', get('k1'), again)).status, 403);
  }
  // Stop the members before scanning their files, because a running member may replace a file.
  for (const at of [0, 1, 2]) await members.kill(at);
  const secrets = [...Object.values(passwords), token.replace(/\..*/, '')];
  const files = readdirSync(members.directory, { recursive: true, withFileTypes: true });
  for (const file of files.filter((entry) => entry.isFile())) {
    const path = join(file.parentPath, file.name);
    assert.equal(statSync(path).mode & 0o77, 0, `${path} must be accessible only to its owner`);
    const bytes = readFileSync(path);
    for (const secret of secrets) assert.equal(bytes.includes(secret), false, file.name);
  }
});

test('all members accept a JWT immediately and after a restart, until a change to the user account invalidates it', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-key-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const key = join(directory, 'key');
  const { privateKey } = generateKeyPairSync('ed25519');
  writeFileSync(key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const signed = `jwt,priv-key=${key},sign-method=EdDSA,ttl=10h`;
  const { members, login } = await startWithUsers(['--auth-token', signed]);
  const status = async (token: string, path = 'kv/range'): Promise<readonly number[]> => {
    const responses = members.ports.map((port) => post(port, path, get('ann/1'), token));
    return (await Promise.all(responses)).map((response) => response.status);
  };
  const root = await login('root');
  const change = async (path: string, body: object): Promise<void> =>
    assert.equal((await post(members.ports[0], `auth/${path}`, body, root)).status, 200);
  const raftIndex = async (): Promise<number> =>
    Number((await post(members.ports[0], 'maintenance/status', {}, root)).body['raftIndex']);

  for (let round = 0; round < 5; round++) {
    // The token's auth revision includes this change, which a member may not have applied yet.
    await change('role/add', { name: `role${round}` });
    const token = await login('ann', round % 3);
    assert.deepEqual(await status(token), [200, 200, 200]);
  }
  const before = await raftIndex();
  const [oldToken = ''] = await Promise.all(Array.from({ length: 20 }, () => login('ann')));
  assert.ok((await raftIndex()) < before + 20, 'JWT logins must not append log entries');

  for (const at of [0, 1, 2]) await members.kill(at);
  await Promise.all([0, 1, 2].map((at) => members.restart(at)));
  assert.deepEqual(await status(oldToken), [200, 200, 200]);

  await change('user/changepw', { name: 'ann', password: passwords.ann });
  assert.deepEqual(
    await status(oldToken),
    [401, 401, 401],
    'a password change must invalidate the token',
  );
  const laterToken = await login('ann');
  assert.deepEqual(await status(laterToken), [200, 200, 200]);
  await change('user/delete', { name: 'ann' });
  assert.deepEqual(
    await status(laterToken),
    [401, 401, 401],
    'deleting the user must invalidate the token',
  );
  await change('user/add', { name: 'ann', password: passwords.ann });
  await change('user/grant', { user: 'ann', role: 'ann' });
  assert.deepEqual(
    await status(laterToken),
    [401, 401, 401],
    'recreating the user must not revive the token',
  );
  assert.deepEqual(await status(await login('ann')), [200, 200, 200]);
  assert.deepEqual(await status(root), [200, 200, 200], "other users' tokens must stay valid");

  await change('disable', {});
  await change('enable', {});
  assert.deepEqual(
    await status(root),
    [401, 401, 401],
    'disabling auth must invalidate all tokens',
  );
  assert.deepEqual(await status(await login('root')), [200, 200, 200]);
});
