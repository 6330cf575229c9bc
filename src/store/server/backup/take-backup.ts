/** Takes a backup of a running member, for a client or for the schedule. */

import { join } from 'node:path';
import { stepByStep } from '../../mvcc/steps.ts';
import { membersOf } from '../cluster/cluster-service.ts';
import { stateDirectory } from '../directory/state-directory.ts';
import type { Member } from '../member/member.ts';
import { BackupContents } from './contents.ts';
import { ExternalSort } from './external-sort.ts';
import type { AvailableSpace } from './free-space.ts';
import { maxCopiedBytes, sortBytesOf } from './limits.ts';
import { type SendBlob, sendFile } from './send-file.ts';
import { asyncTempFile } from './temp-file.ts';

export interface TakeBackupOptions {
  readonly dataDir: string;
  /** The memory that the member may use. */
  readonly budgetBytes: number;
  readonly availableSpace: AvailableSpace;
}

/** The point in time that a backup captures. */
export interface BackupPosition {
  readonly revision: number;
  readonly appliedIndex: number;
}

/**
 * Takes a backup of the member's current state, and passes it to `send` in chunks.
 *
 * @param pause called periodically. It may return a promise to throttle the backup, or throw to abort it
 * @throws TempFileError if a temporary file cannot be written, or any error from a disk read, `send` or `pause`
 */
export async function takeBackup(
  member: Member,
  { dataDir, budgetBytes, availableSpace }: TakeBackupOptions,
  send: SendBlob,
  pause: () => Promise<void> | null,
): Promise<BackupPosition> {
  const { keys, size, leases, access } = member.machine;
  const { revision } = keys;
  const { appliedIndex, currentTerm: term } = member.replica.status();
  const directory = join(dataDir, stateDirectory);
  const contents = new BackupContents({
    keys,
    leases,
    access: access.save(),
    members: membersOf(member),
    appliedIndex,
    term,
    createSort: () =>
      new ExternalSort(asyncTempFile(directory, availableSpace), sortBytesOf(budgetBytes)),
  });
  try {
    // Copying small values into the sort's temporary file is only an optimization. Skip it when disk space is low,
    // because the backup itself may be written to the same disk.
    const hasSpace = (await availableSpace(directory).catch(() => 0)) > 4 * size.bytes;
    await stepByStep(contents.sort(hasSpace ? maxCopiedBytes : 0), pause);
    await stepByStep(sendFile(contents, send), pause);
    return { revision, appliedIndex };
  } finally {
    await contents.close();
  }
}
