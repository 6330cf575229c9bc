/** Takes a backup of a running member, for a client or for the schedule. */

import { join } from 'node:path';
import { stepByStep } from '../../mvcc/steps.ts';
import { membersOf } from '../cluster/cluster-service.ts';
import { stateDirectory } from '../directory/state-directory.ts';
import type { Member } from '../member/member.ts';
import { BackupContents } from './contents.ts';
import { ExternalSort } from './external-sort.ts';
import type { AvailableSpace } from './free-space.ts';
import { copiedBytes, sortBytesOf } from './limits.ts';
import { memberScratch } from './scratch.ts';
import { type SendBlob, sendFile } from './send-file.ts';

export interface TakeBackupOptions {
  readonly dataDir: string;
  /** The memory that the member may use. */
  readonly budgetBytes: number;
  readonly spare: AvailableSpace;
}

/** The point in time that a backup captures. */
export interface BackupPosition {
  readonly revision: number;
  readonly appliedIndex: number;
}

/**
 * Sends the state at the time of this call.
 *
 * @param pause is called between steps, and may wait or throw
 * @throws ScratchFault, or the error of a read, of `send` or of `pause`
 */
export async function takeBackup(
  member: Member,
  { dataDir, budgetBytes, spare }: TakeBackupOptions,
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
    createSort: () => new ExternalSort(memberScratch(directory, spare), sortBytesOf(budgetBytes)),
  });
  try {
    // Copying pairs into the sort is only an optimization. Skip it when space is short: the backup may need the same
    // disk.
    const hasSpace = (await spare(directory).catch(() => 0)) > 4 * size.bytes;
    await stepByStep(contents.sort(hasSpace ? copiedBytes : 0), pause);
    await stepByStep(sendFile(contents, send), pause);
    return { revision, appliedIndex };
  } finally {
    await contents.close();
  }
}
