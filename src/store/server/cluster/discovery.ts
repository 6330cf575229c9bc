/** Discovers the initial members of a cluster when the flags do not list them. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { PhrasedError } from '../../../common/phrased-error.ts';
import type { Clock } from '../../../replica/index.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import type { MemberFlags } from '../config/flags.ts';
import { membersFile } from '../directory/files.ts';
import type { Log } from '../log/logger.ts';
import { Problems } from '../log/problems.ts';
import { discoverViaDns } from './dns-discovery.ts';
import { discoverViaService } from './service-discovery.ts';

/**
 * Returns the flags with the discovered members filled in. As in etcd, a member that has data skips discovery.
 *
 * @throws Error saying what the operator can do
 */
export async function withDiscovered(
  flags: MemberFlags,
  clock: Clock,
  log: Log,
): Promise<MemberFlags> {
  const { discovery } = flags;
  if (discovery === null || existsSync(join(flags.dataDir, membersFile))) return flags;
  if (discovery.kind === 'impossible') throw new PhrasedError(discovery.reason);
  const timers = new TimerScope(clock);
  const discovering =
    discovery.kind === 'dns'
      ? discoverViaDns(discovery, flags.advertisePeerUrls)
      : discoverViaService(discovery, flags, timers, new Problems(timers, log));
  const found = await discovering.finally(() => timers.end());
  log('info', 'discovered the initial members', {
    members: [...found.initialCluster.values()].join(),
  });
  return { ...flags, ...found };
}
