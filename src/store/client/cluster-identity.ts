/**
 * Detects that the store was restored from a backup, or replaced by a new one at the same addresses. Revisions and
 * leases from before are then invalid.
 */

import { codes } from '../../rpc/grpc/status.ts';
import { Reader } from '../../rpc/protobuf/reader.ts';
import { StoreError } from './errors.ts';

/** The error has the code of a compaction, because the remedy is the same: read again. */
export const replacedError = (): StoreError =>
  new StoreError(codes.outOfRange, 'the store was restored or replaced', false);

export class ClusterIdentity {
  /** The ID of the current cluster; 0 before the first response. */
  #clusterId = 0n;
  #controller = new AbortController();
  /** The connections on which the current store has answered. */
  #connections = new WeakSet<object>();

  /** Aborted when the store that responded last turns out to have been restored or replaced. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Records the cluster ID in the header of any etcd API response. */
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

/** The protobuf tags of a response's header and of the cluster ID in it. Each is the first field of its message. */
const tags = { header: 0x0a, clusterId: 0x08 } as const;

/** Decodes only the first bytes, because a response may be large. Returns 0 if it has no cluster ID. */
function clusterIdIn(answer: Uint8Array): bigint {
  if (answer[0] !== tags.header) return 0n;
  const reader = new Reader(answer);
  reader.at = 1;
  const end = reader.length(answer.length) + reader.at;
  return reader.at < end && reader.uint32(end) === tags.clusterId ? reader.uint64(end) : 0n;
}
