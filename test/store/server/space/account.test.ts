/** The account of a file system, its reserve, and a disk that uses both. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/testbed/virtual-clock.ts';
import type { DiskFile } from '../../../../src/storage/index.ts';
import { SpaceAccount } from '../../../../src/store/server/space/account.ts';
import { accountedDisk } from '../../../../src/store/server/space/accounted-disk.ts';
import { noUsage } from '../../../../src/store/server/space/margins.ts';
import { Reserve } from '../../../../src/store/server/space/reserve.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';
import { MemoryDisk } from '../../../storage/memory-disk.ts';

const thresholds = { ...defaultThresholds, reserveBytes: 32_000, leastFileBytes: 500 };

/** A folder of a `FileSystem`. */
class Folder extends MemoryDisk {
  admit: (growth: number) => void = () => {};

  get bytes(): number {
    return [...this.files.values()].reduce((sum, { length }) => sum + length, 0);
  }

  override async open(name: string): Promise<DiskFile> {
    const file = await super.open(name);
    const write: DiskFile['write'] = async (data, position) => {
      this.admit(position + data.length - (this.files.get(name)?.length ?? 0));
      await file.write(data, position);
    };
    const persist: DiskFile['persist'] = (data, position, done) =>
      void write(data, position).then(() => done(null), done);
    return { ...file, write, persist };
  }
}

class FileSystem {
  readonly clock = new VirtualClock();
  readonly files = new Folder();
  readonly pieces = new Folder();
  capacityBytes = 1_000_000;
  /** What `statfs` says. A quota is not shown. */
  shows: 'truth' | 'plenty' | 'nothing' = 'truth';
  /** Called before each write and each look. */
  onUse: () => void = () => {};

  constructor() {
    for (const folder of [this.files, this.pieces]) {
      folder.admit = (growth) => {
        this.onUse();
        const code = this.shows === 'truth' ? 'ENOSPC' : 'EDQUOT';
        if (growth > this.freeBytes) throw Object.assign(new Error(code), { code });
      };
    }
  }

  get freeBytes(): number {
    return this.capacityBytes - this.files.bytes - this.pieces.bytes;
  }

  takeRest(): void {
    this.capacityBytes -= this.freeBytes;
  }

  /** Opens an account, as a start does. */
  async open() {
    const { clock, pieces, files } = this;
    const statfs = async () => {
      this.onUse();
      const sizes = {
        truth: { blocks: this.capacityBytes, bavail: this.freeBytes },
        plenty: { blocks: 1e12, bavail: 1e12 },
        nothing: { blocks: 0, bavail: 0 },
      };
      return { bsize: 1, ...sizes[this.shows] };
    };
    const reserve = new Reserve({
      disk: pieces,
      createDirectory: async () => {},
      randomBytes: (length) => Buffer.alloc(length, 7),
    });
    const account = new SpaceAccount({ path: '/data', statfs, reserve, clock, thresholds });
    account.usage = () => ({ ...noUsage, ownBytes: files.bytes, dataBytes: 100_000 });
    await account.open();
    const disk = accountedDisk(files, account);
    const write = async (bytes: number): Promise<void> =>
      (await disk.open(`${files.files.size}.table`)).write(Buffer.alloc(bytes), 0);
    return { account, disk, write };
  }

  async begin() {
    const opened = await this.open();
    opened.account.begin();
    await this.clock.advance(100);
    return opened;
  }
}

test('the reserve and the files follow the size of the disk', async () => {
  const sizesAt = async (capacityBytes: number): Promise<number[]> => {
    const system = Object.assign(new FileSystem(), { capacityBytes });
    const { account } = await system.begin();
    assert.ok(system.pieces.bytes >= account.margins.reserveBytes);
    return [account.margins.reserveBytes, account.fileBytes];
  };
  assert.deepEqual(await sizesAt(64e6), [32_000, 1e6]);
  assert.deepEqual(await sizesAt(64_000), [16_000, 1000]);
  assert.deepEqual(await sizesAt(16_000), [4000, 500]);
});

test('a merge leaves two reserves, the debts, and what is promised to others', async () => {
  const { account } = await new FileSystem().begin();
  account.unwrittenBytes = () => 36_000;
  assert.equal(account.claim(900_001), null);
  const first = account.claim(600_000);
  assert.equal(account.claim(300_001), null);
  assert.notEqual(account.claimUrgently(360_000), null);
  first?.end();
  assert.equal(account.availableBytes, 604_000);
});

