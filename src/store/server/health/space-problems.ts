/** The problems that a lack of disk space causes, with their remedies. */

import { formatSize } from '../../../common/format-size.ts';
import { byAudience, ctl, phrase, rejoinSetting, type Text } from '../../../common/phrase.ts';
import { whenSafeToReplace } from '../../../common/replacement-advice.ts';
import type { Problem } from '../log/problems.ts';
import type { Shortfall } from '../space/intake.ts';
import type { Volume } from '../space/volume.ts';

export const compactCommand: Text = byAudience({
  operator: 'etcdctl compact REVISION',
  programmer: phrase`${ctl} compaction REVISION`,
});

const shrinkAdvice = phrase`compact the history ("${compactCommand}"), or delete keys and then compact the history`;

const addSpaceAdvice = ({ path, hasHiddenLimit }: Volume): string =>
  hasHiddenLimit
    ? `raise the disk quota for ${path}, or free inodes if "df -i" shows none`
    : `enlarge the file system of ${path}, or move files of other programs away from it`;

/** Says how much more free space would end the shortage. */
const shortfallText = (volume: Volume, bytes = 0): string =>
  `needs at least ${formatSize(bytes + Math.max(volume.decision.marginBytes, -volume.availableBytesFor('merges')))} more in ${volume.path}`;

export const fullestOf = (volumes: readonly Volume[]): Volume =>
  volumes.reduce((a, b) => (b.availableBytesFor('puts') < a.availableBytesFor('puts') ? b : a));

export const nearlyFullProblem = (volume: Volume): Problem => ({
  what: 'the file system is nearly full',
  cause: `${formatSize(Math.max(0, volume.freeBytes))} of ${formatSize(volume.totalBytes)} are left for ${volume.path}`,
  remedy: phrase`${addSpaceAdvice(volume)}, or ${shrinkAdvice}`,
});

/** @param peer the names of the voters that are short of space */
export function putsRejectedProblem(volume: Volume, peer: string): Problem {
  const what = 'alarm NOSPACE: a disk is full, and puts are refused';
  const others = phrase`or ${shrinkAdvice}. The alarm then clears automatically`;
  if (volume.availableBytesFor('puts') <= 0) {
    const cause = `the member ${shortfallText(volume)}. It reserves the remaining space for deletions and compactions`;
    return { what, cause, remedy: phrase`${addSpaceAdvice(volume)}, ${others}` };
  }
  return {
    what,
    peer,
    cause: `no space is left on ${peer}, and the other running voters do not form a quorum`,
    remedy: phrase`give ${peer} more space, ${others}`,
  };
}

export const diskFullProblem = (volume: Volume): Problem => ({
  what: 'the disk is full, and this member is waiting for space',
  cause: `the member's reserved disk space is used up, and it ${shortfallText(volume)}`,
  remedy: `stop any program that fills the disk, and ${addSpaceAdvice(volume)}. The member then resumes automatically`,
});

export const compactionBlockedProblem = (volume: Volume): Problem => ({
  what: 'this member lacks disk space to finish a compaction',
  cause: `the member writes new SSTables before it deletes old ones, and ${shortfallText(volume)}`,
  remedy: `${addSpaceAdvice(volume)}. The member then resumes automatically`,
});

export function cannotCatchUpProblem(volume: Volume, { kind, bytes }: Shortfall): Problem {
  if (kind === 'entries') {
    return {
      what: "this member lacks disk space for the leader's entries, and cannot catch up",
      cause: `it ${shortfallText(volume, bytes)}`,
      remedy: addSpaceAdvice(volume),
    };
  }
  return {
    what: "this member lacks disk space for the leader's tables, and cannot catch up",
    cause: `the member keeps its own SSTables until it has received all new ones, and ${shortfallText(volume, bytes)}`,
    remedy: phrase`${addSpaceAdvice(volume)}. If the leader's SSTables would fit once this member's are deleted, stop this member, empty that directory, and start it with ${rejoinSetting}. ${whenSafeToReplace}`,
  };
}
