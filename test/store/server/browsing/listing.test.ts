import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import { AccessControl, permissionTypes } from '../../../../src/store/mvcc/access.ts';
import { everything } from '../../../../src/store/mvcc/ordered-map.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import { listKeys, listVersions } from '../../../../src/store/server/browsing/listing.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { putOf } from '../../mvcc/requests.ts';

test('a paginated key listing returns each readable key and folder exactly once', async () => {
  let maxPages = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const random = createRandom(seed);
    const pick = (from: string): string => from.charAt(nextInteger(random, 0, from.length));
    const randomKey = (maxLength: number): string =>
      Array.from({ length: nextInteger(random, 1, maxLength + 1) }, () => pick('\0./0ab\xff')).join(
        '',
      );
    const keys = [...new Set(Array.from({ length: 800 }, () => randomKey(5)))].sort();
    const keyspace = keyspaceInMemory();
    for (const key of keys) runSync(keyspace.put(putOf(key)));
    const access = new AccessControl();
    for (const user of ['root', 'ann']) access.addUser(user, '');
    access.grantRole('root', 'root');
    access.addRole('some');
    access.grantRole('ann', 'some');
    access.enable();
    for (let left = seed % 6; left > 0; left--) {
      const [key, end] = [randomKey(3), randomKey(3)];
      const permType = pick('rrw') === 'r' ? permissionTypes.read : permissionTypes.write;
      access.grantPermission('some', {
        key,
        rangeEnd: end > key ? end : pick('\0 ').trim(),
        permType,
      });
    }
    const prefix = seed % 2 === 0 ? '' : randomKey(2);
    const expected = new Map<string, number>();
    for (const key of keys) {
      if (!key.startsWith(prefix) || !access.mayRead('ann', { key, rangeEnd: '' })) continue;
      const folder = key.slice(0, key.indexOf('/', Math.max(1, prefix.length)) + 1);
      expected.set(folder || key, folder === '' ? 0 : (expected.get(folder) ?? 0) + 1);
    }

    const found: [string, number][] = [];
    let pages = 0;
    let from = '';
    do {
      const { rows, next } = await listKeys(keyspace.view(), access.readable('ann'), {
        prefix,
        from,
      });
      for (const { name, keys } of rows) found.push([name, keys]);
      from = next;
      pages++;
    } while (from !== '');

    assert.deepEqual(found, [...expected], `seed ${seed}`);
    assert.equal(pages, Math.ceil(found.length / 100) || 1);
    maxPages = Math.max(maxPages, pages);
  }
  assert.ok(maxPages > 2);
});

test('a key listing page stays small with long keys and values, and does not scan inside folders', async () => {
  const keyspace = keyspaceInMemory();
  for (let at = 0; at < 5000; at++) runSync(keyspace.put(putOf(`a/${at}`)));
  for (let at = 0; at < 10; at++)
    runSync(keyspace.put(putOf(`b${at}`.padEnd(100_000), 'v'.repeat(100_000))));
  const state = keyspace.view();
  let pairs = 0;
  const read: typeof state.live.read = async (...args) => {
    const entries = await state.live.read(...args);
    pairs += entries.length;
    return entries;
  };
  const live = { ...state.live, read };

  const { rows, next } = await listKeys({ ...state, live }, [everything], { prefix: '', from: '' });

  assert.deepEqual(
    rows.map(({ keys, newest }) => keys || [newest?.valueStart.length, newest?.valueBytes]),
    [5000, [80, 100_000], [80, 100_000], [80, 100_000]],
  );
  assert.match(next, /^b3/);
  assert.ok(pairs < 10, `${pairs} pairs`);
});

test('a key listing page has fewer rows when values are large', async () => {
  const keyspace = keyspaceInMemory();
  const value = 'v'.repeat(1024 * 1024);
  for (let at = 100; at < 200; at++) runSync(keyspace.put(putOf(`k${at}`, value)));

  const { next } = await listKeys(keyspace.view(), [everything], { prefix: '', from: '' });

  assert.equal(next, 'k132');
});

test("a key's version history includes deletions, and excludes compacted versions", async () => {
  const keyspace = keyspaceInMemory();
  const history = async (): Promise<string> => {
    const { versions, more } = await listVersions(keyspace.view(), 'k');
    return (
      versions.map(({ version, valueStart }) => (version === 0 ? '-' : valueStart)).join('') +
      (more ? '…' : '')
    );
  };
  const remove = (): unknown => runSync(keyspace.delete({ key: 'k', rangeEnd: '', prevKv: false }));
  for (const value of 'ab') runSync(keyspace.put(putOf('k', value)));
  remove();
  runSync(keyspace.put(putOf('k', 'c')));
  for (const value of 'xy') runSync(keyspace.put(putOf('k\0', value)));
  assert.equal(await history(), 'c-ba');
  keyspace.compact(3);
  assert.equal(await history(), 'c-b');
  keyspace.compact(4);
  remove();
  assert.equal(await history(), '-c');
  for (let at = 0; at < 60; at++) runSync(keyspace.put(putOf('k', 'd')));
  assert.equal(await history(), `${'d'.repeat(50)}…`);
});
