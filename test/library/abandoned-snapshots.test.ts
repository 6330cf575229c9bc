/** A node closes each iterator over snapshot parts that it does not read to its end, so that no cursor leaks. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Backups } from '../../src/library/backup/backups.ts';
import { withDefaults } from '../../src/library/formats.ts';
import { realHost } from '../../src/library/host.ts';
import { bytesFormat, type Format, type LoggedCommand } from '../../src/library/index.ts';
import { type QueryRequest, TextMachine } from '../../src/library/machine/text-machine.ts';
import { type LogStore, MemoryStore } from '../../src/persistence/index.ts';
import { temporaryDirectory } from '../system/package/packed.ts';
import { advanceUntilSettled } from './cluster.ts';
import { DurableCluster, type Options } from './durable-cluster.ts';

const pageBytes = 64 * 1024;

class Cursors {
  opened = 0;
  closed = 0;
  onPage = (_page: number): void => {};

  *read(pages: number): Iterable<Uint8Array> {
    if (pages === 0) return;
    this.opened++;
    try {
      for (let page = 0; page < pages; page++) {
        this.onPage(page);
        yield new Uint8Array(pageBytes);
      }
    } finally {
      this.closed++;
    }
  }

  assertAllClosed(): void {
    assert.ok(this.opened > 0, 'no cursor was opened');
    assert.equal(this.closed, this.opened);
  }
}

/** A command sets the number of pages. */
class Pages {
  pages = 0;

  apply(pages: number): number {
    this.pages = pages;
    return pages;
  }

  query(): number {
    return this.pages;
  }

  snapshot(): Uint8Array {
    return new Uint8Array(this.pages * pageBytes);
  }

  restore(bytes: Uint8Array): void {
    this.pages = bytes.length / pageBytes;
  }
}

interface Streaming {
  readonly machine: () => Pages;
  readonly formats: { readonly snapshot: Format<Uint8Array> };
}

const sources: { readonly [name: string]: (cursors: Cursors) => Streaming } = {
  snapshotParts: (cursors) => ({
    machine: () =>
      new (class extends Pages {
        snapshotParts(): Iterable<Uint8Array> {
          return cursors.read(this.pages);
        }
      })(),
    formats: { snapshot: bytesFormat },
  }),
  encodeParts: (cursors) => ({
    machine: () => new Pages(),
    formats: {
      snapshot: {
        ...bytesFormat,
        encodeParts: (bytes) => cursors.read(bytes.length / pageBytes),
      },
    },
  }),
};

/** A store whose snapshot saves fail after reading `parts` parts. It does not close the iterator. */
function storeFailingAfter(parts: number): LogStore<LoggedCommand> {
  const saveSnapshotParts: LogStore<never>['saveSnapshotParts'] = (_meta, all, done) => {
    const iterator = all[Symbol.iterator]();
    for (let part = 0; part < parts; part++) iterator.next();
    queueMicrotask(() => done(new Error('the disk is full')));
  };
  return Object.assign(new MemoryStore<LoggedCommand>(), { saveSnapshotParts });
}

for (const [name, source] of Object.entries(sources)) {
  const start = async (t: TestContext, options: Partial<Options> = {}) => {
    const cursors = new Cursors();
    const base = { ...source(cursors), nodes: ['a'], compareStates: false };
    const cluster = new DurableCluster({ ...base, ...options });
    await cluster.start('a');
    t.after(() => cluster.node('a').stop());
    return { cursors, cluster };
  };

  test(`${name} is closed when a comparison skips a state above 4 MiB`, async (t) => {
    const { cursors, cluster } = await start(t, { compareStates: true });
    await cluster.command('a', 100);
    await cluster.clock.advance(7000);
    cursors.assertAllClosed();
  });

  test(`${name} is closed when a backup cannot be written`, async (t) => {
    const file = join(temporaryDirectory(), 'file');
    writeFileSync(file, '');
    const { cursors, cluster } = await start(t);
    await cluster.command('a', 10);
    const refused = assert.rejects(cluster.node('a').backup(join(file, 'backup')), /ENOTDIR/);
    await cluster.clock.advance(100);
    await refused;
    cursors.assertAllClosed();
  });

  test(`${name} is closed when the node stops during a snapshot`, async (t) => {
    const { cursors, cluster } = await start(t, { settings: { snapshotEntries: 1 } });
    let lastPage = 0;
    cursors.onPage = (page) => {
      lastPage = page;
      if (page === 5) cluster.clock.after(0, () => void cluster.node('a').stop());
    };
    void cluster.node('a').command(100);
    await advanceUntilSettled(cluster.clock, cluster.node('a').stopped);
    assert.ok(lastPage < 99);
    cursors.assertAllClosed();
  });

  for (const parts of [0, 1, 4]) {
    test(`${name} is closed when the store fails after ${parts} parts of a snapshot`, async (t) => {
      const storage = { store: storeFailingAfter(parts) };
      const { cursors, cluster } = await start(t, { storage, settings: { snapshotEntries: 1 } });
      await cluster.command('a', 10);
      await cluster.clock.advance(100);
      cursors.assertAllClosed();
    });
  }

  test(`${name} is closed when the first snapshot of a restored backup cannot be saved`, async (t) => {
    const backup = join(temporaryDirectory(), 'backup');
    const { cursors, cluster } = await start(t);
    await cluster.command('a', 10);
    await Promise.all([cluster.node('a').backup(backup), cluster.clock.advance(100)]);
    const storage = { store: storeFailingAfter(0) };
    await assert.rejects(cluster.start('a', { backup, storage }), /the disk is full/);
    cursors.assertAllClosed();
  });

  const createMachine = (cursors: Cursors) => {
    const { machine, formats } = source(cursors);
    const pages = Object.assign(machine(), { pages: 10 });
    return { pages, machine: new TextMachine({ machine: pages, formats: withDefaults(formats) }) };
  };

  test(`${name} of a backup is closed before a restore replaces the state`, () => {
    const cursors = new Cursors();
    const { pages, machine } = createMachine(cursors);
    let parts: Iterable<Uint8Array> = [];
    const take = (taken: Iterable<Uint8Array>): void => {
      parts = taken;
    };
    machine.query({ take, failure: null });
    pages.restore = () => cursors.assertAllClosed();
    machine.restore(new Uint8Array(0));
    assert.throws(() => [...parts], /the snapshot was aborted/);
  });

  test(`${name} is closed when the read of a backup is retried, and runs after its timeout`, async () => {
    const cursors = new Cursors();
    const { machine } = createMachine(cursors);
    let read = (): void => {};
    const submit = async ({ query }: { query: QueryRequest<never> }) => {
      read = () => void machine.query(query);
      read();
      read();
      return { kind: 'refused', reason: 'timedOut' };
    };
    const options = {
      host: realHost,
      machineVersion: 0,
      cluster: '',
      localMachine: () => null,
      appliedIndex: () => 0,
    };
    const backups = new Backups({ ...options, operations: { submit } as never });
    await backups.write('unused', { timeoutMs: 1, limitMs: 1 });
    read();
    assert.equal(cursors.opened, 3);
    cursors.assertAllClosed();
  });
}
