/**
 * Reads the files member/snap/*.snap. Each contains the Raft configuration as of one log entry, and the v2 API's key
 * tree as JSON. The tree stores the members under /0, and the keys of v2 clients under /1. (etcd,
 * server/etcdserver/api/snap)
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32c } from '../../../persistence/integrity/crc32c.ts';
import { bytes, int, message, repeated, unsigned } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import { ProtobufError } from '../../rpc/protobuf/reader.ts';
import type { Position } from './etcd-log.ts';

/** The member IDs in the Raft configuration (etcd's `ConfState`). */
export interface Configuration {
  readonly voters: readonly bigint[];
  readonly learners: readonly bigint[];
}

export interface EtcdSnapshot extends Configuration {
  readonly index: number;
  /** The JSON of each member, by its ID in hexadecimal digits. */
  readonly members: ReadonlyMap<string, { readonly raft: string; readonly published: string }>;
  readonly removed: readonly string[];
  readonly hasV2Keys: boolean;
}

interface Metadata {
  readonly configuration: Configuration | undefined;
}

const configuration = new MessageType<Configuration>({
  voters: repeated(unsigned(1)),
  learners: repeated(unsigned(2)),
});
const metadata = new MessageType<Metadata>({ configuration: message(1, () => configuration) });
const snapshot = new MessageType<{ tree: string; metadata: Metadata | undefined }>({
  tree: bytes(1),
  metadata: message(2, () => metadata),
});
const file = new MessageType<{ crc: number; data: string }>({ crc: int(1), data: bytes(2) });

interface TreeNode {
  readonly Value?: string;
  readonly Children?: { readonly [name: string]: TreeNode } | null;
}

/** Formats a number as in etcd's file names. */
export const paddedHex = (number: number): string => number.toString(16).padStart(16, '0');

/**
 * Reads the newest snapshot. Like etcd, skips files that are missing or corrupt.
 *
 * @param known the snapshots that the log has, the oldest first
 */
export function newestSnapshot(directory: string, known: readonly Position[]): EtcdSnapshot | null {
  for (const { term, index } of known.toReversed()) {
    try {
      const found = parseSnapshot(
        readFileSync(join(directory, `${paddedHex(term)}-${paddedHex(index)}.snap`)),
      );
      if (found !== null) return { ...found, index };
    } catch (error) {
      const isCorrupt = error instanceof ProtobufError || error instanceof SyntaxError;
      if (!isCorrupt && (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return null;
}

function parseSnapshot(contents: Buffer): Omit<EtcdSnapshot, 'index'> | null {
  const { crc, data } = file.decode(contents);
  const encoded = Buffer.from(data, 'latin1');
  if (crc !== crc32c(encoded)) return null;
  const found = snapshot.decode(encoded);
  if (found.metadata?.configuration === undefined) return null;
  const { Root } = JSON.parse(Buffer.from(found.tree, 'latin1').toString()) as { Root?: TreeNode };
  const childrenOf = (...path: readonly string[]) =>
    Object.entries(path.reduce((node, name) => node?.Children?.[name], Root)?.Children ?? {});
  const members = childrenOf('0', 'members').map(([id, { Children }]) => {
    const [raft = '{}', published = '{}'] = ['raftAttributes', 'attributes'].map(
      (name) => Children?.[name]?.Value,
    );
    return [id, { raft, published }] as const;
  });
  return {
    ...found.metadata.configuration,
    members: new Map(members),
    removed: childrenOf('0', 'removed_members').map(([id]) => id),
    hasV2Keys: childrenOf('1').length > 0,
  };
}
