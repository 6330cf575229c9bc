/**
 * Finds the members of an etcd cluster, in the records that this version of etcd uses at its start.
 *
 * | version | who votes | addresses |
 * |---|---|---|
 * | 3.4, 3.5 | the newest snapshot, and the log after it | the same |
 * | 3.6 | the same | the bucket `members` |
 * | 3.7 | the bucket `members`, and the log after the database | the same |
 *
 * The sources that a version does not use can be wrong. etcd 3.5.1 to 3.5.19 fail to record promotions, addresses and
 * names in the `members` bucket, and a restore with 3.4 leaves the old cluster's members there. After any restore, the
 * key `confState` still lists the old cluster's voters.
 */

import { realLoop } from '../../../replica/event-loop.ts';
import type { Backup } from '../backup/read-backup.ts';
import { metaKeys } from '../backup/schema.ts';
import { DataError } from '../directory/data-error.ts';
import { pauses } from '../pauses.ts';
import { type EtcdLog, MissingEntryError, otherSourceAdvice } from './etcd-log.ts';
import { type Configuration, type EtcdSnapshot, newestSnapshot } from './etcd-snapshot.ts';
import { MemberList, parseMember } from './member-list.ts';

/** The files of etcd, and the metadata of its database. */
export interface EtcdRecords {
  readonly snapDirectory: string;
  readonly log: EtcdLog;
  readonly database: Backup;
  /** The index of the last log entry applied to the database. */
  readonly applied: number;
  /** The minor number of etcd's version, such as 6 for 3.6.0. */
  readonly minorVersion: number;
}

/**
 * Determines the etcd cluster's members.
 *
 * @throws DataError when the snapshot that etcd would use is lost, and the database's member lists disagree
 */
export async function membersOf(records: EtcdRecords): Promise<MemberList> {
  const { snapDirectory, log, database, applied, minorVersion } = records;
  const configuration = configurationIn(database);
  const newList = (): MemberList =>
    new MemberList((id, index) => index <= applied && roleIn(configuration, id) === 'learner');
  const stored = withDatabase(newList(), database);
  if (minorVersion >= 7) return replayMembers(stored, log, applied);
  const snapshot = newestSnapshot(snapDirectory, log.snapshots);
  const list = snapshot === null ? newList() : withSnapshot(newList(), snapshot);
  try {
    await replayMembers(list, log, snapshot?.index ?? 0);
  } catch (error) {
    if (!(error instanceof MissingEntryError)) throw error;
    if (matchesConfiguration(stored, configuration)) return replayMembers(stored, log, applied);
    throw new DataError(
      `${snapDirectory} lacks the snapshot that etcd's log needs, or it is damaged, so the members ` +
        `cannot be determined. ${otherSourceAdvice}`,
    );
  }
  for (const [id, { peerURLs }] of minorVersion === 6 ? stored.members : []) {
    if (!list.updated.has(id)) list.set(id, { peerURLs });
  }
  return list;
}

async function replayMembers(list: MemberList, log: EtcdLog, after: number): Promise<MemberList> {
  const pause = pauses(realLoop);
  for (const entry of log.entriesAfter(after, "reading etcd's members")) {
    list.apply(entry);
    const waiting = pause();
    if (waiting !== null) await waiting;
  }
  return list;
}

function withDatabase(list: MemberList, database: Backup): MemberList {
  for (const [id, json] of database.entries('members')) {
    const { name, peerURLs, isLearner } = parseMember(json.toString());
    list.members.set(id, { name, peerURLs, role: isLearner ? 'learner' : 'voter' });
  }
  for (const [id] of database.entries('members_removed')) list.removed.add(id);
  return list;
}

function withSnapshot(list: MemberList, snapshot: EtcdSnapshot): MemberList {
  // Include every voter in the Raft configuration, even if the snapshot's v2 store does not list it.
  for (const id of snapshot.voters) {
    list.members.set(id.toString(16), { name: '', peerURLs: [], role: 'voter' });
  }
  for (const [id, { raft, published }] of snapshot.members) {
    const [{ peerURLs, isLearner }, role] = [parseMember(raft), roleIn(snapshot, id)];
    list.members.set(id, { name: parseMember(published).name, peerURLs, role });
    if (role === 'learner' && !isLearner) list.misreportedLearners.add(id);
  }
  for (const id of snapshot.removed) list.removed.add(id);
  list.hasV2Keys = snapshot.hasV2Keys;
  return list;
}

function roleIn({ voters, learners }: Configuration, id: string): 'voter' | 'learner' | 'none' {
  const matchesId = (other: bigint): boolean => other.toString(16) === id;
  if (voters.some(matchesId)) return 'voter';
  return learners.some(matchesId) ? 'learner' : 'none';
}

/** Reads the Raft configuration from etcd's database (empty for 3.4). Avoids `JSON.parse`, which rounds 64-bit IDs. */
function configurationIn(database: Backup): Configuration {
  const json = database.meta.get(metaKeys.configuration)?.toString() ?? '';
  const idsOf = (list: RegExp): bigint[] => list.exec(json)?.[1]?.match(/\d+/g)?.map(BigInt) ?? [];
  return { voters: idsOf(/"voters":\[(.*?)]/), learners: idsOf(/"learners":\[(.*?)]/) };
}

function matchesConfiguration({ members }: MemberList, configuration: Configuration): boolean {
  const voters = [...members].filter(([, { role }]) => role === 'voter');
  return (
    voters.length === configuration.voters.length &&
    voters.every(([id]) => roleIn(configuration, id) === 'voter')
  );
}
