/** Reports alarms, and a quota or a file system that is nearly full. */

import { sizeText } from '../../../common/size-text.ts';
import type { Clock } from '../../../replica/index.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Host } from '../host.ts';
import type { Quota } from '../kv/quota.ts';
import type { Problem, Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';

export interface SpaceWatchOptions {
  readonly member: Member;
  readonly quota: Pick<Quota, 'bytes' | 'alarm'>;
  readonly flags: Pick<MemberFlags, 'dataDir'>;
  readonly clock: Clock;
  readonly problems: Problems;
  readonly measure: Host['statfs'];
}

const lookMs = 1000;

/** How long NOSPACE is still listed when there is room again, unless a put comes sooner. In milliseconds. */
const listedMs = 5000;

/** The parts of the quota at which its warning begins and ends. They differ, so that it does not come and go. */
const quotaShares = { begin: 0.8, end: 0.75 } as const;

/** A file system is nearly full with less than a tenth of it, and less than this, available. In bytes. */
const enoughBytes = 1024 ** 3;

const makeRoom =
  'compact the history ("etcdctl compact REVISION", or --auto-compaction-retention), delete keys, or raise --quota-backend-bytes';

export function watchSpace(options: SpaceWatchOptions): void {
  const { member, quota, clock, problems } = options;
  const quotaBytes = quota.bytes;
  let listedLooks = 0;
  clock.every(lookMs, () => {
    // Until then, the member passes through earlier states.
    if (!member.hasCaughtUp) return;
    const bytes = member.machine.keyspace.databaseBytes;
    listedLooks = bytes <= quotaBytes && quota.alarm !== null ? listedLooks + 1 : 0;
    if (listedLooks * lookMs >= listedMs) quota.alarm = null;
    const cause = `the keys and their history take ${sizeText(bytes)}, and the quota is ${sizeText(quotaBytes)}`;
    const full = {
      what: 'alarm NOSPACE: the quota is used up, and puts are refused',
      cause,
      remedy: `${makeRoom}. The alarm then ends by itself`,
    };
    problems.set('alarm:NOSPACE', bytes > quotaBytes ? full : null);
    if (bytes < quotaShares.end * quotaBytes) problems.set('quota', null);
    else if (bytes >= quotaShares.begin * quotaBytes && bytes <= quotaBytes) {
      problems.set('quota', { what: 'the quota is nearly used up', cause, remedy: makeRoom });
    }
    problems.set('alarm:CORRUPT', corruption(member));
  });
  watchFileSystem(options);
}

function corruption({ machine: { roster } }: Member): Problem | null {
  if (roster.corrupt.size === 0) return null;
  const peer = Array.from(roster.corrupt, (node) => roster.get(node)?.name || node).join(', ');
  return {
    what: 'alarm CORRUPT: the keys of a member differ from those of the majority',
    peer,
    cause: `the hash of the keys of ${peer} differs, so it serves no clients`,
    remedy: `check the disk and the memory of ${peer}, and restart it with --rejoin, unless it has that flag. It then replaces itself`,
  };
}

function watchFileSystem({ flags, clock, problems, measure }: SpaceWatchOptions): void {
  const look = async (): Promise<void> => {
    // Not every file system reports its size.
    const found = await measure(flags.dataDir).catch(() => null);
    // The next check waits for this one, because checks would pile up on a disk that stalls.
    clock.after(5 * lookMs, () => void look());
    if (found === null) return;
    const [totalBytes, freeBytes] = [found.blocks * found.bsize, found.bavail * found.bsize];
    const leastBytes = Math.min(enoughBytes, totalBytes / 10);
    if (freeBytes >= 1.2 * leastBytes) problems.set('space', null);
    if (freeBytes >= leastBytes) return;
    problems.set('space', {
      what: 'the file system is nearly full',
      cause: `${sizeText(freeBytes)} of ${sizeText(totalBytes)} are left for ${flags.dataDir}`,
      remedy:
        'enlarge it, move files of other programs away, or compact the history. The member stops when it cannot write its log',
    });
  };
  clock.after(5 * lookMs, () => void look());
}
