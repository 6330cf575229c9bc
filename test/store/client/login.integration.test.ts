/** Tests the client's password login and permission errors. */

import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { connect, StoreError } from '../../../src/store/client/index.ts';
import { hangMs } from '../../support/process.ts';
import { post } from '../server/members.ts';
import { testWithBothStores } from './stores.ts';

const timeoutMs = hangMs;

const base64 = (text: string): string => Buffer.from(text).toString('base64');

const portOf = (url: string): number => Number(new URL(url).port);

/** Creates the users root, and anna, who may access keys with the prefix `anna/`. */
async function addUsers(port: number): Promise<void> {
  const perm = { permType: 'READWRITE', key: base64('anna/'), range_end: base64('anna0') };
  for (const [path, body] of [
    ['user/add', { name: 'root', password: 'root-secret' }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['user/add', { name: 'anna', password: 'anna-secret' }],
    ['role/add', { name: 'anna' }],
    ['role/grant', { name: 'anna', perm }],
    ['user/grant', { user: 'anna', role: 'anna' }],
    ['enable', {}],
  ] as const) {
    const response = await post(port, `auth/${path}`, body);
    assert.equal(response.status, 200, `${path}: ${JSON.stringify(response.body)}`);
  }
}

const errorOf = async (promise: Promise<unknown>): Promise<StoreError> => {
  const error = await promise.catch((it: unknown) => it);
  assert.ok(error instanceof StoreError, String(error));
  assert.equal(error.mayHaveHappened, false);
  assert.doesNotMatch(inspect(error), /secret/);
  return error;
};

testWithBothStores(
  'an authenticated client can do only what its user is permitted to',
  async (start) => {
    const url = await start();
    await addUsers(portOf(url));
    const endpoints = [url];
    const auth = { name: 'anna', password: 'anna-secret' };
    const store = connect({ endpoints, auth, timeoutMs });
    await store.put('anna/a', 'x');
    const watch = store.watch({ prefix: 'anna/' });
    await watch.ready;
    await store.put('anna/a', 'y');
    assert.equal((await watch.next()).value?.value, 'y');
    await (await store.lock('anna/lock')).release();

    assert.match((await errorOf(store.put('b', 'x'))).message, /permission denied/);
    assert.equal((await errorOf(store.get('b'))).code, 7);
    const refused = store.watch('b');
    assert.equal((await errorOf(refused.ready)).code, 7);
    await errorOf(refused.next());
    await errorOf(store.lock('lock'));
    assert.doesNotMatch(inspect(store, { depth: 9, showHidden: true }), /secret/);
    store.close();

    const anonymous = connect({ endpoints, timeoutMs });
    assert.match((await errorOf(anonymous.get('b'))).message, /user name is empty.*auth/);
    assert.match((await errorOf(anonymous.watch('b').next())).message, /user name is empty/);
    anonymous.close();
    const wrong = connect({ endpoints, auth: { name: 'anna', password: 'secret' }, timeoutMs });
    assert.match((await errorOf(wrong.put('anna/a', 'x'))).message, /invalid user ID or password/);
    assert.match((await errorOf(wrong.watch('anna/a').next())).message, /invalid user ID/);
    wrong.close();
  },
);

testWithBothStores(
  'the client logs in transparently when authentication is enabled or its token is invalidated',
  async (start, t) => {
    const url = await start();
    const port = portOf(url);
    await addUsers(port);
    const asRoot = async (path: string, request: object): Promise<void> => {
      const root = { name: 'root', password: 'root-secret' };
      // While authentication is disabled, the client has no token.
      const token = (await post(port, 'auth/authenticate', root)).body['token'];
      const { status, body } = await post(port, path, request, token?.toString());
      assert.equal(status, 200, `${path}: ${JSON.stringify(body)}`);
    };
    const auth = { name: 'anna', password: 'anna-secret' };
    const store = connect({ endpoints: [url], auth, timeoutMs });
    t.after(() => store.close());
    // Setting a password invalidates the user's token, as its expiry would.
    const invalidateToken = () => asRoot('auth/user/changepw', auth);
    const use = async (value: string): Promise<void> => {
      const watch = store.watch('anna/a');
      await watch.ready;
      await store.put('anna/a', value);
      assert.equal((await watch.next()).value?.value, value);
      await invalidateToken();
      const second = store.watch('anna/a');
      await second.ready;
      await invalidateToken();
      const values = await Promise.all(Array.from({ length: 5 }, () => store.get('anna/a')));
      assert.deepEqual(values, Array(5).fill(value));
      await watch.return();
      await second.return();
    };
    await use('with users');
    await asRoot('auth/disable', {});
    await use('without users');
    await asRoot('auth/enable', {});
    await use('with users again');
  },
);
