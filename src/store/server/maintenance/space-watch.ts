/** Reports alarms, and a quota that is nearly used up. */

import { phrase, rejoinSetting, setting, type Text } from '../../../common/phrase.ts';
import { sizeText } from '../../../common/size-text.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Quota } from '../kv/quota.ts';
import { compactedShare } from '../kv/space-compaction.ts';
import type { Problem, Problems } from '../log/problems.ts';
import { commandKinds } from '../machine/commands.ts';
import type { Member } from '../member/member.ts';
import { compactCommand } from '../space/space-problems.ts';

export interface SpaceWatchOptions {
  readonly member: Member;
  readonly quota: Pick<Quota, 'bytes' | 'alarm' | 'isFull' | 'isUsedUp' | 'history'>;
  readonly clock: Clock;
  readonly problems: Problems;
}

const lookMs = 1000;

/** How long NOSPACE is still listed when there is room again, unless a put comes sooner. In milliseconds. */
const listedMs = 5000;

/** The parts of the quota at which its warning begins and ends. They differ, so that it does not come and go. */
export const quotaShares = { begin: 0.8, end: 0.75 } as const;

export const makeRoom: Text = phrase`compact the history ("${compactCommand}", or ${setting('auto-compaction-retention')}), delete keys, or raise ${setting('quota-backend-bytes')}`;

/** A member that compacts for space warns only when that has not helped for this long, in milliseconds. */
const compactingMs = 10_000;

export function watchSpace({ member, quota, clock, problems }: SpaceWatchOptions): void {
  const quotaBytes = quota.bytes;
  const remedy = quota.history
    ? phrase`delete keys, or raise ${setting('quota-backend-bytes')}`
    : makeRoom;
  let listedLooks = 0;
  let compactingLooks = 0;
  clock.every(lookMs, () => {
    // Until then, the member passes through earlier states.
    if (!member.hasCaughtUp) return;
    const bytes = member.machine.keyspace.databaseBytes;
    listedLooks = !quota.isFull && quota.alarm !== null ? listedLooks + 1 : 0;
    if (listedLooks * lookMs >= listedMs) quota.alarm = null;
    const cause = `the keys and their history take ${sizeText(bytes)}, and the quota is ${sizeText(quotaBytes)}`;
    const full = {
      what: 'alarm NOSPACE: the quota is used up, and puts are refused',
      cause,
      remedy: phrase`${remedy}. The alarm then ends by itself`,
    };
    problems.set('alarm:NOSPACE', quota.isUsedUp ? full : null);
    compactingLooks = bytes > compactedShare * quotaBytes ? compactingLooks + 1 : 0;
    const isHigh = quota.history
      ? compactingLooks * lookMs >= compactingMs
      : bytes >= quotaShares.begin * quotaBytes;
    if (bytes < quotaShares.end * quotaBytes) problems.set('quota', null);
    else if (isHigh && bytes <= quotaBytes) {
      problems.set('quota', { what: 'the quota is nearly used up', cause, remedy });
    }
    problems.set('alarm:CORRUPT', corruption(member));
  });
}

function corruption(member: Member): Problem | null {
  const { roster } = member.machine;
  if (roster.corrupt.size === 0) return null;
  const peer = Array.from(roster.corrupt, (node) => roster.get(node)?.name || node).join(', ');
  // Only a renewal ends this alarm.
  const when = member.supports(commandKinds.renewal)
    ? ''
    : ', as soon as all members and learners have started with 0.3.0 or newer';
  return {
    what: 'alarm CORRUPT: the keys of a member differ from those of the majority',
    peer,
    cause: `the hash of the keys of ${peer} differs, so it serves no clients`,
    remedy: phrase`check the disk and the memory of ${peer}, and restart it with ${rejoinSetting}, unless it has that flag. It then replaces itself${when}`,
  };
}
