/**
 * A real etcd cluster that tests can modify. At any point, a migration to the store can be compared with a restart of
 * etcd.
 */

import assert from 'node:assert/strict';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Child, type ProcessResult, run } from '../../../support/process.ts';
import { StoreClient } from '../backups.ts';
import { post, program } from '../members.ts';
import { b64, killAndWait, type MemberConfig, newMemberConfig, startServer } from './etcd.ts';
import { captureFixture, newDirectory, type ServedState } from './states.ts';

type Body = { readonly [name: string]: unknown };

interface ListedMember {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
}

interface Member {
  config: MemberConfig;
  /** The `--initial-cluster` of the member's first start. etcd ignores the flag later. */
  readonly cluster: string;
  isLearner?: boolean;
  child?: Child;
}

export class EtcdCluster {
  /** The etcd executable used for subsequent starts. */
  etcd: string;
  /** More flags for etcd. */
  flags: readonly string[];
  /** Whether requests come from root, whose password is `first`. */
  isRoot = false;
  #directory = newDirectory();
  readonly #members = new Map<string, Member>();
  #writes = 0;

  constructor(etcd: string, ...flags: readonly string[]) {
    this.etcd = etcd;
    this.flags = flags;
  }

  get port(): number {
    return [...this.#members.values()][0]?.config.port ?? 0;
  }

  directoryOf(name: string): string {
    return join(this.#directory, name);
  }

  flagsOf(name: string): string[] {
    const { config, cluster } = this.#member(name);
    return [...config.flags, '--initial-cluster', cluster];
  }

  #member(name: string): Member {
    return this.#members.get(name) ?? assert.fail(`no member ${name}`);
  }

  /** Retries a request until it succeeds, because elections and membership changes take time. */
  async call(path: string, body: object = {}): Promise<Body> {
    for (let attempt = 0; ; attempt++) {
      const login = { name: 'root', password: 'first' };
      const { token } = this.isRoot ? (await post(this.port, 'auth/authenticate', login)).body : {};
      const response = await post(this.port, path, body, token as string | undefined);
      if (response.status === 200) return response.body;
      assert.ok(attempt < 300, `${path}: ${JSON.stringify(response.body)}`);
      await sleep(200);
    }
  }

  async write(count = 3): Promise<void> {
    for (let at = 0; at < count; at++) {
      const number = this.#writes++;
      await this.call('kv/put', { key: b64(`key ${number % 7}`), value: b64(`${number}`) });
    }
  }

  /** Bootstraps a new cluster at new addresses. @param restore the program and arguments that make each directory */
  async bootstrap(names: readonly string[], restore: readonly string[] = []): Promise<void> {
    await this.kill();
    this.#members.clear();
    this.#directory = newDirectory();
    const configs = await Promise.all(
      names.map((name) => newMemberConfig(name, this.directoryOf(name))),
    );
    const cluster = configs.map(({ peer }, at) => `${names[at]}=${peer}`).join();
    for (const [at, config] of configs.entries()) {
      const [name = '', tool, ...args] = [names[at], ...restore];
      this.#members.set(name, { config, cluster });
      if (tool === undefined) continue;
      const { status, stderr } = await run(tool, [
        ...[...args, '--name', name, '--data-dir', this.directoryOf(name)],
        ...['--initial-cluster', cluster, '--initial-advertise-peer-urls', config.peer],
      ]);
      assert.equal(status, 0, stderr);
    }
    await this.start();
  }

  async backup(): Promise<string> {
    const [file, client] = [
      join(newDirectory(), 'db'),
      await StoreClient.of({ ports: [this.port] }),
    ];
    writeFileSync(file, await client.backup());
    client.close();
    return file;
  }

  /** Starts the members that are not running. */
  async start(...more: readonly string[]): Promise<void> {
    const extraFlags = ['--strict-reconfig-check=false', '--bcrypt-cost=4', ...this.flags, ...more];
    const starts = [...this.#members].map(async ([name, member]) => {
      member.child ??= await startServer(this.etcd, [...this.flagsOf(name), ...extraFlags]);
    });
    await Promise.all(starts);
  }

