/** The directory and the store of a node with `--data-dir`. */

import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileName } from '../common/file-name.ts';
import type { SessionCommand } from '../machine/session-command.ts';
import type { MaelstromNode } from '../maelstrom/node.ts';
import type { Launcher } from '../maelstrom/quirks/launcher.ts';
import { resultsByProc } from '../maelstrom/quirks/results-directory.ts';
import { type StoredWorkload, workloadStore } from '../maelstrom/workload-store.ts';
import type { WalObserver } from '../observe/instruments/wal.ts';
import type { FileStore } from '../persistence/file-store.ts';
import { nodeDisk } from '../persistence/node-disk.ts';

/** What a node knows about the test run that it belongs to. */
export interface Surroundings {
  readonly env: { readonly [name: string]: string | undefined };
  readonly launcher: Launcher | null;
}

/**
 * The test run that a node belongs to; empty for none. Our own runs set RAFTWRIGHT_RUN. Maelstrom
 * does not, so it is identified by its process, a Java virtual machine, and by the test that it is
 * running.
 */
export function runOf({ env, launcher }: Surroundings): string {
  return (
    env['RAFTWRIGHT_RUN'] ?? (launcher?.kind === 'maelstrom' ? maelstromRun(launcher.pid) : '')
  );
}

/**
 * The directory for a node's data: `base`, then the run if there is one, then the node's name. Many
 * runs may share one `base`.
 */
export function dataDirectory(base: string, node: string, surroundings: Surroundings): string {
  const run = runOf(surroundings);
  return run === '' ? join(base, fileName(node)) : join(base, fileName(run), fileName(node));
}

/** Maelstrom's process id, start time and current test. Empty without Linux's /proc. */
function maelstromRun(pid: number): string {
  try {
    const status = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const started = status.slice(status.lastIndexOf(')') + 2).split(' ')[19];
    const test = resultsByProc(pid);
    return `maelstrom-${pid}-${started}${test === null ? '' : `-${basename(test)}`}`;
  } catch {
    return '';
  }
}

/** The store in a node's directory. It syncs every write. */
export function fileStoreIn<Command>(
  path: string,
  node: MaelstromNode,
  workload: StoredWorkload<Command>,
  observer: WalObserver,
): FileStore<SessionCommand<Command>> {
  node.log(`data in ${path}`);
  const store = workloadStore(node, workload, {
    disk: nodeDisk(path, observer),
    onRepair: (repair) => observer.onRepair?.(repair),
  });
  observer.onOpen?.(() => store.logUsage);
  return store;
}
