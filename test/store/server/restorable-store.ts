/** A test cluster that can be restored repeatedly at the same addresses. */

import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../support/process.ts';
import { StoreClient } from './backups.ts';
import { Members, post, program } from './members.ts';

export const root = { name: 'root', password: 'secret of root' } as const;

export class RestorableStore {
  readonly members: Members;
  readonly #cluster: string;
  #backups = 0;

  private constructor(members: Members, cluster: string) {
    this.members = members;
    this.#cluster = cluster;
  }

  static async start(count = 1, flags: readonly string[] = []): Promise<RestorableStore> {
    const members = await Members.start(count, flags);
    const { body } = await post(members.ports[0], 'cluster/member/list', { linearizable: true });
    const list = body['members'] as readonly { name: string; peerURLs: readonly string[] }[];
    return new RestorableStore(
      members,
      list.map(({ name, peerURLs }) => `${name}=${peerURLs}`).join(),
    );
  }

  /** Calls the first member's JSON gateway, and asserts that the call succeeds. */
  async post(
    path: string,
    request: object,
    token?: string,
  ): Promise<{ readonly [name: string]: unknown }> {
    const { status, body } = await post(this.members.ports[0], path, request, token);
    assert.equal(status, 200, JSON.stringify(body));
    return body;
  }

  /** Puts a key, and returns the new revision. */
  async put(key: string, value: string, token?: string): Promise<number> {
    const { header } = await this.post('kv/put', { key: btoa(key), value: btoa(value) }, token);
    return Number((header as { readonly revision: string }).revision);
  }

  async enableAuth(): Promise<void> {
    await this.post('auth/user/add', root);
    await this.post('auth/user/grant', { user: 'root', role: 'root' });
    await this.post('auth/enable', {});
  }

  /** Logs in as root, and returns the auth token. */
  async logIn(): Promise<string> {
    return String((await this.post('auth/authenticate', root))['token']);
  }

  /** Returns the path of a new backup. */
  async backup(token = ''): Promise<string> {
    const path = join(this.members.directory, `${this.#backups++}.db`);
    const client = await StoreClient.of(this.members);
    writeFileSync(path, await client.backup(token).finally(() => client.close()));
    return path;
  }

  /** Stops all members, and restores their directories from a backup, or empties them if it is null. */
  async replace(source: string | null, flags: readonly string[] = []): Promise<void> {
    const { members } = this;
    const replace = async (at: number): Promise<void> => {
      await members.kill(at);
      rmSync(members.directoryOf(at), { recursive: true });
      if (source === null) return;
      const memberFlags = ['--name', `n${at}`, '--data-dir', members.directoryOf(at)];
      const args = [
        'restore',
        source,
        ...memberFlags,
        '--initial-cluster',
        this.#cluster,
        ...flags,
      ];
      const { status, stderr } = await run(program, args);
      assert.equal(status, 0, stderr);
    };
    await Promise.all(members.ports.map((_, at) => replace(at)));
  }

  /** Like `replace`, and resolves when the new members serve clients. */
  async restore(source: string | null, flags: readonly string[] = []): Promise<void> {
    await this.replace(source, flags);
    await Promise.all(this.members.ports.map((_, at) => this.members.restart(at)));
  }
}
