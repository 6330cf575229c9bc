/** Runs a process with failing system calls, and checks the files that it leaves. */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ExpectedWrites } from '../../../src/persistence/conformance/expected-writes.ts';
import { command } from '../../../src/persistence/conformance/samples.ts';
import { nodeDisk } from '../../../src/persistence/disk/node-disk.ts';
import { FileStore } from '../../../src/persistence/file-store.ts';
import type { StoredState } from '../../../src/persistence/log-store.ts';
import { StoreRefusal } from '../../../src/persistence/refusal.ts';
import { type ProcessResult, repositoryFile, run } from '../../support/process.ts';
import { textFormat } from '../text-commands.ts';
import { decodeEvent, type RunSummary, recordEvents } from './events.ts';

/** The shared library that injects system call failures, or the reason why it could not be built. */
export type Library =
  | { readonly kind: 'built'; readonly path: string }
  | { readonly kind: 'none'; readonly reason: string };

export function buildLibrary(folder: string): Library {
  const path = join(folder, 'system-calls.so');
  const source = repositoryFile('test/persistence/torture/system-calls.c');
  if (process.platform !== 'linux') return { kind: 'none', reason: 'LD_PRELOAD requires Linux' };
  const built = spawnSync('gcc', ['-shared', '-fPIC', '-O1', '-o', path, source, '-ldl']);
  if (built.status === 0) return { kind: 'built', path };
  return { kind: 'none', reason: built.error ? 'gcc not found' : `gcc: ${built.stderr}` };
}

export function createScratchDirectory(): string {
  return mkdtempSync(join(tmpdir(), 'raftwright-torture-'));
}

export interface FaultRun {
  readonly exit: ProcessResult;
  readonly summary: RunSummary;
  /** The system calls on the directory, in order. */
  readonly calls: readonly string[];
  /** The result of reopening the store afterwards. */
  readonly recovery:
    | { readonly kind: 'opened'; readonly fault: string | null; readonly isPrefix: boolean }
    | { readonly kind: 'refused'; readonly refusal: StoreRefusal };
}

/** Runs the writer with an injected fault, then reopens its directory without faults and checks it. */
export async function runWithFault(library: string, fault: string, seed = 1): Promise<FaultRun> {
  const folder = createScratchDirectory();
  const directory = join(folder, 'data');
  const log = join(folder, 'calls');
  try {
    const program = repositoryFile('test/persistence/torture/writing-node.ts');
    const exit = await run(process.execPath, [program, directory, `${seed}`, '6'], {
      LD_PRELOAD: library,
      FAULT_DIRECTORY: directory,
      FAULT: fault,
      FAULT_LOG: log,
    });
    const lines = exit.stdout.split('\n').slice(0, -1);
    const expectedWrites = new ExpectedWrites();
    const summary = recordEvents(expectedWrites, lines);
    const calls = existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : [];
    return { exit, summary, calls, recovery: await aftermath(directory, expectedWrites, lines) };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function aftermath(
  directory: string,
  expectedWrites: ExpectedWrites,
  lines: readonly string[],
): Promise<FaultRun['recovery']> {
  try {
    const state = await withStore(directory, async (store, loaded) => {
      const fault = expectedWrites.checkLoaded(loaded);
      if (fault !== null) return { fault, isPrefix: isPrefixState(lines, loaded) };
      // The store must accept a write, and still have it after a restart.
      const entry = command(expectedWrites.acknowledged.lastIndex + 1, 2 ** 40);
      const nothing = { hardState: null, snapshotChunk: null, truncateFrom: null };
      const write = { ...nothing, entries: [entry] };
      const pending = expectedWrites.submit(write);
      const failure = await new Promise<Error | null>((done) => store.write(write, done));
      if (failure !== null) return { fault: failure.message, isPrefix: true };
      expectedWrites.acknowledge(pending);
      return null;
    });
    if (state !== null) return { kind: 'opened', ...state };
    const fault = await withStore(directory, async (_, loaded) =>
      expectedWrites.checkLoaded(loaded),
    );
    return { kind: 'opened', fault, isPrefix: fault === null };
  } catch (error) {
    if (error instanceof StoreRefusal) return { kind: 'refused', refusal: error };
    throw error;
  }
}

async function withStore<Result>(
  directory: string,
  use: (store: FileStore<string>, loaded: StoredState<string>) => Promise<Result>,
): Promise<Result> {
  const store = new FileStore<string>({
    disk: nodeDisk(directory),
    node: 'n1',
    format: textFormat,
    segmentBytes: 2048,
  });
  const loaded = await store.load();
  try {
    return await use(store, loaded);
  } finally {
    await store.close();
  }
}

/** Whether the state results from some prefix of the writes, acknowledged or not. */
function isPrefixState(lines: readonly string[], loaded: StoredState<string>): boolean {
  const expectedWrites = new ExpectedWrites();
  for (const event of lines.map(decodeEvent)) {
    if (event.kind === 'write') expectedWrites.submit(event.write);
    if (event.kind === 'save') expectedWrites.submitSnapshot(event.meta, event.data);
  }
  return expectedWrites.checkLoaded(loaded) === null;
}
