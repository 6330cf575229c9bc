/** Writes and reads whole bbolt files in memory. */

import assert from 'node:assert/strict';
import { BoltReader, BoltWriter, Planner } from '../../../src/store/bolt/index.ts';

export type Buckets = readonly (readonly [
  name: string,
  entries: readonly (readonly [string, string])[],
])[];

export function encodeBoltFile(buckets: Buckets): Buffer {
  const planner = new Planner();
  for (const [name, entries] of buckets) {
    planner.bucket(name);
    for (const [key, value] of entries) planner.entry(key, value.length);
  }
  const writer = new BoltWriter(planner.finish());
  const parts = [writer.headerPages()];
  for (const [name, entries] of buckets) {
    parts.push(writer.bucket(name));
    for (const [key, value] of entries) {
      parts.push(writer.entry({ key, value: Buffer.from(value, 'latin1') }) ?? Buffer.alloc(0));
    }
  }
  parts.push(writer.finish());
  const file = Buffer.concat(parts);
  assert.equal(file.length, writer.bytes);
  return file;
}

const reader = (file: Buffer): BoltReader =>
  new BoltReader({
    bytes: file.length,
    read: (offset, bytes) => {
      assert.ok(offset + bytes <= file.length, 'the reader must not read past the end of the file');
      return file.subarray(offset, offset + bytes);
    },
  });

export const contentsOf = (file: Buffer): Buckets => {
  const read = reader(file);
  return read.buckets.map((name) => [
    name,
    [...read.entries(name)].map(([key, value]) => [key, value.toString('latin1')]),
  ]);
};
