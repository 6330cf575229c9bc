/** Requests and comparisons for clusters whose members may run any release. */

import assert from 'node:assert/strict';
import { post } from './members.ts';

export type Body = { readonly [name: string]: unknown };

export const base64 = (value: string): string => Buffer.from(value).toString('base64');

export const revisionOf = ({ header }: Body): unknown => (header as Body)['revision'];

/** Sends a request to a member, retrying until it succeeds. */
export async function call(
  port: number | undefined,
  path: string,
  request: object,
  token?: string,
): Promise<Body> {
  for (;;) {
    const { status, body } = await post(port, path, request, token);
    const message = String(body['message']);
    // These errors count as success, because an earlier attempt at this request may have been applied.
    const isRepeated =
      /already/.test(message) || (path === 'kv/compaction' && /compacted/.test(message));
    if (status === 200 || isRepeated) return body;
    assert.match(message, /timed out|no leader|leader changed|deadline|future revision/, path);
  }
}

/** Makes the first of these running members the leader. */
export async function makeLeader(ports: readonly number[]): Promise<void> {
  for (;;) {
    const { body } = await post(ports[0], 'maintenance/status', {});
    const { member_id: targetID } = body['header'] as { member_id: string };
    if (body['leader'] === targetID) return;
    for (const port of ports) await post(port, 'maintenance/transfer-leadership', { targetID });
  }
}

/** The cluster's feature level, as a member reports it. */
export async function levelAt(port: number | undefined): Promise<number> {
  const response = await fetch(`http://127.0.0.1:${port}/version`);
  const { etcdcluster } = (await response.json()) as { etcdcluster: string };
  return Number(etcdcluster.split('.')[2]);
}

/**
 * Writes data that versions and feature levels store differently: many small keys, a large deletion, large values, and
 * a value that is never visible to reads. Odd rounds also compact. Each round leaves 100 small keys and the key
 * `large`.
 */
export async function writeRound(port: number | undefined, round: number): Promise<void> {
  for (let from = 0; from < 1500; from += 100) {
    const keys = Array.from({ length: 100 }, (_, at) => base64(`${round}/${1000 + from + at}`));
    await call(port, 'kv/txn', { success: keys.map((key) => ({ requestPut: { key } })) });
  }
  const range = { key: base64(`${round}/1100`), rangeEnd: base64(`${round}0`) };
  const deleted = await call(port, 'kv/deleterange', range);
  const value = base64(`${round}`.repeat(5000));
  await call(port, 'kv/put', { key: base64('large'), value });
  const requestPut = { key: base64('z'), value };
  const requestDeleteRange = { key: base64('z'), rangeEnd: base64('\0') };
  await call(port, 'kv/txn', { success: [{ requestPut }, { requestDeleteRange }] });
  if (round % 2 === 1) await call(port, 'kv/compaction', { revision: revisionOf(deleted) });
}

/** A member's keys and their hash, once it has applied all writes. @param revision 0 for the latest */
export async function keysAt(
  port: number | undefined,
  revision: unknown = 0,
  token?: string,
): Promise<Body> {
  const all = { key: base64('\0'), rangeEnd: base64('\0'), revision };
  const listing = await call(port, 'kv/range', all, token);
  const { hash } = await call(port, 'maintenance/hashkv', { revision }, token);
  // Version 0.2.0 encodes the hash as a JSON string.
  return { revision: revisionOf(listing), kvs: listing['kvs'], hash: String(hash) };
}

/** Asserts that these members have the same keys and the same hash. */
export async function assertSameKeys([first, ...others]: readonly number[]): Promise<void> {
  const expected = await keysAt(first);
  assert.ok(expected['kvs']);
  for (const port of others) assert.deepEqual(await keysAt(port), expected);
}

/** The IDs of the cluster and of each member, as the members report them. */
export function idsAt(ports: readonly number[], token?: string): Promise<unknown[]> {
  const idsOf = async (port: number): Promise<unknown> => {
    const { header } = await call(port, 'maintenance/status', {}, token);
    const { cluster_id, member_id } = header as Body;
    return [cluster_id, member_id];
  };
  return Promise.all(ports.map(idsOf));
}