  async kill(names: readonly string[] = [...this.#members.keys()]): Promise<void> {
    const ends = names.map(async (name) => {
      const member = this.#member(name);
      if (member.child !== undefined) await killAndWait(member.child);
      delete member.child;
    });
    await Promise.all(ends);
  }

  async #listMembers(): Promise<ListedMember[]> {
    return (await this.call('cluster/member/list'))['members'] as ListedMember[];
  }

  async idOf(name: string): Promise<string> {
    const { peer } = this.#member(name).config;
    return (await this.#listMembers()).find(({ peerURLs }) => peerURLs.includes(peer))?.ID ?? '';
  }

  async addLearner(name: string): Promise<void> {
    const config = await newMemberConfig(name, this.directoryOf(name));
    const request = { peerURLs: [config.peer], isLearner: true };
    const members = (await this.call('cluster/member/add', request))['members'] as ListedMember[];
    // Use etcd's own list, as etcdctl does. After a kill and --force-new-cluster, 3.5.0 may still list a former member.
    const cluster = members.map((it) => `${it.name ?? name}=${it.peerURLs}`).join();
    this.#members.set(name, { config, cluster, isLearner: true });
    // Let all voters apply the addition first, because the new member may fetch the member list from any of them.
    await this.#settle();
    await this.start('--initial-cluster-state=existing');
  }

  /** Adds a member as a learner and then promotes it, as kubeadm does. */
  async addAndPromote(name: string): Promise<void> {
    await this.addLearner(name);
    await this.call('cluster/member/promote', { ID: await this.idOf(name) });
    this.#member(name).isLearner = false;
    await this.write();
  }

  async remove(name: string): Promise<void> {
    await this.call('cluster/member/remove', { ID: await this.idOf(name) });
    await this.discard(name);
    await this.write();
  }

  async discard(name: string): Promise<void> {
    await this.kill([name]);
    this.#members.delete(name);
  }

  async move(name: string): Promise<void> {
    const config = await newMemberConfig(name, this.directoryOf(name));
    await this.call('cluster/member/update', {
      ID: await this.idOf(name),
      peerURLs: [config.peer],
    });
    await this.#settle();
    await this.kill([name]);
    this.#member(name).config = config;
    await this.start();
    await this.write();
  }

  /**
   * Performs a rolling upgrade.
   * @param minor the minor version that the cluster must then report, such as 6 for 3.6
   */
  async upgrade(etcd: string, minor?: number): Promise<void> {
    this.etcd = etcd;
    for (const name of this.#members.keys()) {
      await this.kill([name]);
      await this.start();
    }
    const url = `http://127.0.0.1:${this.port}/version`;
    for (let attempt = 0; minor !== undefined; attempt++) {
      if ((await (await fetch(url)).text()).includes(`"etcdcluster":"3.${minor}`)) break;
      assert.ok(attempt < 300, 'the cluster version was not raised');
      await sleep(200);
    }
    await this.write();
  }

  dryRun(name: string): Promise<ProcessResult> {
    return run(program, ['restore', this.directoryOf(name), '--dry-run', ...this.flagsOf(name)]);
  }

  /** Waits until all running voters have applied what is committed. */
  async #settle(): Promise<void> {
    for (const { config, child, isLearner } of this.#members.values()) {
      if (child !== undefined && !isLearner) await post(config.port, 'kv/range', { key: b64('-') });
    }
  }

  /** Reads the state that clients see, with the keys at `revision` (0 for the latest). */
  async #readServedState(revision = 0): Promise<ServedState> {
    const all = { key: b64('\0'), range_end: b64('\0') };
    const { kvs = [], header } = await this.call('kv/range', { ...all, revision });
    const namesIn = async (path: string, field: string) =>
      ((await this.call(path))[field] ?? []) as string[];
    const access: unknown[] = [];
    for (const name of await namesIn('auth/user/list', 'users'))
      access.push([name, (await this.call('auth/user/get', { name }))['roles']]);
    for (const role of await namesIn('auth/role/list', 'roles'))
      access.push([role, role === 'root' || (await this.call('auth/role/get', { role }))['perm']]);
    const leases = ((await this.call('lease/leases'))['leases'] ?? []) as { ID: string }[];
    return {
      voters: (await this.#listMembers())
        .filter(({ name = '', isLearner }) => !isLearner && this.#isVoter(name))
        .map(({ name, peerURLs }) => `${name}=${peerURLs}`)
        .sort(),
      revision: Number((header as Body)['revision']),
      kvs: kvs as ServedState['kvs'],
      leases: leases.map(({ ID }) => ID).sort(),
      isEnabled: (await post(this.port, 'kv/range', all)).status !== 200,
      access,
    };
  }

  /** Whether a member really votes. etcd's own member list also has members that are not in the Raft configuration. */
  #isVoter(name: string): boolean {
    return this.#members.has(name) && !this.#member(name).isLearner;
  }

