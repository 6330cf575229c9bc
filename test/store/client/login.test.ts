/** Names, passwords and permissions. */

import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { connect, StoreError } from '../../../src/store/client/index.ts';
import { post } from '../server/members.ts';
import { testWithEach } from './stores.ts';

const timeoutMs = 60_000;

const base64 = (text: string): string => Buffer.from(text).toString('base64');

const portOf = (url: string): number => Number(new URL(url).port);

/** Creates the users root, and anna, who may use what begins with `anna/`. */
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
    const answer = await post(port, `auth/${path}`, body);
    assert.equal(answer.status, 200, `${path}: ${JSON.stringify(answer.body)}`);
  }
}

const errorOf = async (promise: Promise<unknown>): Promise<StoreError> => {
  const error = await promise.catch((it: unknown) => it);
  assert.ok(error instanceof StoreError, String(error));
  assert.equal(error.mayHaveHappened, false);
  assert.doesNotMatch(inspect(error), /secret/);
  return error;
};

testWithEach('a user can do what they may, and nothing else', async (start) => {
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

  const stranger = connect({ endpoints, timeoutMs });
  assert.match((await errorOf(stranger.get('b'))).message, /user name is empty.*auth/);
  assert.match((await errorOf(stranger.watch('b').next())).message, /user name is empty/);
  stranger.close();
  const wrong = connect({ endpoints, auth: { name: 'anna', password: 'secret' }, timeoutMs });
  assert.match((await errorOf(wrong.put('anna/a', 'x'))).message, /invalid user ID or password/);
  assert.match((await errorOf(wrong.watch('anna/a').next())).message, /invalid user ID/);
  wrong.close();
});

testWithEach(
  'a program does not notice that its login ends, or that users count',
  async (start) => {
    const url = await start({ flags: ['--auth-token-ttl', '1'] });
    const port = portOf(url);
    await addUsers(port);
    const root = { name: 'root', password: 'root-secret' };
    const store = connect({ endpoints: [url], auth: root, timeoutMs });
    const use = async (): Promise<void> => {
      const watch = store.watch('a');
      await watch.ready;
      await store.put('a', 'x');
      assert.equal((await watch.next()).value?.value, 'x');
      // Longer than the token lives.
      await new Promise((resolve) => setTimeout(resolve, 2500));
      const second = store.watch('a');
      await second.ready;
      await Promise.all(Array.from({ length: 5 }, () => store.get('a')));
      await watch.return();
      await second.return();
    };
    await use();
    const { body } = await post(port, 'auth/authenticate', root);
    await post(port, 'auth/disable', {}, String(body['token']));
    await use();
    await post(port, 'auth/enable', {});
    await use();
    store.close();
  },
);
