/** The messages of the key browser on the store's web page. etcd has no such methods. */

import { bool, bytes, int, long, message, repeated } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import { type ResponseHeader, responseHeader } from './kv.ts';

export const listMethod = '/raftwright.Browse/List';
export const historyMethod = '/raftwright.Browse/History';
export const spaceMethod = '/raftwright.Browse/Space';

export interface ListRequest {
  readonly prefix: string;
  /** The page begins at this key. */
  readonly from: string;
}

export const listRequest: MessageType<ListRequest> = new MessageType({
  prefix: bytes(1),
  from: bytes(2),
});

/** A version of a key, with the first bytes of its value. A deletion has version 0. */
export interface Excerpt {
  readonly valueStart: string;
  /** The length of the whole value. */
  readonly valueBytes: number;
  readonly version: number;
  readonly modRevision: number;
  readonly lease: bigint;
}

const excerpt: MessageType<Excerpt> = new MessageType({
  valueStart: bytes(1),
  valueBytes: int(2),
  version: int(3),
  modRevision: int(4),
  lease: long(5),
});

/** A key, or a folder: all keys that share a prefix up to the next slash. */
export interface ListRow {
  /** The whole key, or the prefix of the folder with its slash. */
  readonly name: string;
  /** Undefined for a folder. */
  readonly newest: Excerpt | undefined;
  /** The number of keys in a folder. */
  readonly keys: number;
}

const listRow: MessageType<ListRow> = new MessageType({
  name: bytes(1),
  newest: message(2, () => excerpt),
  keys: int(3),
});

export interface ListResponse {
  readonly header: ResponseHeader | undefined;
  readonly rows: readonly ListRow[];
  /** `from` of the next page; empty on the last one. */
  readonly next: string;
}

export const listResponse: MessageType<ListResponse> = new MessageType({
  header: message(1, () => responseHeader),
  rows: repeated(message(2, () => listRow)),
  next: bytes(3),
});

export const historyRequest: MessageType<{ readonly key: string }> = new MessageType({
  key: bytes(1),
});

export interface HistoryResponse {
  readonly header: ResponseHeader | undefined;
  /** The newest first, without compacted ones. */
  readonly versions: readonly Excerpt[];
  /** Whether older versions exist. */
  readonly more: boolean;
}

export const historyResponse: MessageType<HistoryResponse> = new MessageType({
  header: message(1, () => responseHeader),
  versions: repeated(message(2, () => excerpt)),
  more: bool(3),
});

export interface SpaceRequest {
  /** Whether to measure again although the member has a recent result. */
  readonly fresh: boolean;
}

export const spaceRequest: MessageType<SpaceRequest> = new MessageType({ fresh: bool(1) });

/** The space that some keys take, in bytes as the quota counts them. */
export interface Usage {
  /** The keys' common prefix. */
  readonly name: string;
  /** Whether `name` is a whole key, and only that key is meant. */
  readonly isKey: boolean;
  /** The number of keys that exist. */
  readonly keys: number;
  /** The total size of all versions of these keys. */
  readonly bytes: number;
  /** The part of `bytes` that replaced and deleted versions take. */
  readonly historyBytes: number;
}

const usage: MessageType<Usage> = new MessageType({
  name: bytes(1),
  isKey: bool(2),
  keys: int(3),
  bytes: int(4),
  historyBytes: int(5),
});

/** The last message of the stream has `total`. Earlier ones only report progress, in `readBytes`. */
export interface SpaceResponse {
  /** The header's revision is the one that is measured. */
  readonly header: ResponseHeader | undefined;
  readonly readBytes: number;
  /** The usage of all keys that the user may read. */
  readonly total: Usage | undefined;
  /** The largest prefixes and keys, sorted by name, so each follows the prefixes that contain it. */
  readonly largest: readonly Usage[];
}

export const spaceResponse: MessageType<SpaceResponse> = new MessageType({
  header: message(1, () => responseHeader),
  readBytes: int(2),
  total: message(3, () => usage),
  largest: repeated(message(4, () => usage)),
});
