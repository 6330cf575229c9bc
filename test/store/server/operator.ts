/** Operator requests, retried until the member responds. */

import { setTimeout } from 'node:timers/promises';
import { post } from './members.ts';

export interface ListedMember {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
  readonly pending?: string;
}

type Port = number | undefined;

async function postUntilOk(port: Port, path: string, request: object) {
  for (;;) {
    const { status, body } = await post(port, path, request);
    if (status === 200) return body;
    await setTimeout(20);
  }
}

export async function put(port: Port, key: string): Promise<void> {
  await postUntilOk(port, 'kv/put', { key: btoa(key), value: '' });
}

export async function keysAt(port: Port): Promise<string[]> {
  const { kvs = [] } = await postUntilOk(port, 'kv/range', { key: 'AA==', range_end: 'AA==' });
  return (kvs as readonly { readonly key: string }[]).map(({ key }) => atob(key));
}

export async function listMembers(port: Port): Promise<readonly ListedMember[]> {
  const { members } = await postUntilOk(port, 'cluster/member/list', { linearizable: true });
  return members as readonly ListedMember[];
}

export async function headerAt(port: Port): Promise<{ cluster_id?: string; member_id: string }> {
  const { header } = await postUntilOk(port, 'maintenance/status', {});
  return header as { cluster_id?: string; member_id: string };
}

export async function untilVoters(port: Port, count: number): Promise<void> {
  while ((await listMembers(port)).filter(({ isLearner }) => !isLearner).length !== count) {
    await setTimeout(20);
  }
}
