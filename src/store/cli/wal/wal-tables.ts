/** Verifies the SSTables that belong to a store member's newest snapshot. */

import { join } from 'node:path';
import { partsOf } from '../../../cluster/replica/files-format.ts';
import type { Disk } from '../../../persistence/disk/disk.ts';
import { identityFile } from '../../../persistence/identity.ts';
import type { Corruption } from '../../../persistence/log/log-reading.ts';
import type { Examination } from '../../../persistence/repair/examine.ts';
import { SnapshotReader } from '../../../persistence/snapshots/snapshot-file.ts';
import { nodeDisk } from '../../lsm/index.ts';
import { type CheckedTable, checkSnapshot } from '../../lsm/verify.ts';
import { membersFile } from '../../server/directory/files.ts';
import { stateDirectory } from '../../server/directory/state-directory.ts';

export interface ExaminationWithTables extends Examination {
  readonly tables: readonly CheckedTable[];
}

/** Verifies the SSTables of the latest snapshot and adds the results to `examination`, if the log is readable. */
export async function examineTables(
  examination: Examination,
  disk: Disk,
): Promise<ExaminationWithTables> {
  const reference = examination.replay?.snapshot ?? null;
  const withoutTables = { ...examination, tables: [] };
  const isReadable = examination.findings.every(({ file }) => file === identityFile);
  if (reference === null || !isReadable) return withoutTables;
  const reader = await SnapshotReader.open(disk, reference);
  const { manifest } = await partsOf({
    bytes: reference.bytes,
    read: (offset, maxBytes) => reader.read(offset, maxBytes),
  });
  // Check SSTables only in a store member's directory. Other state machines keep their files elsewhere.
  const isPresent = (await disk.list()).some(
    (name) => name === stateDirectory || name === membersFile,
  );
  if (manifest === null || !isPresent) return withoutTables;
  const tables = await checkSnapshot(nodeDisk(join(disk.path, stateDirectory)), manifest);
  return {
    ...examination,
    tables,
    findings: [...examination.findings, ...tables.flatMap(corruptionOf)],
  };
}

function corruptionOf({ file, fault }: CheckedTable): Corruption[] {
  if (fault === null) return [];
  const problem = fault.problem === 'missing' ? 'missing' : 'damaged';
  const [, byte = null] = /, byte (\d+)$/.exec(fault.where) ?? [];
  const offset = byte === null ? null : Number(byte);
  return [{ problem, file: `${stateDirectory}/${file}`, offset, what: fault.what }];
}

/** A one-line summary of all SSTables. */
export function tablesLine({ tables }: ExaminationWithTables): string[] {
  if (tables.length === 0) return [];
  const [entries, bytes] = [sum(tables, 'entries'), sum(tables, 'bytes')];
  const what = `${tables.length} in ${stateDirectory}/, ${entries} entries, ${bytes} bytes`;
  return [`tables    ${what}`];
}

const sum = (tables: readonly CheckedTable[], what: 'entries' | 'bytes'): number =>
  tables.reduce((all, table) => all + table[what], 0);
