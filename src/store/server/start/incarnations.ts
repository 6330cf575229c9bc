/** Runs a member, and restarts it in-process after a repair or a disk problem: see cluster/startup/life-cycle.ts. */

import type { RepairApproval } from '../../../cluster/identity/index.ts';
import {
  LifeCycle,
  type LifeCycleOptions,
  type LifeCycleStep,
} from '../../../cluster/startup/life-cycle.ts';
import { formatSize } from '../../../common/format-size.ts';
import { messageOf } from '../../../common/message-of.ts';
import { phrase } from '../../../common/phrase.ts';
import { systemErrorOf, systemRemedy } from '../../../common/system-remedy.ts';
import { corruptionText } from '../../../persistence/integrity/file-corruption.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import type { Bootstrap } from '../cluster/bootstrap.ts';
import {
  createRepairRequester,
  intactBootstrap,
  type RepairRequesterOptions,
} from '../cluster/repair-requester.ts';
import { DataError } from '../directory/data-error.ts';
import { membersFile } from '../directory/files.ts';
import {
  awaitingApprovalProblem,
  corruptProblem,
  remedyOf,
  unreadableProblem,
} from '../health/file-problems.ts';
import type { Log } from '../log/logger.ts';
import { type Problem, Problems } from '../log/problems.ts';
import type { Incarnation } from './running.ts';

export interface IncarnationsOptions
  extends RepairRequesterOptions,
    Pick<LifeCycleOptions, 'onRepairRequest'> {
  readonly log: Log;
  /**
   * Whether an embedding program is waiting for the member's first start. If so, that start fails on a full disk
   * instead of waiting for space. Default: false.
   */
  readonly isAwaited?: boolean;
  /** Starts the member once. `callers` are peer addresses to query in addition to those in the flags. */
  readonly start: (callers: readonly string[], log: Log) => Promise<Incarnation>;
  /** Deletes the member's files, so that it can bootstrap again. `next`, if given, becomes the new members.json. */
  readonly discard: (next?: Bootstrap) => void;
}

export interface Incarnations {
  /** The running incarnation, or the last one. */
  readonly running: Incarnation;
  /**
   * Resolves when the member has stopped permanently, with the already logged reason if it failed. Rejects if a restart
   * fails.
   */
  readonly ended: Promise<string | null>;
  stop(waitMs?: number): Promise<void>;
}

/** Resolves when the member has started, which may need a repair or more disk space first. */
export async function startIncarnations(options: IncarnationsOptions): Promise<Incarnations> {
  const { flags, host, log } = options;
  const timers = new TimerScope(host.clock);
  // Tracks problems while no incarnation is running.
  const problems = new Problems(timers, log);
  const urls = new Map<string, string>();
  let callers: readonly string[] = [];
  let running: Incarnation;
  let failure: string | null = null;
  let { isAwaited } = options;
  let onFirstStart = (): void => {};

  // On a full disk, the start may be retried for days. Log each message from those attempts only once.
  const logged = new Set<string>();
  const start = async (addresses: readonly string[]): Promise<Incarnation> => {
    const muted = new Set(problems.open.some(({ key }) => key === 'no-space') ? logged : []);
    let isStarting = true;
    const started = await options.start(addresses, (level, msg, fields) => {
      if (isStarting) logged.add(msg);
      if (!isStarting || !muted.has(msg)) log(level, msg, fields);
    });
    isStarting = false;
    logged.clear();
    return started;
  };

  const runIncarnation = async (onStarted: () => void): Promise<LifeCycleStep> => {
    const learnedUrls = [...urls.values()].filter((url) => !flags.advertisePeerUrls.includes(url));
    running = await start([...callers, ...learnedUrls]);
    urls.clear();
    for (const { key } of problems.open) problems.set(key, null);
    isAwaited = false;
    onStarted();
    onFirstStart();
    if (cycle.isStopped) await running.stop();
    const reason = await running.ended;
    const { next, wrongCluster } = running;
    failure = next.kind === 'stop' ? reason : null;
    if (wrongCluster === null || reason !== null || cycle.isStopped) return next;
    options.discard(wrongCluster.next);
    callers = wrongCluster.callers;
    return { kind: 'start' };
  };

  const cycle = new LifeCycle({
    clock: host.clock,
    diskOf: (folder) => host.disk(folder, undefined, true),
    runIncarnation,
    repairRequester: () => createRepairRequester(options, urls),
    quarantine: (approval) => quarantine(options, approval),
    onCorrupt(state) {
      // The embedding program stops waiting for the start when `onRepairRequest` is called.
      isAwaited = false;
      problems.set('damage', corruptProblem(state, flags));
      const waiting = awaitingApprovalProblem(state);
      if (waiting !== null) problems.set('consent', waiting);
    },
    onRepairRequest: options.onRepairRequest,
    onUnreadable: (failed) => problems.set('unreadable', unreadableProblem(failed)),
    onNoSpace(error) {
      if (isAwaited) return 'fail';
      problems.set('no-space', noSpaceProblem(error, options));
      return 'wait';
    },
    createUnrepairableError: (corruption, repairability) =>
      new DataError(
        phrase`${corruptionText(corruption)}. Nothing was changed. To recover, ${remedyOf(repairability, flags)}`,
        { code: 'DIRECTORY_DAMAGED' },
      ),
  });
  const ended = cycle.run().finally(() => timers.end());
  await new Promise<void>((resolve, reject) => {
    onFirstStart = resolve;
    ended.catch(reject);
  });
  return {
    ended: ended.then(() => failure),
    get running() {
      return running;
    },
    async stop(waitMs) {
      cycle.stop();
      await running.stop(waitMs);
      await ended.catch(() => {});
    },
  };
}

function noSpaceProblem(error: unknown, { flags }: IncarnationsOptions): Problem {
  const { segmentBytes, memtableBytes } = flags.thresholds;
  // A start needs space for two WAL segments and one SSTable.
  const needed = formatSize(2 * segmentBytes + memtableBytes);
  return {
    what: 'the member waits for disk space',
    cause: `the member cannot write its files, and serves no requests: ${messageOf(systemErrorOf(error))}`,
    remedy: `add at least ${needed}: ${systemRemedy(error)}. The member resumes automatically`,
    details: { 'data-dir': flags.dataDir, 'wal-dir': flags.walDir ?? undefined },
  };
}

async function quarantine(
  { flags, host, log }: IncarnationsOptions,
  approval: RepairApproval,
): Promise<void> {
  const kept = intactBootstrap(flags, host) === null ? [] : ([membersFile] as const);
  const folder = await host.corruptFiles(flags).quarantine(approval, kept);
  const what =
    'this member quarantined its damaged files, and is fetching a new copy from the others';
  log('warn', what, { cause: approval.corruption, folder });
}
