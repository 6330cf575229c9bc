/** Sends the contents of a backup as a bbolt file in fixed-size blobs, followed by its SHA-256. */

import { createHash } from 'node:crypto';
import { BoltWriter, Planner } from '../../bolt/index.ts';
import type { Steps } from '../../mvcc/steps.ts';
import type { BackupContents } from './contents.ts';
import { bucketNames } from './schema.ts';

/**
 * Receives the next chunk of the file. The buffer is valid until the returned promise, if any, resolves.
 *
 * @param remainingBytes the number of bytes after this chunk, excluding the SHA-256
 */
export type SendBlob = (blob: Buffer, remainingBytes: number) => Promise<void> | null;

/** The size of the chunks in which a backup is sent. etcd uses the same size. */
const blobBytes = 32 * 1024;

export function* sendFile(contents: BackupContents, send: SendBlob): Steps<void> {
  const planner = new Planner();
  for (const bucket of bucketNames) {
    planner.bucket(bucket);
    yield* contents.visit(bucket, function* (entries) {
      for (const { key, value } of entries) planner.entry(key, value.length);
      yield;
    });
  }
  const writer = new BoltWriter(planner.finish());
  const blobs = new BlobSender(writer.bytes, send);
  yield* blobs.add(writer.headerPages());
  for (const bucket of bucketNames) {
    yield* blobs.add(writer.bucket(bucket));
    yield* contents.visit(bucket, function* (entries) {
      for (const { key, value } of entries) {
        const bytes = value instanceof Uint8Array ? value : yield* value.read();
        const pages = writer.entry({ key, value: bytes });
        if (pages !== null) yield* blobs.add(pages);
      }
    });
  }
  yield* blobs.add(writer.finish());
  yield* blobs.finish();
}

class BlobSender {
  readonly #send: SendBlob;
  readonly #hash = createHash('sha256');
  readonly #blob = Buffer.alloc(blobBytes);
  #used = 0;
  #remaining: number;

  constructor(fileBytes: number, send: SendBlob) {
    this.#remaining = fileBytes;
    this.#send = send;
  }

  *add(part: Uint8Array): Steps<void> {
    for (let at = 0; at < part.length;) {
      const piece = part.subarray(at, at + blobBytes - this.#used);
      this.#blob.set(piece, this.#used);
      this.#used += piece.length;
      at += piece.length;
      if (this.#used === blobBytes || this.#used === this.#remaining) yield this.#sendBlob();
    }
  }

  #sendBlob(): Promise<void> | null {
    const blob = this.#blob.subarray(0, this.#used);
    this.#hash.update(blob);
    this.#remaining -= blob.length;
    this.#used = 0;
    return this.#send(blob, this.#remaining);
  }

  *finish(): Steps<void> {
    yield this.#send(this.#hash.digest(), 0);
  }
}
