/** Calls of the JSON gateway that etcd and this store have in common, for what the client library lacks. */

import { afterPrefix } from '../../../store/api/prefix.ts';

const longestMs = 8000;
/** For calls that are repeated soon. */
const briefMs = 2000;

async function post(
  endpoint: string,
  path: string,
  body: object,
  timeoutMs = longestMs,
): Promise<string> {
  const response = await fetch(`http://${endpoint}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return text;
}

/**
 * Adds or removes a member, unless that is done.
 *
 * @throws Error when a member is to be removed, and the last new one has no vote yet. Then the others
 * may be too few
 */
export async function changeMember(
  endpoint: string,
  what: 'add' | 'remove',
  peerURLs: readonly string[],
): Promise<void> {
  const list = JSON.parse(await post(endpoint, 'cluster/member/list', { linearizable: true }));
  const all = list.members as readonly {
    readonly ID: string;
    readonly peerURLs: readonly string[];
    readonly isLearner?: boolean;
  }[];
  const id = all.find((member) => member.peerURLs.includes(peerURLs[0] ?? ''))?.ID;
  if (what === 'add' && id === undefined) await post(endpoint, 'cluster/member/add', { peerURLs });
  if (what === 'add' || id === undefined) return;
  if (all.some(({ isLearner }) => isLearner)) throw new Error('a new member has no vote yet');
  await post(endpoint, 'cluster/member/remove', { ID: id });
}

/** The hash of all keys of a member at a revision, and the revision up to which it has compacted. */
export async function hashAt(
  endpoint: string,
  revision: number,
): Promise<{ readonly hash: string; readonly compacted: string }> {
  const answer = await post(endpoint, 'maintenance/hashkv', { revision: String(revision) });
  const { hash, compact_revision: compacted } = JSON.parse(answer);
  return { hash: String(hash), compacted: String(compacted) };
}

/** The newest revision that a member has. */
export async function revisionOf(endpoint: string): Promise<number> {
  return Number(JSON.parse(await post(endpoint, 'maintenance/status', {})).header.revision);
}

async function metricsOf(endpoint: string): Promise<string> {
  const response = await fetch(`http://${endpoint}/metrics`, {
    signal: AbortSignal.timeout(longestMs),
  });
  return await response.text();
}

/** How often a member's scrub has found all files intact since its start. */
export async function scrubPassesOf(endpoint: string): Promise<number> {
  return Number(/^raftwright_scrub_passes_total (\d+)$/m.exec(await metricsOf(endpoint))?.[1] ?? 0);
}

/** How often a member has found a leader; null if it knows none now. */
export async function leadersOf(endpoint: string): Promise<string | null> {
  const text = await metricsOf(endpoint);
  if (!/^etcd_server_has_leader 1$/m.test(text)) return null;
  return /^etcd_server_leader_changes_seen_total (\d+)$/m.exec(text)?.[1] ?? null;
}

/** The names of all members, each with its addresses for clients, in order. */
export async function listMembers(endpoint: string): Promise<readonly string[]> {
  const { members } = JSON.parse(await post(endpoint, 'cluster/member/list', {}));
  const all = members as readonly { readonly name: string; readonly clientURLs?: string[] }[];
  return all.map(({ name, clientURLs = [] }) => `${name} ${clientURLs.join(' ')}`).sort();
}

/** Whether this member says that it leads. */
export async function isLeader(endpoint: string): Promise<boolean> {
  const { header, leader } = JSON.parse(await post(endpoint, 'maintenance/status', {}));
  return leader === header.member_id;
}

/** Whether a member has caught up, and votes. */
export async function isHealthyVoter(endpoint: string): Promise<boolean> {
  const answer = await post(endpoint, 'cluster/member/list', { linearizable: true }).catch(
    () => null,
  );
  if (answer === null) return false;
  const { header, members } = JSON.parse(answer);
  const all = members as readonly { readonly ID: string; readonly isLearner?: boolean }[];
  return all.some(({ ID, isLearner }) => ID === header.member_id && !isLearner);
}

/** Whether a member is a ready voter that lists no alarm. */
export async function isReadyVoter(endpoint: string): Promise<boolean> {
  const isReady = async (): Promise<boolean> => {
    const signal = AbortSignal.timeout(briefMs);
    const response = await fetch(`http://${endpoint}/readyz`, { signal });
    await response.text();
    if (!response.ok) return false;
    const { alarms = [] } = JSON.parse(await post(endpoint, 'maintenance/alarm', {}, briefMs));
    return alarms.length === 0;
  };
  return (await isReady().catch(() => false)) && (await isHealthyVoter(endpoint));
}

/** The id of a member's cluster; null if the member has never taken part, and so belongs to none. */
export async function clusterIdOf(endpoint: string): Promise<string | null> {
  const { header } = JSON.parse(await post(endpoint, 'maintenance/status', {}, briefMs));
  return Number(header.raft_term ?? 0) === 0 ? null : header.cluster_id;
}

