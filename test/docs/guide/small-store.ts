/**
 * Writes a small, deterministic Raft log store, for the guide chapters that inspect its files:
 *
 *     node test/docs/guide/small-store.ts DIRECTORY
 */

import { nodeDisk } from '../../../src/persistence/disk/node-disk.ts';
import { FileStore } from '../../../src/persistence/file-store.ts';
import { entry, vote } from '../../persistence/recording-writer.ts';
import { persist, textFormat } from '../../persistence/text-commands.ts';

const [directory] = process.argv.slice(2);
if (directory === undefined)
  throw new Error('Usage: node test/docs/guide/small-store.ts DIRECTORY');
const store = new FileStore({
  disk: nodeDisk(directory),
  node: 'n1',
  format: textFormat,
  segmentBytes: 4096,
  createId: () => 'c0ffee',
});
await store.load();
await persist(store, { hardState: vote(1, 'n2'), entries: [entry(1, 1), entry(2, 1)] });
await persist(store, { entries: [entry(3, 1)] });
await persist(store, {
  hardState: vote(2, 'n3'),
  truncateFrom: entry(3, 1).index,
  entries: [entry(3, 2)],
});
await store.close();
