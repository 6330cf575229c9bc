/** The members of an etcd cluster, from its database and its log. */

import { bytes, int, unsigned } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import type { Backup } from '../backup/read-backup.ts';
import { RestoreFault } from '../backup/restoring.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { EtcdEntry } from './etcd-log.ts';

export interface EtcdMember {
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
}

const change = new MessageType<{ type: number; member: bigint; context: string }>({
  type: int(2),
  member: unsigned(3),
  context: bytes(4),
});

const changeTypes = { addVoter: 0, remove: 1, update: 2, addLearner: 3 } as const;

function parse(json: Buffer): EtcdMember {
  try {
    const { name, peerURLs, isLearner } = JSON.parse(json.toString()) as Partial<EtcdMember>;
    return { name: name ?? '', peerURLs: [...(peerURLs ?? [])], isLearner: isLearner === true };
  } catch {
    throw new RestoreFault("etcd's list of members is damaged");
  }
}

/** By their IDs in hexadecimal digits. */
export function membersOf(backup: Backup, entries: Iterable<EtcdEntry>): Map<string, EtcdMember> {
  const members = new Map([...backup.entries('members')].map(([id, json]) => [id, parse(json)]));
  for (const entry of entries) {
    if (entry.type !== 1) continue;
    const { type, member, context } = change.decode(Buffer.from(entry.data, 'latin1'));
    const id = member.toString(16);
    if (type === changeTypes.remove) members.delete(id);
    else if (context !== '') {
      const given = parse(Buffer.from(context, 'latin1'));
      const known = members.get(id) ?? given;
      if (type === changeTypes.update) members.set(id, { ...known, peerURLs: given.peerURLs });
      else members.set(id, { ...known, isLearner: type === changeTypes.addLearner });
    }
  }
  return members;
}

/**
 * The cluster that continues etcd's. After its first start, etcd ignores `--initial-cluster`, so the flag is often out
 * of date: with kubeadm, the first member names only itself.
 *
 * @throws RestoreFault when the flags are not those of one of the voters
 */
export function continuedCluster(
  voters: readonly EtcdMember[],
  { name, initialCluster, advertisePeerUrls }: MemberFlags,
): MemberFlags['initialCluster'] {
  if (voters.length === 1) return new Map([[name, advertisePeerUrls]]);
  const nameAt = (urls: readonly string[]): string | undefined =>
    [...initialCluster].find(([, stated]) => stated.some((url) => urls.includes(url)))?.[0];
  const cluster = new Map(
    voters.map((it) => [it.name || (nameAt(it.peerURLs) ?? ''), it.peerURLs]),
  );
  if (cluster.has(name) && !cluster.has('') && cluster.size === voters.length) return cluster;
  const list = voters.map((it) => `${it.name}=${it.peerURLs.join()}`).join(', ');
  throw new RestoreFault(
    `etcd's voters are ${list}, and this member is ${name}. Each needs a name of its own, and ` +
      '--name must be one of them. Add other members afterwards. To go on alone, use --force-new-cluster',
  );
}
