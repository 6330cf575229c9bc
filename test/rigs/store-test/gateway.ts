/** Requests that the client library lacks, sent through the JSON gateway, which both etcd and this store have. */

import { afterPrefix } from '../../../src/store/api/prefix.ts';

const defaultTimeoutMs = 8000;
/** A shorter timeout, for requests that the caller retries. */
const shortTimeoutMs = 2000;

async function post(
  endpoint: string,
  path: string,
  body: object,
  timeoutMs = defaultTimeoutMs,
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
 * Adds or removes a member. Idempotent.
 *
 * @throws Error if asked to remove a member while a new member is still a learner: too few voters might remain
 */
export async function changeMember(
  endpoint: string,
  action: 'add' | 'remove',
  peerURLs: readonly string[],
): Promise<void> {
  const list = JSON.parse(await post(endpoint, 'cluster/member/list', { linearizable: true }));
  const all = list.members as readonly {
    readonly ID: string;
    readonly peerURLs: readonly string[];
    readonly isLearner?: boolean;
  }[];
  const id = all.find((member) => member.peerURLs.includes(peerURLs[0] ?? ''))?.ID;
  if (action === 'add' && id === undefined)
    await post(endpoint, 'cluster/member/add', { peerURLs });
  if (action === 'add' || id === undefined) return;
  if (all.some(({ isLearner }) => isLearner)) throw new Error('a new member is still a learner');
  await post(endpoint, 'cluster/member/remove', { ID: id });
}

/** Returns a member's key-value hash (HashKV) at a revision, and its compacted revision. */
export async function hashAt(
  endpoint: string,
  revision: number,
): Promise<{ readonly hash: string; readonly compacted: string }> {
  const body = await post(endpoint, 'maintenance/hashkv', { revision: String(revision) });
  const { hash, compact_revision: compacted } = JSON.parse(body);
  return { hash: String(hash), compacted: String(compacted) };
}

/** The newest revision that a member has. */
export async function revisionOf(endpoint: string): Promise<number> {
  return Number(JSON.parse(await post(endpoint, 'maintenance/status', {})).header.revision);
}

async function metricsOf(endpoint: string): Promise<string> {
  const response = await fetch(`http://${endpoint}/metrics`, {
    signal: AbortSignal.timeout(defaultTimeoutMs),
  });
  return await response.text();
}

/** Returns the number of scrub passes that found no corruption since the member started. */
export async function scrubPassesOf(endpoint: string): Promise<number> {
  return Number(/^raftwright_scrub_passes_total (\d+)$/m.exec(await metricsOf(endpoint))?.[1] ?? 0);
}

/** Returns the number of leader changes that a member has seen, or null if it currently has no leader. */
export async function leaderChangesOf(endpoint: string): Promise<string | null> {
  const text = await metricsOf(endpoint);
  if (!/^etcd_server_has_leader 1$/m.test(text)) return null;
  return /^etcd_server_leader_changes_seen_total (\d+)$/m.exec(text)?.[1] ?? null;
}

/** Returns each member's name and client URLs, sorted. */
export async function listMembers(endpoint: string): Promise<readonly string[]> {
  const { members } = JSON.parse(await post(endpoint, 'cluster/member/list', {}));
  const all = members as readonly { readonly name: string; readonly clientURLs?: string[] }[];
  return all.map(({ name, clientURLs = [] }) => `${name} ${clientURLs.join(' ')}`).sort();
}

/** Whether the member reports itself as the leader. */
export async function isLeader(endpoint: string): Promise<boolean> {
  const { header, leader } = JSON.parse(await post(endpoint, 'maintenance/status', {}));
  return leader === header.member_id;
}

/** Whether a member is a voter, and is caught up enough to answer a linearizable request. */
export async function isHealthyVoter(endpoint: string): Promise<boolean> {
  const body = await post(endpoint, 'cluster/member/list', { linearizable: true }).catch(
    () => null,
  );
  if (body === null) return false;
  const { header, members } = JSON.parse(body);
  const all = members as readonly { readonly ID: string; readonly isLearner?: boolean }[];
  return all.some(({ ID, isLearner }) => ID === header.member_id && !isLearner);
}

/** Whether a member is a ready voter that lists no alarm. */
export async function isReadyVoter(endpoint: string): Promise<boolean> {
  const isReady = async (): Promise<boolean> => {
    const signal = AbortSignal.timeout(shortTimeoutMs);
    const response = await fetch(`http://${endpoint}/readyz`, { signal });
    await response.text();
    if (!response.ok) return false;
    const { alarms = [] } = JSON.parse(
      await post(endpoint, 'maintenance/alarm', {}, shortTimeoutMs),
    );
    return alarms.length === 0;
  };
  return (await isReady().catch(() => false)) && (await isHealthyVoter(endpoint));
}

/** Returns a member's cluster ID, or null if the member does not know it yet. */
export async function clusterIdOf(endpoint: string): Promise<string | null> {
  const { header } = JSON.parse(await post(endpoint, 'maintenance/status', {}, shortTimeoutMs));
  return Number(header.raft_term ?? 0) === 0 ? null : (header.cluster_id ?? null);
}

/** Puts a key without retrying. */
export async function putOnce(
  endpoint: string,
  key: string,
): Promise<{ readonly revision: number; readonly clusterId: string }> {
  const request = { key: btoa(key), value: btoa('x') };
  const { header } = JSON.parse(await post(endpoint, 'kv/put', request, shortTimeoutMs));
  return { revision: Number(header.revision), clusterId: header.cluster_id };
}

export async function putLarge(endpoint: string, key: string, value: string): Promise<void> {
  await post(endpoint, 'kv/put', { key: btoa(key), value: btoa(value) });
}

/** Whether a write was refused with NOSPACE. Such a write must never take effect. */
export const isNoSpace = (error: unknown): boolean =>
  String(error).includes('database space exceeded');

/** Deletes all keys with a prefix, and resolves to the revision of the deletion. */
export async function deletePrefix(endpoint: string, prefix: string): Promise<number> {
  const request = { key: btoa(prefix), range_end: btoa(afterPrefix(prefix) ?? '') };
  const { header } = JSON.parse(await post(endpoint, 'kv/deleterange', request, shortTimeoutMs));
  return Number(header.revision);
}

/** Returns all keys with their mod revisions, using a linearizable read. */
export async function keysAt(endpoint: string): Promise<ReadonlyMap<string, number>> {
  const request = { key: btoa('\0'), range_end: btoa('\0'), keys_only: true };
  const { kvs = [] } = JSON.parse(await post(endpoint, 'kv/range', request));
  const all = kvs as readonly { readonly key: string; readonly mod_revision: string }[];
  return new Map(all.map(({ key, mod_revision }) => [atob(key), Number(mod_revision)]));
}

export async function compact(endpoint: string, revision: number): Promise<void> {
  // Use the short timeout, because the caller then tries another member.
  await post(endpoint, 'kv/compaction', { revision: String(revision) }, shortTimeoutMs);
}

/** Updates an existing key, and keeps its lease. */
export async function putKeepingLease(endpoint: string, key: string, value: string): Promise<void> {
  await post(endpoint, 'kv/put', { key: btoa(key), value: btoa(value), ignore_lease: true });
}

/** Renews a lease. Resolves to its new TTL in seconds, or 0 if it has expired. */
export async function renew(endpoint: string, lease: bigint): Promise<number> {
  const [line = ''] = (await post(endpoint, 'lease/keepalive', { ID: String(lease) })).split('\n');
  return Number(JSON.parse(line).result?.TTL ?? 0);
}

/** Grants a lease without keeping it alive. */
export async function grant(endpoint: string, ttlSeconds: number): Promise<bigint> {
  return BigInt(JSON.parse(await post(endpoint, 'lease/grant', { TTL: ttlSeconds })).ID);
}

/** Returns one member's lease IDs and current term. */
export async function listLeases(
  endpoint: string,
): Promise<{ readonly term: number; readonly ids: readonly bigint[] }> {
  const { header, leases = [] } = JSON.parse(await post(endpoint, 'lease/leases', {}));
  const ids = (leases as readonly { readonly ID: string }[]).map(({ ID }) => BigInt(ID));
  return { term: Number(header.raft_term), ids };
}

/** Returns a lease's remaining TTL in seconds, and its sorted keys. */
export async function leaseTimeToLive(
  endpoint: string,
  lease: bigint,
): Promise<{ readonly leftSeconds: number; readonly keys: readonly string[] }> {
  const request = { ID: String(lease), keys: true };
  const { TTL = 0, keys = [] } = JSON.parse(await post(endpoint, 'lease/timetolive', request));
  return { leftSeconds: Number(TTL), keys: (keys as readonly string[]).map(atob).sort() };
}

/** Acquires a lock. Resolves to the lock's key, and a revision at which that key existed. */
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
  action: 'add' | 'delete',
  name: string,
): Promise<void> {
  const options = action === 'add' ? { options: { no_password: true } } : {};
  await post(endpoint, `auth/user/${action}`, { name, ...options });
}

/** Downloads a member's snapshot, in etcd's format. */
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
