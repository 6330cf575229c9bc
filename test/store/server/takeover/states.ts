/** Helpers that run a restore in this process, and read the resulting state. */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { type Entries, everything } from '../../../../src/store/mvcc/ordered-map.ts';
import type { KeyValue } from '../../../../src/store/mvcc/requests.ts';
import { findPair } from '../../../../src/store/mvcc/values.ts';
import { readDirectory } from '../../../../src/store/server/backup/read-directory.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { logStoreDisk } from '../../../../src/store/server/directory/log-directory.ts';
import { type RestoreReport, restore } from '../../../../src/store/server/restore/restore.ts';
import { repositoryFile } from '../../../support/process.ts';

const root = mkdtempSync(join(tmpdir(), 'raftwright-takeover-'));
after(() => rmSync(root, { recursive: true }));

export const newDirectory = (): string => mkdtempSync(join(root, 'd'));

export const runRestore = (source: string, ...flags: readonly string[]): Promise<RestoreReport> =>
  restore(
    { source, skipHashCheck: true, bumpRevision: undefined, onProgress() {} },
    parseMemberFlags(flags, {}),
  );

export interface State {
  readonly keys: Entries<KeyValue>;
  readonly [part: string]: unknown;
}

/** Reads the keys, leases, users and roles in a data directory. Password hashes are salted, so they become booleans. */
export async function stateOf(directory: string): Promise<State> {
  const state = await readDirectory(logStoreDisk(directory), newDirectory(), () => {});
  const { revision, compactRevision, live, values } = state.machine.keyspace.view();
  const keys: [string, KeyValue][] = [];
  for (const [key, version] of await live.read(everything, 1e9))
    keys.push([key, await findPair(values, version)]);
  await state.files.close();
  const leases = [...state.leases].map(({ id, ttl }) => `${id} ${ttl}`).sort();
  const users = state.access.users.map((user) => ({ ...user, password: user.password !== '' }));
  return { revision, compactRevision, keys, leases, access: { ...state.access, users } };
}

/** Reads the state in an etcd database file. */
export async function stateOfDatabase(source: string): Promise<State> {
  const directory = newDirectory();
  const flags = parseMemberFlags(['--data-dir', directory], {});
  await restore({ source, skipHashCheck: true, bumpRevision: 0, onProgress() {} }, flags);
  return stateOf(directory);
}

/** Reads a file recorded from a real etcd by takeover-etcd.integration.test.ts. `first.db` predates all requests. */
export const fixture = (name: 'first.db' | 'last.db' | 'wal', version = '3.6'): Buffer =>
  gunzipSync(readFileSync(repositoryFile(`test/store/server/takeover/etcd-${version}/${name}.gz`)));

export const firstSegment = 'member/wal/0000000000000000-0000000000000000.wal';

export function directoryWith(files: { readonly [path: string]: Uint8Array | string }): string {
  const directory = newDirectory();
  for (const [path, bytes] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), bytes);
  }
  return directory;
}

export const etcdDirectory = (version?: string): string =>
  directoryWith({
    'member/snap/db': fixture('first.db', version),
    [firstSegment]: fixture('wal', version),
  });

/** What clients of etcd or of the store see, in the form of the JSON gateway. */
export interface ServedState {
  /** The voters, in the format of `--initial-cluster`. */
  readonly voters: readonly string[];
  readonly revision: number;
  readonly kvs: readonly {
    readonly key: string;
    readonly value?: string;
    readonly mod_revision: string;
  }[];
  readonly leases: readonly string[];
  readonly isEnabled: boolean;
  readonly access: readonly unknown[];
}

/** An etcd member's data directory, its name, and the state that it served after its restart. */
interface RecordedEtcd {
  /** The contents of each file in base64, keyed by path. */
  readonly files: { readonly [path: string]: string };
  readonly name: string;
  readonly served: ServedState;
}

/** Reads a stopped etcd's files. Returns a function that saves them as a fixture, if `FIXTURE` names a directory. */
export function captureFixture(
  name: string,
  directory: string,
): (rest: Omit<RecordedEtcd, 'files'>) => void {
  const target = process.env['FIXTURE'];
  if (name === '' || target === undefined) return () => {};
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const files = paths
    .filter((path) => /(\/db|\.snap|\.wal)$/.test(path))
    .map((path) => {
      const bytes = readFileSync(join(directory, path));
      // Trim the trailing zeros, which make up most of each file, at a 4096-byte page boundary.
      const end = 4096 * Math.ceil((bytes.findLastIndex((byte) => byte > 0) + 16) / 4096);
      return [path, bytes.subarray(0, end).toString('base64')];
    });
  return (rest) => {
    const json = JSON.stringify({ files: Object.fromEntries(files), ...rest });
    writeFileSync(join(target, `${name}.json.gz`), gzipSync(json, { level: 9 }));
  };
}

const recordingsDirectory = repositoryFile('test/store/server/takeover/lived');

export const recordedNames = (): string[] =>
  readdirSync(recordingsDirectory).map((file) => file.replace('.json.gz', ''));

/** Unpacks a fixture recorded by etcd-histories.deep.test.ts. */
export function recordedEtcd(
  name: string,
): Omit<RecordedEtcd, 'files'> & { readonly data: string } {
  const json = gunzipSync(readFileSync(join(recordingsDirectory, `${name}.json.gz`)));
  const { files, ...rest } = JSON.parse(json.toString()) as RecordedEtcd;
  const decoded = Object.entries(files).map(([path, text]) => [path, Buffer.from(text, 'base64')]);
  return { ...rest, data: directoryWith(Object.fromEntries(decoded)) };
}