test('while replaced tables wait for a snapshot, further steps leave the space of deletions', async () => {
  const { account } = await new FileSystem().begin();
  account.replacedBytes = () => 1;
  assert.equal(account.claimUrgently(984_001), null);
  assert.notEqual(account.claimUrgently(984_000), null);
});

test('a step that writes no table needs only the space of the debts', async () => {
  const { account } = await new FileSystem().begin();
  account.replacedBytes = () => 1;
  account.unwrittenBytes = () => 1_000_000;
  assert.equal(account.claimUrgently(1), null);
  assert.notEqual(account.claimUrgently(0), null);
  account.unwrittenBytes = () => 1_000_001;
  assert.equal(account.claimUrgently(0), null);
});

test('on a disk without a free byte, a write takes what it needs from the reserve, also at a start', async () => {
  const system = new FileSystem();
  await (await system.begin()).account.close();
  system.takeRest();
  const { disk, write } = await system.open();

  await write(3000);
  system.takeRest();
  const segment = await disk.open('1.wal');
  const failure = await new Promise((resolve) => segment.persist(Buffer.alloc(1000), 0, resolve));

  assert.equal(failure, null);
  assert.equal(system.pieces.bytes, 26_000);
  await assert.rejects(write(30_000), /ENOSPC/);
});

test('a write whose sync has failed is not repeated', async () => {
  const system = new FileSystem();
  const { disk } = await system.begin();
  const segment = await disk.open('1.wal');
  const error = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', syscall: 'fdatasync' });
  system.files.admit = () => {
    system.files.admit = () => {};
    throw error;
  };
  assert.equal(await new Promise((resolve) => segment.persist(Buffer.alloc(1), 0, resolve)), error);
});

test('pieces that are cut off or deleted are written again, and other files stay', async () => {
  const system = new FileSystem();
  await system.begin();
  const { files } = system.pieces;
  const [cut = '', deleted = ''] = files.keys();
  files.set(cut, Buffer.alloc(10));
  files.delete(deleted);
  files.set('notes', Buffer.alloc(0));
  await system.clock.advance(12_000);
  assert.deepEqual(
    [system.pieces.bytes, files.has(cut), files.has('notes')],
    [32_000, false, true],
  );
});

test('the files of the reserve also hold the debts, and shrink after these are paid', async () => {
  const system = new FileSystem();
  const { account } = await system.begin();
  account.unwrittenBytes = () => 30_000;
  await system.clock.advance(1000);
  assert.ok(system.pieces.bytes >= 62_000);
  account.unwrittenBytes = () => 0;
  await system.clock.advance(25_000);
  assert.ok(system.pieces.bytes <= 48_000);
});

for (const shows of ['plenty', 'nothing'] as const) {
  test(`a limit is found although the file system shows ${shows}, and so is its end`, async () => {
    const system = Object.assign(new FileSystem(), { shows, capacityBytes: 300_000 });
    const { account, write } = await system.begin();
    while (account.spareBytes > 0) {
      await write(5000);
      await system.clock.advance(200);
    }
    assert.ok(account.isDistrusted && system.files.bytes > 250_000);
    await write(10_000);

    system.capacityBytes = 1e9;
    await system.clock.advance(1000);
    assert.equal(account.isTight, false);
    await system.clock.advance(62_000);
    assert.equal(account.isDistrusted, false);
  });
}

test('one refusal, after which there is space again, is no reason for distrust', async () => {
  const system = new FileSystem();
  const { account, write } = await system.begin();
  let uses = 0;
  system.onUse = () => {
    if (++uses === 1) system.takeRest();
    else system.capacityBytes = 1_000_000;
  };
  await write(5000);
  assert.deepEqual([account.isDistrusted, system.pieces.bytes], [false, 32_000]);
});

test('a program that takes each free byte does not get the whole reserve', async () => {
  const system = new FileSystem();
  const { account, write } = await system.begin();
  system.onUse = () => system.takeRest();
  for (let seconds = 0; seconds < 600; seconds++) {
    const claim = account.claimUrgently(3000);
    if (claim !== null) await write(3000).catch(() => {});
    claim?.end();
    await system.clock.advance(1000);
  }
  assert.ok(account.rival.isThere && account.spareBytes < 0);
  assert.ok(system.pieces.bytes >= 4000, `${system.pieces.bytes}`);

  system.onUse = () => {};
  system.capacityBytes = 1_000_000;
  await system.clock.advance(1000);

  assert.ok(!account.rival.isThere && account.spareBytes > 0);
});
