import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import {
  type SpaceResponse,
  spaceResponse,
  type Usage,
} from '../../../../src/store/api/browsing.ts';
import type { Entries } from '../../../../src/store/mvcc/ordered-map.ts';
import { everything, type KeyRange } from '../../../../src/store/mvcc/ordered-map.ts';
import { databaseBytesOf } from '../../../../src/store/mvcc/sizes.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import type { Version } from '../../../../src/store/mvcc/versions.ts';
import { SpaceTally } from '../../../../src/store/server/browsing/space-tally.ts';
import { UsageScanner } from '../../../../src/store/server/browsing/usage-scanner.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { putOf } from '../../mvcc/requests.ts';

/**
 * A space usage scanner with injectable faults: each read of current keys takes `readMs`, and fails if `fault` is set.
 */
class ScannerFixture {
  readonly keyspace = keyspaceInMemory();
  readonly clock = new VirtualClock();
  readMs = 0;
  reads = 0;
  fault: Error | null = null;
  readonly #scanner = new UsageScanner({
    clock: this.clock,
    header: () => new Uint8Array(0),
    view: () => {
      const state = this.keyspace.view();
      const read: typeof state.live.read = async (...args) => {
        this.reads++;
        await this.clock.advance(this.readMs);
        if (this.fault !== null) throw this.fault;
        return state.live.read(...args);
      };
      return { ...state, live: { ...state.live, read, count: () => 0 } };
    },
  });

  /** @param maxMessages the client disconnects after this many messages */
  scan(
    ranges: readonly KeyRange[] = [everything],
    { isFresh = false, maxMessages = 1000 } = {},
  ): Promise<SpaceResponse[]> {
    return new Promise((resolve, fail) => {
      const messages: SpaceResponse[] = [];
      const call = {
        isOver: false,
        waitingBytes: 0,
        send(...parts: readonly Uint8Array[]): void {
          if (messages.push(spaceResponse.decode(Buffer.concat(parts))) === maxMessages) call.end();
        },
        end(): void {
          call.isOver = true;
          resolve(messages);
        },
        fail(error: unknown): void {
          call.isOver = true;
          fail(error);
        },
      };
      this.#scanner.serve(call, ranges, isFresh);
    });
  }
}

function withSlowReads(): ScannerFixture {
  const fixture = new ScannerFixture();
  for (let at = 0; at < 200; at++) runSync(fixture.keyspace.put(putOf(`k${at}`)));
  fixture.readMs = 200;
  return fixture;
}

test("a prefix's space usage includes all versions of its keys, and the total usage equals the database size", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const random = createRandom(seed);
    const fixture = new ScannerFixture();
    const { keyspace } = fixture;
    for (let at = 0; at < 1000; at++) {
      const letter = (): string => '\0/:1ab\xff'.charAt(nextInteger(random, 0, 7));
      const key = Array.from({ length: nextInteger(random, 1, 6) }, letter).join('');
      if (at % 7 === 0) runSync(keyspace.delete({ key, rangeEnd: '', prevKv: false }));
      else runSync(keyspace.put(putOf(key, 'v'.repeat(nextInteger(random, 0, 500)))));
    }
    const sumOf = (matches: (key: string) => boolean): Omit<Usage, 'name' | 'isKey'> => {
      const [live = [], old = []] = [keyspace.view().live, keyspace.view().old].map((map) =>
        (map.read(everything, 9999) as Entries<Version>).flatMap(([, kv]) =>
          matches(kv.key) ? [databaseBytesOf(kv)] : [],
        ),
      );
      const sum = (all: number[]): number => all.reduce((a, b) => a + b, 0);
      return { keys: live.length, bytes: sum(live) + sum(old), historyBytes: sum(old) };
    };

    const [all] = await fixture.scan();
    const [some] = await fixture.scan([
      { from: '/', to: '/a' },
      { from: 'b', to: null },
    ]);

    assert.equal(all?.total?.bytes, keyspace.databaseBytes);
    assert.ok(all.largest.length >= 20 && all.largest.length <= 25);
    for (const { name, isKey, ...sums } of all.largest) {
      assert.deepEqual(
        sums,
        sumOf((key) => (isKey ? key === name : key.startsWith(name))),
      );
    }
    assert.equal(
      some?.total?.bytes,
      sumOf((key) => (key >= '/' && key < '/a') || key >= 'b').bytes,
    );
  }
});

test('space usage groups prefixes at natural separators, and lists a single large key separately', () => {
  const tally = new SpaceTally();
  const long = 'z'.repeat(600);
  const keys = Array.from({ length: 1000 }, (_, at) => [
    ...[`/app/logs/line-${at}`, `/app/users/${at}/name`],
    ...[`user:${at}`, `key${1_000_000 + at}`, `${long}${at}`],
  ]);
  const sizes = new Map([...keys.flat().map((key) => [key, 100] as const), ['/app/blob', 50_000]]);
  for (const key of [...sizes.keys()].sort()) tally.add(key, sizes.get(key) ?? 0, false);

  assert.deepEqual(
    tally.result().largest.map(({ name, bytes }) => `${name} ${bytes}`),
    [
      ...['/app/ 250000', '/app/blob 50000', '/app/logs/ 100000', '/app/users/ 100000'],
      ...['key 100000', 'user: 100000', `${long.slice(0, 512)} 100000`],
    ],
  );
});

test('concurrent calls share a long space usage scan and receive its progress, and the result is cached', async () => {
  const fixture = withSlowReads();
  const [first, second] = await Promise.all([fixture.scan(), fixture.scan()]);
  const { reads } = fixture;
  assert.deepEqual(first, second);
  assert.ok(first.length > 2 && (first.at(-2)?.readBytes ?? 0) > 0);

  assert.deepEqual(await fixture.scan(), first.slice(-1));
  assert.equal(fixture.reads, reads);
  await fixture.scan([everything], { isFresh: true });
  assert.equal(fixture.reads, 2 * reads);
  await fixture.clock.advance(10 * reads * fixture.readMs);
  await fixture.scan();
  assert.equal(fixture.reads, 3 * reads);
  // The cached result is not served to a user with different permissions.
  assert.equal((await fixture.scan([{ from: 'k0', to: 'k1' }])).at(-1)?.total?.keys, 1);
});

test('a space usage scan stops when its client disconnects or the disk fails, and the next scan starts', async () => {
  const fixture = withSlowReads();
  const disconnected = fixture.scan([everything], { maxMessages: 1 });
  await Promise.all([disconnected, fixture.scan([{ from: 'x', to: null }])]);
  assert.ok(fixture.reads < 10, `${fixture.reads} reads`);

  fixture.fault = new Error('input/output error');
  await assert.rejects(fixture.scan(), { message: /input\/output error/ });
  fixture.fault = null;
  await setImmediate();
  const calls = Array.from({ length: 100 }, () => fixture.scan());
  await assert.rejects(fixture.scan(), { message: /too many requests/ });
  assert.equal((await Promise.all(calls))[99]?.at(-1)?.total?.keys, 200);
});
