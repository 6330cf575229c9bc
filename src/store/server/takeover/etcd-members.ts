/** The members of an etcd cluster, from its database and its log. */

import { bytes, int, unsigned } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import type { Backup } from '../backup/read-backup.ts';
import { clusterOfOne } from '../config/address-flags.ts';
import type { MemberFlags } from '../config/flags.ts';
import { DataFault } from '../directory/data-fault.ts';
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

/** A member in the database, or in a change. */
type Stated = EtcdMember & { readonly isPromote: boolean };

function parse(json: Buffer): Stated {
  try {
    const { name, peerURLs, isLearner, isPromote } = JSON.parse(json.toString()) as Partial<Stated>;
    return {
      name: name ?? '',
      peerURLs: [...(peerURLs ?? [])],
      isLearner: isLearner === true,
      isPromote: isPromote === true,
    };
  } catch {
    throw new DataFault("etcd's list of members is damaged");
  }
}

/**
 * By their IDs in hexadecimal digits. The log also has the changes that etcd has refused. (etcd,
 * `ValidateConfigurationChange`)
 */
export function membersOf(backup: Backup, entries: Iterable<EtcdEntry>): Map<string, EtcdMember> {
  const members = new Map([...backup.entries('members')].map(([id, json]) => [id, parse(json)]));
  const removed = new Set([...backup.entries('members_removed')].map(([id]) => id));
  // etcd may have refused these for its --max-learners, so their addresses count as free.
  const extraLearners = new Set<string>();
  for (const entry of entries) {
    if (entry.type !== 1) continue;
    const { type, member, context } = change.decode(Buffer.from(entry.data, 'latin1'));
    const id = member.toString(16);
    if (type === changeTypes.remove && members.delete(id)) removed.add(id);
    if (type === changeTypes.remove || removed.has(id) || context === '') continue;
    const [given, known] = [parse(Buffer.from(context, 'latin1')), members.get(id)];
    const others = [...members].filter(([other]) => other !== id && !extraLearners.has(other));
    const isTaken = others.some(([, it]) =>
      it.peerURLs.some((url) => given.peerURLs.includes(url)),
    );
    if (given.isPromote) {
      if (known !== undefined) members.set(id, { ...known, isLearner: false });
      extraLearners.delete(id);
    } else if (type === changeTypes.update) {
      if (known !== undefined && !isTaken) members.set(id, { ...known, peerURLs: given.peerURLs });
    } else if (known === undefined && !isTaken) {
      const isLearner = type === changeTypes.addLearner;
      if (isLearner && others.some(([, it]) => it.isLearner)) extraLearners.add(id);
      members.set(id, { ...given, isLearner });
    }
  }
  return members;
}

/**
 * The cluster that continues etcd's. After its first start, etcd ignores `--initial-cluster`, so the flag is often out
 * of date: with kubeadm, the first member names only itself.
 *
 * @throws DataFault when the directory or the flags are not those of one of the voters
 */
export function continuedCluster(
  {
    voters,
    isOfLearner,
  }: { readonly voters: readonly EtcdMember[]; readonly isOfLearner: boolean },
  flags: MemberFlags,
): MemberFlags['initialCluster'] {
  const { name, initialCluster } = flags;
  if (isOfLearner) {
    throw new DataFault(
      "this is the directory of a learner. Take over etcd's voters, and then add this member again " +
        'with a new data directory. If all voters are lost, use --force-new-cluster',
    );
  }
  if (voters.length === 1) return clusterOfOne(flags);
  const nameAt = (urls: readonly string[]): string | undefined =>
    [...initialCluster].find(([, stated]) => stated.some((url) => urls.includes(url)))?.[0];
  const cluster = new Map(
    voters.map((it) => [it.name || (nameAt(it.peerURLs) ?? ''), it.peerURLs]),
  );
  if (cluster.has(name) && !cluster.has('') && cluster.size === voters.length) return cluster;
  const list = voters.map((it) => `${it.name}=${it.peerURLs.join()}`).join(', ');
  throw new DataFault(
    `etcd's voters are ${list}, and this member is ${name}. Each needs a name of its own, and ` +
      '--name must be one of them. Add other members afterwards. To continue as a single member, use --force-new-cluster',
  );
}
