/**
 * Warnings about corrupt or unreadable files, also used when the member cannot start. The advice lists non-destructive
 * steps first.
 */

import { join } from 'node:path';
import { stateFile } from '../../../cluster/identity/index.ts';
import { corruptFolder, maxRepairsPerDay } from '../../../cluster/startup/corrupt-files.ts';
import type { CorruptionStatus, Repairability } from '../../../cluster/startup/repairability.ts';
import { phrase, raftwright, rejoinSetting, type Text } from '../../../common/phrase.ts';
import { whenSafeToReplace } from '../../../common/replacement-advice.ts';
import { shellQuote } from '../../../common/shell-quote.ts';
import type { ReadError } from '../../../persistence/disk/read-error.ts';
import { corruptionText } from '../../../persistence/integrity/file-corruption.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Problem } from '../log/problems.ts';

/** A repair request that is not approved within this time is reported as a problem, in milliseconds. */
const approvalTimeoutMs = 10_000;

export function remedyOf(repairability: Repairability, flags: MemberFlags): Text {
  const { dataDir } = flags;
  const verify = phrase`"${raftwright} wal verify ${shellQuote(dataDir)}" reports which data is readable`;
  switch (repairability) {
    case 'heals':
      return 'check its disk ("dmesg"). The member repairs itself as soon as an intact majority approves';
    case 'noOption':
      return phrase`start it with ${rejoinSetting}, so that it gets a new copy of the data from the other members. Check its disk ("dmesg"). ${verify}`;
    case 'tooOften':
      return (
        `replace its disk, because it has repaired itself ${maxRepairsPerDay} times within 24 hours. ` +
        `${whenSafeToReplace}. ` +
        `To allow another repair sooner, delete ${shellQuote(join(dataDir, corruptFolder))}`
      );
    case 'alone':
      return phrase`keep its directory, because no other member has a copy. While it runs, take a backup. Check its disk ("dmesg"). ${verify}, and what a repair would lose. Only then restore a backup`;
    case 'noMajority':
      return phrase`${rejoinSetting} needs three voters. If another member is rejoining, wait for it. If this member is running, add a third voter. If it cannot run, the other voter has all acknowledged writes: see "When a majority is lost" in docs/store/backup.md`;
    case 'dispensable':
      return `delete ${shellQuote(join(dataDir, stateFile))}, and start it again. Do so only if the other members have their data, or there are none. No writes are lost then`;
    case 'unsupported':
    case 'unknown':
      return phrase`move ${shellQuote(dataDir)} away, and start it with ${rejoinSetting}: too little data is left to identify its cluster. ${whenSafeToReplace}. ${verify}`;
  }
}

export const corruptProblem = (
  { corruption, repairability }: CorruptionStatus,
  flags: MemberFlags,
): Problem => ({
  what: 'this member is damaged, and is not ready',
  cause: corruptionText(corruption),
  remedy: remedyOf(repairability, flags),
});

export function awaitingApprovalProblem({
  repairability,
  repairRequest,
}: CorruptionStatus): Problem | null {
  if (
    repairability !== 'heals' ||
    repairRequest === null ||
    repairRequest.waitedMs < approvalTimeoutMs
  )
    return null;
  return {
    what: 'this member is waiting for an intact majority to approve its repair',
    cause: repairRequest.reason,
    remedy:
      'start the members that do not respond. If no majority is intact, keep all files, and see docs/store/corruption.md#when-no-majority-is-intact',
  };
}

export const unreadableProblem = ({ message }: ReadError): Problem => ({
  what: 'cannot read a file from the disk',
  cause: message,
  remedy:
    'check the disk ("dmesg"), and keep all files. The member resumes when the file can be read. If that does not happen, see docs/store/corruption.md#disk-io-errors',
});
