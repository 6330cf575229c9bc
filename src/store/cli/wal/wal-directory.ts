/** Examines all files of a data directory: the log store, the SSTables, and the small files beside them. */

import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { examineState, stateFile } from '../../../cluster/identity/index.ts';
import type { Disk } from '../../../persistence/disk/disk.ts';
import type { Identity } from '../../../persistence/identity.ts';
import {
  corruptionOf,
  type FileCorruption,
} from '../../../persistence/integrity/file-corruption.ts';
import type { Corruption } from '../../../persistence/log/log-reading.ts';
import { examineStore } from '../../../persistence/repair/examine.ts';
import { nodeDisk } from '../../lsm/index.ts';
import { readManifest } from '../../lsm/manifest.ts';
import { findMetadataCorruption, readBootstrap } from '../../server/cluster/bootstrap.ts';
import { parseWithChecksum } from '../../server/directory/checksummed-json.ts';
import { membersFile, samplesFile } from '../../server/directory/files.ts';
import { findPointerCorruption, logPointer } from '../../server/directory/log-directory.ts';
import { stateDirectory } from '../../server/directory/state-directory.ts';
import { realFiles } from '../../server/directory/text-files.ts';
import { type ExaminationWithTables, examineTables } from './wal-tables.ts';

export interface DirectoryExamination extends ExaminationWithTables {
  /** Corruption to files that the next startup rewrites. */
  readonly harmless: readonly Corruption[];
  /** Whether the directory belongs to a member of the store. */
  readonly isStoreMember: boolean;
  /** The number of cluster members. Null if this kind of node does not support rejoining, or no file records it. */
  readonly memberCount: number | null;
}

export async function examineDirectory(disk: Disk): Promise<DirectoryExamination> {
  const { path } = disk;
  const examination = await examineTables(await examineStore(disk), disk);
  const hasState = existsSync(join(path, stateDirectory));
  const { identity } = examination;
  const isStoreMember =
    existsSync(join(path, membersFile)) || (hasState && !isLibraryNode(identity));
  const [findings, harmless]: [Corruption[], Corruption[]] = [[...examination.findings], []];
  /** Runs `read`. If it finds corruption, adds the corruption to `list` and returns undefined. */
  const tryRead = async <Read>(
    list: Corruption[],
    read: () => Read | Promise<Read>,
  ): Promise<Read | undefined> => {
    try {
      return await read();
    } catch (error) {
      const corruption = corruptionOf(error);
      if (corruption === null) throw error;
      list.push(findingOf(corruption, path));
      return undefined;
    }
  };

  const state = await examineState(disk);
  if ('problem' in state) findings.push(state);
  const record = 'problem' in state ? undefined : state.cluster;
  const stored = await tryRead(findings, () => readBootstrap({ dataDir: path }));
  if (isStoreMember && stored !== undefined && record !== undefined && identity !== null) {
    const corruption = findMetadataCorruption(path, { stored, identity, record });
    const finding = corruption && findingOf(corruption, path);
    if (finding !== null) (finding.file === stateFile ? harmless : findings).push(finding);
  }
  await tryRead(harmless, () => {
    const text = realFiles.read(join(path, samplesFile));
    return text === null || parseWithChecksum(join(path, samplesFile), text);
  });
  if (hasState) {
    const tables = nodeDisk(join(path, stateDirectory));
    await tryRead(harmless, async () => readManifest(tables, await tables.list()));
  }
  for (const finding of findPointerCorruption(path).map((corruption) =>
    findingOf(corruption, path),
  )) {
    // If the file that records the WAL directory is corrupt, the log only appears to be missing. Report just that file.
    if (finding.file === logPointer) findings.splice(0, findings.length, finding);
    else harmless.push(finding);
  }

  const boundMembers = record?.bindings.filter(({ directory }) => directory !== null) ?? [];
  const memberCount =
    Math.max(boundMembers.length, Object.keys(stored?.addresses ?? {}).length) || null;
  return { ...examination, findings, harmless, isStoreMember, memberCount };
}

function findingOf({ where, what }: FileCorruption, directory: string): Corruption {
  const [, file = where, byte] = /^(.*), byte (\d+)$/.exec(where) ?? [];
  const offset = byte === undefined ? null : Number(byte);
  return { problem: 'damaged', file: relative(directory, file), offset, what };
}

/**
 * Whether a data directory belongs to a library node (`startNode`) rather than a store member. Both may have a `state`
 * folder, so this checks the cluster name, which `startNode` builds from the names of the initial members.
 */
const isLibraryNode = (identity: Identity | null): boolean =>
  identity === null || identity.cluster.includes(' ') || identity.cluster === identity.node;
