/** Untyped calls from plain JavaScript either do what was intended, or throw an error that shows the correct usage. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes, connect, json, type Transaction } from '../../../src/store/client/index.ts';
import { Members } from '../server/members.ts';

/** Removes the parameter types from an object's methods, so that tests can pass invalid arguments. */
type Untyped<Target> = { readonly [name in keyof Target]: (...args: unknown[]) => never };
const untyped = <Target>(target: Target): Untyped<Target> => target as never;

const { endpoints } = await Members.start(1);
const open = () => connect({ endpoints: [endpoints] });

async function assertTypeErrors(calls: readonly [() => unknown, RegExp][]): Promise<void> {
  for (const [call, message] of calls) {
    await assert.rejects(async () => call(), { name: 'TypeError', message }, `${call}`);
  }
}

const promise = Promise.resolve('x');

test('an invalid client argument throws a TypeError that shows the usage, and writes nothing', async () => {
  await using client = open();
  const before = await client.put('first', '');
  const store = untyped(client);
  const numbers = untyped(client.withCodec(json()));
  const inTransaction = (work: (tx: Untyped<Transaction<string>>) => unknown) => () =>
    client.transaction((tx) => work(untyped(tx)));
  const put = { put: 'k', value: 'v' };
  await assertTypeErrors([
    [() => store.put('k', 'v', { ttl: 2 }), /^put\(key, value, lease\).*write ttlSeconds$/],
    [() => store.put('k', 'v', { NX: true }), /write ifAbsent: true/],
    [() => store.put('k', 'v', { ifAbsent: 'no' }), /true or false/],
    ...[0, -1, Number.NaN, '', true, 1.8e9].map((ttl): [() => unknown, RegExp] => [
      () => store.put('k', 'v', { ttlSeconds: ttl }),
      /ttlSeconds must be a duration/,
    ]),
    [() => store.increment('k', 0.5), /by must be an integer/],
    [() => store.increment('k', { ttlSeconds: 1 }), /^increment\(key, by, .*an integer/],
    [() => store.increment('k', 1, { ttl: 1 }), /write ttlSeconds/],
    [() => store.shouldRun('job'), /the tick must be the Date/],
    [() => store.shouldRun('job', Date.now()), /the tick must be the Date/],
    [() => store.shouldRun('job', new Date(1500)), /pass the scheduled time/],
    [() => store.shouldRun('job', new Date('never')), /a whole second/],
    [() => store.tryLock('k', { timeoutMs: 5 }), /^tryLock/],
    [() => store.whileLeading('k', promise), /work must be a function/],
    [() => store.whileLeading('k', () => {}, { onError: 1 }), /onError must be a function/],
    [() => store.put('k', 'v', 10), /result of await store.lease\(ttlSeconds\), got 10/],
    [() => store.put('k', 'v', promise), /is an await missing/],
    [() => store.put('k', 'v', { lease: promise }), /is an await missing/],
    [() => store.put('k', 'v', { leas: 1n }), /did you mean lease/],
    [() => store.put('k', 'v', new Date()), /got an instance of Date/],
    [() => store.put('k', 'v', undefined, { ttl: 1 }), /unexpected argument 4/],
    [() => store.put('n', 5), /cannot encode the value for "n".*got 5.*json\(\)/],
    [() => store.put('n'), /"n".*got undefined/],
    [() => store.put('n', [1]), /"n".*got an array/],
    [() => store.put('n', '\ud83d'), /"n".*lone surrogate/],
    [() => store.put('\ud83d', 'v'), /lone surrogate/],
    [() => store.put('', 'v'), /the key must not be empty/],
    [() => store.put(['k'], 'v'), /the key must be a string/],
    [() => numbers.put('n', undefined), /"n".*JSON cannot represent undefined/],
    [() => numbers.put('n', Number.NaN), /"n".*JSON cannot represent NaN/],
    [() => numbers.put('n', { old: promise }), /"n".*is an await missing/],
    [() => numbers.put('n', new Map([[1, 2]])), /"n".*instance of Map/],
    [() => numbers.put('n', { error: new Error('lost') }), /"n".*instance of Error/],
    [() => numbers.put('n', [/lost/]), /"n".*instance of RegExp/],
    [() => numbers.put('n', client.range('k')), /"n".*JSON cannot represent/],
    [() => Array.from(store.range('k')), /with for await/],
    [() => Array.from(store.watch('k')), /with for await/],
    [() => Array.from(store.follow('k')), /with for await/],
    [() => store.range('k', { limit: 1, after: 'j' }), /where they begin/],
    [() => numbers.put('n', 1n), /"n".*JSON cannot represent the bigint 1/],
    [() => untyped(client.withCodec(bytes)).put('n', new Uint16Array(1)), /"n".*Uint8Array/],
    [() => store.get({ prefix: 'k' }), /^get\(key.*must be a string/],
    [() => store.get('k', 5), /the options must be an object/],
    [() => store.get('k', { prefix: true }), /can be \{ prefix \}/],
    [() => store.get('k', { revison: 5 }), /did you mean revision/],
    [() => store.get('k', { unheardOf: 5 }), /unknown option unheardOf/],
    [() => store.get('k', { mayBeOld: 'false' }), /true or false/],
    ...[Number.NaN, -1, 1.5, 'x', promise].map((revision): [() => unknown, RegExp] => [
      () => store.entry('k', { revision }),
      /revision must be an integer/,
    ]),
    [() => store.range(), /keys must be a string, \{ prefix \} or \{ from, to \}/],
    [() => store.range('a', 'z'), /the options must be an object/],
    [() => store.range({ prefix: 'k', limit: 1 }), /limit cannot be combined with prefix/],
    [() => store.range('k', { limit: 0 }), /limit must be an integer of at least 1/],
    [() => store.range('k', { limit: 1, reverse: true }), /sorted by key/],
    [() => client.range('k').revision, /for await/],
    [() => store.count('k', { limit: 1 }), /counts all keys/],
    [() => store.delete({ from: 'a', end: 'b' }), /end cannot be combined with from/],
    [() => store.delete({ prefix: 'f', except: 'first' }), /except cannot be combined with prefix/],
    [() => store.delete({ prefix: undefined }), /: prefix must be a string, got undefined$/],
    [() => store.delete({ prefix: null }), /: prefix must be a string, got null$/],
    [() => store.delete({ from: undefined, to: 'z' }), /: from must be a string, got undefined$/],
    [() => store.delete(['a', 'b']), /got an array/],
    [() => store.delete('f', { prefix: true }), /delete\(\{ prefix \}\).*unexpected argument/],
    [() => store.watch('k', { revision: 5 }), /from is the first revision/],
    [() => store.watch('k', () => {}), /^for await/],
    [() => store.watch(''), /the key must not be empty/],
    [() => store.watch('k', { from: Number.NaN }), /from must be an integer/],
    [() => store.watch('k', { signal: new AbortController() }), /controller.signal/],
    [() => store.watch('k', AbortSignal.abort()), /\{ signal \}/],
    [() => store.follow('k', { from: 5 }), /all current values/],
    // biome-ignore lint/suspicious/noThenProperty: imitates the API of etcd3
    [() => store.commit({ if: [], then: [put] }), /unknown option then: write do/],
    [() => store.commit([put]), /got an array/],
    [() => store.commit(put), /unknown option put/],
    [() => store.commit({ do: put }), /do must be an array/],
    [() => store.commit({ do: [promise] }), /is an await missing/],
    [() => store.commit({ do: [{ ...put, delete: 'j' }] }), /separate operations/],
    [() => store.commit({ do: [{ ...put, ttl: 5 }] }), /write ttlSeconds/],
    [() => store.commit({ do: [{ ...put, ifAbsent: true }] }), /exists: false/],
    [() => store.commit({ do: [{ get: 'k', ttlSeconds: 5 }] }), /get takes no/],
    [() => store.commit({ do: [{ delete: 'first', value: 'v' }] }), /belong in "if"/],
    [() => store.commit({ do: [{ get: { prefix: 'k' } }] }), /must be a string/],
    [() => store.commit({ if: [undefined] }), /a condition must be an object/],
    [() => store.commit({ if: [{ key: 'k', version: 1, valeu: 'v' }] }), /did you mean value/],
    [() => store.commit({ if: [{ key: 'k', exists: 'false' }] }), /true or false/],
    [() => store.commit({ if: [{ key: 'k', version: { gt: 1 } }] }), /\{ above \}/],
    [() => store.commit({ if: [{ key: 'k', version: { above: undefined } }] }), /\{ above \}/],
    [() => store.commit({ if: [{ key: 'k', version: null }] }), /got null/],
    [() => store.transaction({ do: [put] }), /must be a function/],
    [() => store.transaction(() => {}, { retries: 1 }), /unexpected argument/],
    [inTransaction((tx) => tx.put('k', 'v', { ifAbsent: true })), /^tx.put.*await tx.get/],
    [inTransaction((tx) => tx.put('n', tx.get('n') + 1)), /a read was not awaited/],
    [inTransaction((tx) => tx.put('n', `${tx.get('')}`)), /a read was not awaited/],
    [
      inTransaction(async (tx) => {
        tx.put('n', `${tx.get('n')}`);
        await tx.get('other');
      }),
      /a read was not awaited/,
    ],
    [() => client.transaction((tx) => void tx.get('n').catch(() => {})), /a read was not awaited/],
    [
      () =>
        client.transaction(
          (tx) =>
            void tx
              .range('n')
              .next()
              .catch(() => {}),
        ),
      /a read was not awaited/,
    ],
    [inTransaction((tx) => Array.from(tx.range('k'))), /with for await/],
    [inTransaction((tx) => tx.put('n', promise)), /"n".*is an await missing/],
    [inTransaction((tx) => tx.get('k', { revision: 1 })), /unexpected argument/],
    [inTransaction((tx) => tx.range('k', { revision: 1 })), /unknown option revision/],
    [
      async () => (await client.transaction((tx) => tx)).put('k', 'v'),
      /has already returned: is an await/,
    ],
    ...[undefined, { ttlSeconds: 5 }, -1, 1 / 0, true].map((ttl): [() => unknown, RegExp] => [
      () => store.lease(ttl),
      /^lease\(ttlSeconds\)/,
    ]),
    [() => store.lease(5, { autoKeepAlive: false }), /unexpected argument/],
    [() => store.lock(), /the name must be a string/],
    [() => store.lock('k', async () => {}), /the options must be an object/],
    [() => store.lock('k', { ttl: 5 }), /did you mean ttlSeconds/],
    [() => store.lock('k', { ttlSeconds: 5, timeoutMs: 5 }), /AbortSignal.timeout/],
    [() => store.campaign('k', { ttlSeconds: 5 }), /value for "k"/],
    [() => store.leader({ name: 'k' }), /the name must be a string/],
    [() => store.withCodec(json), /json\(\).*got the function json/],
    [() => untyped({ json }).json(() => {}), /takes no argument/],
  ]);
  assert.equal((await client.commit({})).revision, before);
});

test('an invalid connect option throws a TypeError that shows the usage', async () => {
  const connecting = (more: object) => () => connect({ endpoints: [endpoints], ...more });
  await assertTypeErrors([
    [connecting({ codec: json }), /json\(\).*got the function json/],
    [connecting({ endpoints: ['a,b'] }), /a separate array element/],
    [connecting({ endpoints: [2379] }), /each endpoint must be a string/],
    [connecting({ credentials: {} }), /write tls/],
    [connecting({ username: 'a', password: 'b' }), /write auth/],
    [connecting({ auth: { username: 'a', password: 'b' } }), /write name/],
    [connecting({ auth: { name: 'a', password: 1234 } }), /password must be a string$/],
    [connecting({ tls: { rootCertificate: 'x' } }), /write ca/],
    [connecting({ tls: { ca: 'ca.pem' } }), /readFileSync/],
  ]);
});

test('the client accepts a lease in every unambiguous argument form', async () => {
  using client = open();
  const store = untyped(client);
  const lease = await client.lease('60' as never);
  for (const [at, form] of [lease, lease.id, { lease }, { lease: lease.id }].entries()) {
    await store.put(`leased/put/${at}`, '', form);
    await store.commit({ do: [{ put: `leased/commit/${at}`, value: '', lease: form }] });
    await client.transaction((tx) => untyped(tx).put(`leased/tx/${at}`, '', form));
  }
  for (const [at, none] of [undefined, null, false, {}, { lease: undefined }].entries()) {
    await store.put(`leased/none/${at}`, '', none);
  }
  assert.equal(await client.count({ prefix: 'leased/' }), 17);
  await lease.release();
  while ((await client.count({ prefix: 'leased/' })) === 17);
  assert.equal(await client.count({ prefix: 'leased/' }), 5);
});

test('the client accepts harmless argument variations, such as Buffer keys and unrelated options', async () => {
  using client = open();
  const store = untyped(client);
  const revision = await store.put(Buffer.from('habit/ä'), Buffer.from('1'));
  await client.put('habit/ä', '2');
  assert.deepEqual(await Promise.all(['habit/ä'].map(store.get.bind(client))), ['2']);
  assert.equal(await store.get('habit/ä', { revision: `${revision}`, from: revision }), '1');
  assert.equal(await store.get('habit/ä', { revision: undefined, prefix: undefined }), '2');
  assert.equal(await store.count({ prefix: 'habit/', title: 'habits' }), 1);
  const shared = { ttlSeconds: 60, signal: new AbortController().signal, port: 80 };
  assert.equal(await client.get('habit/ä', shared), '2');
  await (await client.lock(7 as never, shared)).release();
  await client.watch('habit/ä', shared).ready;
  const entry = { ...(await client.entry('habit/ä')), parsed: 2 };
  assert.equal((await client.commit({ if: [entry as never] })).succeeded, true);
  await client.transaction((tx) => new Set(['habit/ä']).forEach(tx.delete, tx));
  assert.equal(await client.get('habit/ä'), undefined);
});

test('a commit condition holds only if all of its fields match', async () => {
  using store = open();
  const modRevision = await store.put('all', 'a');
  const holds = async (condition: object): Promise<boolean> =>
    (await store.commit({ if: [{ key: 'all', ...condition }] })).succeeded;
  assert.equal(await holds({ modRevision, value: 'a' }), true);
  assert.equal(await holds({ modRevision, value: 'b' }), false);
  assert.equal(await holds({ version: { above: 0, below: 2 } }), true);
  assert.equal(await holds({ version: { above: 0, below: 1 } }), false);
});

test("a decoding failure throws the codec's own error, with the key in its message", async () => {
  using store = open();
  const from = await store.put('broken/ä', '{');
  const objects = store.withCodec(json());
  const message = /cannot decode the value of "broken\/ä": .*JSON/;
  for (const read of [
    () => objects.get('broken/ä'),
    () => objects.range({ prefix: 'broken/' }).next(),
    () => objects.watch('broken/ä', { from }).next(),
    () => objects.follow('broken/ä').next(),
    () => objects.transaction((tx) => tx.get('broken/ä')),
    () => objects.leader('broken'),
  ]) {
    await assert.rejects(read, { name: 'SyntaxError', message, stack: message });
  }
  const both = objects.commit({ do: [{ put: 'stored', value: 1 }, { get: 'broken/ä' }] });
  await assert.rejects(both, /operations in do were executed: cannot decode the value of "broken/);
});

test('aborting the signal cancels a client read', async () => {
  using store = open();
  const controller = new AbortController();
  const reading = store.get('k', { signal: controller.signal });
  controller.abort(new Error('enough'));
  await assert.rejects(reading, /enough/);
  await assert.rejects(store.range('k', { signal: controller.signal }).next(), /enough/);
});

test('a pending lock call fails with CANCELLED when its client is closed', async () => {
  using holder = open();
  await using _held = await holder.lock('closing');
  const store = open();
  const refused = assert.rejects(store.lock('closing'), { code: 1 });
  while ((await holder.count({ prefix: 'closing/' })) < 2);
  // These requests are answered after the lock call's own requests, so afterwards it is waiting for the lock.
  for (let call = 0; call < 3; call++) await store.get('closing');
  store.close();
  await refused;
});
