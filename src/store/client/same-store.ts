/**
 * Notices that another store answers: a restored one, or a new one at the same addresses. Revisions and
 * leases of the earlier store mean nothing there.
 */

import { codes } from '../../rpc/grpc/status.ts';
import { Reader } from '../../rpc/protobuf/reader.ts';
import { StoreError } from './errors.ts';

/** The error has the code of a compaction, because the remedy is the same: read again. */
export const replacedError = (): StoreError =>
  new StoreError(codes.outOfRange, 'the store was restored or replaced', false);

export class SameStore {
  /** 0 before the first answer. */
  #clusterId = 0n;
  #controller = new AbortController();
  /** The connections on which the current store has answered. */
  #connections = new WeakSet<object>();

  /** Belongs to the store that has answered last. It is aborted when another one answers. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Takes any answer of etcd's API. */
  note(answer: Uint8Array, connection?: object): void {
    const clusterId = clusterIdIn(answer) || this.#clusterId;
    if (this.#clusterId !== 0n && clusterId !== this.#clusterId) this.noteReplaced();
    this.#clusterId = clusterId;
    if (connection !== undefined) this.#connections.add(connection);
  }

  hasAnsweredOn(connection: object): boolean {
    return this.#connections.has(connection);
  }

  noteReplaced(): void {
    const earlier = this.#controller;
    this.#controller = new AbortController();
    this.#connections = new WeakSet();
    earlier.abort(replacedError());
  }
}

/** The tags of the first field of an answer, and of the first field of that header. */
const tags = { header: 0x0a, clusterId: 0x08 } as const;

/** Reads only the first bytes, because an answer may be long. 0 if it has no ID. */
function clusterIdIn(answer: Uint8Array): bigint {
  if (answer[0] !== tags.header) return 0n;
  const reader = new Reader(answer);
  reader.at = 1;
  const end = reader.length(answer.length) + reader.at;
  return reader.at < end && reader.uint32(end) === tags.clusterId ? reader.uint64(end) : 0n;
}