  /**
   * Migrates each voter, as docs/store/backup.md says. Returns what `restore` has printed.
   *
   * @param isBusy whether the logs may end at different entries, in which case each voter gets the most complete one
   */
  async #migrate(voters: readonly string[], isBusy: boolean): Promise<string> {
    const restore = async (name: string, source = this.directoryOf(name)) => {
      const { status, stdout, stderr } = await run(program, [
        'restore',
        source,
        ...this.flagsOf(name),
      ]);
      assert.equal(status, 0, stderr);
      const [, term, index] = /term (\d+) at entry (\d+)/.exec(stdout) ?? [];
      return {
        name,
        stdout,
        term: Number(term),
        index: Number(index),
        cluster: /".*"/.exec(stdout)?.[0],
      };
    };
    const results = await Promise.all(voters.map((name) => restore(name)));
    const [best = assert.fail()] = results.sort((a, b) => b.term - a.term || b.index - a.index);
    const copy = newDirectory();
    for (const { name } of results.filter(({ cluster }) => isBusy && cluster !== best.cluster)) {
      cpSync(join(this.directoryOf(best.name), 'member'), join(copy, 'member'), {
        recursive: true,
      });
      await this.#removeStore(name);
      assert.equal((await restore(name, copy)).cluster, best.cluster);
    }
    rmSync(copy, { recursive: true });
    return results.map(({ stdout }) => stdout).join('');
  }

  /** Removes the store's files from etcd's directory, as listed in the error of a repeated `restore`. */
  async #removeStore(name: string): Promise<void> {
    const { stderr } = await run(program, [
      'restore',
      this.directoryOf(name),
      ...this.flagsOf(name),
    ]);
    for (const path of stderr.trim().split(' away: ')[1]?.split(' ') ?? [])
      rmSync(path, { recursive: true });
  }

  /**
   * Kills etcd, and checks that the store serves what etcd serves after its restart. Then restarts etcd.
   *
   * @param fixture the name under which `FIXTURE=DIRECTORY` saves the last voter's data directory
   * @param isBusy whether writes are in flight, so that logs may differ and etcd may drop unacknowledged writes
   */
  async compare({
    fixture = '',
    isBusy = false,
  }: {
    fixture?: string;
    isBusy?: boolean;
  } = {}): Promise<{ served: ServedState; restoreOutput: string }> {
    if (!isBusy) await this.#settle();
    await this.kill();
    const voters = [...this.#members.keys()].filter((name) => this.#isVoter(name));
    const name = voters.at(-1) ?? '';
    const saveFixture = captureFixture(fixture, this.directoryOf(name));
    const restoreOutput = await this.#migrate(voters, isBusy);
    await this.start();
    const served = await this.#readServedState();
    assert.equal(served.voters.length, voters.length);
    saveFixture({ name, served });
    await this.kill();

    const members = await Promise.all(
      voters.map((it) => startServer(program, ['serve', ...this.flagsOf(it)])),
    );
    const ours = await this.#readServedState(served.revision);
    assert.equal((await this.#listMembers()).length, voters.length);
    assert.ok(ours.revision >= served.revision);
    assert.deepEqual(
      isBusy && voters.length > 1 ? { ...ours, revision: served.revision } : ours,
      served,
    );
    await this.write(1);
    await Promise.all(members.map(killAndWait));
    for (const voter of voters) await this.#removeStore(voter);
    await this.start();
    return { served, restoreOutput };
  }
}