/** Puts a key, without another attempt. */
export async function putOnce(
  endpoint: string,
  key: string,
): Promise<{ readonly revision: number; readonly clusterId: string }> {
  const request = { key: btoa(key), value: btoa('x') };
  const { header } = JSON.parse(await post(endpoint, 'kv/put', request, briefMs));
  return { revision: Number(header.revision), clusterId: header.cluster_id };
}

export async function putLarge(endpoint: string, key: string, value: string): Promise<void> {
  await post(endpoint, 'kv/put', { key: btoa(key), value: btoa(value) });
}

/** Whether a write was refused with NOSPACE. Such a write must never take effect. */
export const isNoSpace = (error: unknown): boolean =>
  String(error).includes('database space exceeded');

/** Resolves to the revision of the deletion. */
export async function deletePrefix(endpoint: string, prefix: string): Promise<number> {
  const request = { key: btoa(prefix), range_end: btoa(afterPrefix(prefix) ?? '') };
  const { header } = JSON.parse(await post(endpoint, 'kv/deleterange', request, briefMs));
  return Number(header.revision);
}

/** All keys, each with the revision that has put it. The read is linearizable. */
export async function keysAt(endpoint: string): Promise<ReadonlyMap<string, number>> {
  const request = { key: btoa('\0'), range_end: btoa('\0'), keys_only: true };
  const { kvs = [] } = JSON.parse(await post(endpoint, 'kv/range', request));
  const all = kvs as readonly { readonly key: string; readonly mod_revision: string }[];
  return new Map(all.map(({ key, mod_revision }) => [atob(key), Number(mod_revision)]));
}

export async function compact(endpoint: string, revision: number): Promise<void> {
  // Another member is asked soon.
  await post(endpoint, 'kv/compaction', { revision: String(revision) }, briefMs);
}

/** Puts a value into a key that is there, and leaves its lease. */
export async function putAgain(endpoint: string, key: string, value: string): Promise<void> {
  await post(endpoint, 'kv/put', { key: btoa(key), value: btoa(value), ignore_lease: true });
}

/** Renews a lease. Resolves to the time that it has now, in seconds; 0 if it is over. */
export async function renew(endpoint: string, lease: bigint): Promise<number> {
  const [line = ''] = (await post(endpoint, 'lease/keepalive', { ID: String(lease) })).split('\n');
  return Number(JSON.parse(line).result?.TTL ?? 0);
}

/** Grants a lease that nobody renews. */
export async function grant(endpoint: string, ttlSeconds: number): Promise<bigint> {
  return BigInt(JSON.parse(await post(endpoint, 'lease/grant', { TTL: ttlSeconds })).ID);
}

/** All leases, as one member knows them, and its term. */
export async function listLeases(
  endpoint: string,
): Promise<{ readonly term: number; readonly ids: readonly bigint[] }> {
  const { header, leases = [] } = JSON.parse(await post(endpoint, 'lease/leases', {}));
  const ids = (leases as readonly { readonly ID: string }[]).map(({ ID }) => BigInt(ID));
  return { term: Number(header.raft_term), ids };
}

/** The time that a lease has left, in seconds, and its keys in their order. */
export async function lookAtLease(
  endpoint: string,
  lease: bigint,
): Promise<{ readonly leftSeconds: number; readonly keys: readonly string[] }> {
  const request = { ID: String(lease), keys: true };
  const { TTL = 0, keys = [] } = JSON.parse(await post(endpoint, 'lease/timetolive', request));
  return { leftSeconds: Number(TTL), keys: (keys as readonly string[]).map(atob).sort() };
}

/** Waits for a lock. Resolves to its key, and to a revision at which it was there. */
export async function lock(
  endpoint: string,
  name: string,
  lease: bigint,
): Promise<{ readonly key: string; readonly revision: number }> {
  const request = { name: btoa(name), lease: String(lease) };
  const { header, key } = JSON.parse(await post(endpoint, 'lock/lock', request));
  return { key: atob(key), revision: Number(header.revision) };
}

export async function unlock(endpoint: string, key: string): Promise<void> {
  await post(endpoint, 'lock/unlock', { key: btoa(key) });
}

/** Adds or deletes a user who has no password. */
export async function changeUser(
  endpoint: string,
  what: 'add' | 'delete',
  name: string,
): Promise<void> {
  const options = what === 'add' ? { options: { no_password: true } } : {};
  await post(endpoint, `auth/user/${what}`, { name, ...options });
}

/** The state of one member, in etcd's format. */
export async function backUp(endpoint: string): Promise<Buffer> {
  const lines = (await post(endpoint, 'maintenance/snapshot', {})).split('\n');
  const parts = lines.flatMap((line): Buffer[] => {
    if (line === '') return [];
    const { result, error } = JSON.parse(line);
    if (result === undefined) throw new Error(JSON.stringify(error));
    return [Buffer.from(result.blob ?? '', 'base64')];
  });
  return Buffer.concat(parts);
}
