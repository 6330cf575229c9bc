/**
 * Writes the data directory of a member whose log begins with a given state.
 *
 * The files are written to a subdirectory, and moved when they are complete. The identity file, which makes the
 * directory a log store, comes last. Until then a marker file keeps members from starting there, because they would
 * begin with an empty keyspace.
 */

import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { finished } from '../../../common/finished.ts';
import { asLogIndex, asNodeId, asTerm, membershipOf } from '../../../raft/index.ts';
import { identityFile } from '../../../storage/identity.ts';
import { FileStore, nodeDisk } from '../../../storage/index.ts';
import { type Bootstrap, saveBootstrap } from '../cluster/bootstrap.ts';
import { storedFormat, withSessions } from '../machine/sessions.ts';
import type { StoreMachine } from '../machine/store-machine.ts';
import { RestoreFault } from './read-backup.ts';

export interface NewDirectory {
  readonly path: string;
  /** Its first members are those of the new cluster. */
  readonly bootstrap: Bootstrap;
  readonly machine: StoreMachine;
}

const barrier = 'restore-was-interrupted.snapshot';

/** @throws RestoreFault when there is something in the directory */
export function checkIsNew(path: string): void {
  let names: string[] = [];
  try {
    names = readdirSync(path).filter((name) => name !== 'lost+found');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  if (names.length === 0) return;
  throw new RestoreFault(
    `${path} is not empty, and nothing is ever overwritten: name another directory by --data-dir, ` +
      'or move this one away',
  );
}

export async function writeNewDirectory(directory: NewDirectory): Promise<void> {
  const { path } = directory;
  checkIsNew(path);
  const parts = join(path, 'restoring');
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, barrier), '');
  const moved: string[] = [];
  try {
    await writeLogStore({ ...directory, path: parts });
    const disk = nodeDisk(path);
    const names = readdirSync(parts).filter((name) => name !== identityFile);
    for (const name of [...names, identityFile]) {
      // The directory may become a log store only when all other files are durable.
      if (name === identityFile) await disk.syncNames();
      renameSync(join(parts, name), join(path, name));
      moved.push(name);
    }
    await disk.syncNames();
  } catch (error) {
    for (const name of moved) rmSync(join(path, name), { force: true });
    throw error;
  } finally {
    rmSync(parts, { recursive: true, force: true });
    rmSync(join(path, barrier), { force: true });
  }
}

/** The state is a snapshot that ends with the first entry of the log, the same on every member. */
async function writeLogStore({ path, bootstrap, machine }: NewDirectory): Promise<void> {
  const { node, cluster, first } = bootstrap;
  const disk = nodeDisk(path);
  const logStore = new FileStore({ disk, node, cluster, format: storedFormat.command });
  await logStore.loadLog();
  const [index, term] = [asLogIndex(1), asTerm(1)];
  try {
    await finished((done) =>
      logStore.write(
        {
          hardState: { currentTerm: term, votedFor: null },
          snapshotChunk: null,
          truncateFrom: null,
          entries: [{ kind: 'noop', index, term, bytes: 0 }],
        },
        done,
      ),
    );
    const membership = { index: asLogIndex(0), membership: membershipOf(first.map(asNodeId)) };
    const meta = { index, term, membership };
    const parts = withSessions(machine).snapshotParts();
    await finished((done) => logStore.saveSnapshotParts(meta, parts, done));
  } finally {
    await logStore.close();
  }
  saveBootstrap(path, bootstrap);
}
