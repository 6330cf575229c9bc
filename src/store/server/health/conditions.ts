/**
 * The table of health conditions. Each row is a function of the member's current state that returns a condition or
 * null, so a condition clears as soon as its cause is gone. Only these rows take a member out of service or raise an
 * alarm. health.ts evaluates them.
 *
 * Other modules add plain warnings to the same `Problems`, for example about certificates and backups.
 */

import type { FileMonitor } from '../../../cluster/startup/file-monitor.ts';
import { formatSize } from '../../../common/format-size.ts';
import { etcdctl, phrase, rejoinSetting, setting, type Text } from '../../../common/phrase.ts';
import { hasQuorum, type RaftStatus } from '../../../raft/index.ts';
import { isVoter } from '../cluster/cluster-service.ts';
import type { Leadership } from '../cluster/leadership.ts';
import { graceMs } from '../cluster/link-monitor.ts';
import type { Peers } from '../cluster/peers.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Quota } from '../kv/quota.ts';
import { compactionStartFraction } from '../kv/space-compaction.ts';
import type { Problem } from '../log/problems.ts';
import type { Member } from '../member/member.ts';
import type { Outage } from '../member/outage.ts';
import { quorumWaitMs } from '../member/timeouts.ts';
import type { DiskSpace } from '../space/disk-space.ts';
import type { SpaceReports } from '../space/reports.ts';
import { awaitingApprovalProblem, corruptProblem, unreadableProblem } from './file-problems.ts';
import { lostMajorityProblem, noLeaderProblem } from './leader-problems.ts';
import type { LogDiskMonitor } from './log-disk-monitor.ts';
import {
  cannotCatchUpProblem,
  compactCommand,
  compactionBlockedProblem,
  diskFullProblem,
  fullestOf,
  nearlyFullProblem,
  putsRejectedProblem,
} from './space-problems.ts';
import type { StallDetector } from './stall-detector.ts';

/** The checks of /readyz, as etcd names them. */
export const readinessChecks = [
  'data_corruption',
  'serializable_read',
  'linearizable_read',
  'non_learner',
] as const;

export type ReadinessCheck = (typeof readinessChecks)[number];

export interface Condition extends Problem {
  /** The readiness check that fails while the condition holds. */
  readonly failedCheck?: ReadinessCheck | false;
  /** Takes the member out of service: see outage-gate.ts. */
  readonly outage?: Outage | false;
  readonly alarm?: { readonly name: 'NOSPACE' | 'CORRUPT'; readonly nodes: readonly string[] };
  /** The grace period before the condition is logged as a warning. Its other effects apply immediately. */
  readonly logDelayMs?: number;
}

export interface HealthInputs {
  readonly member: Member;
  readonly status: RaftStatus;
  readonly flags: MemberFlags;
  readonly peers: Pick<Peers, 'guard' | 'nameOf' | 'isReachable' | 'isRenewalDue'>;
  readonly leadership: Pick<Leadership, 'flapping'>;
  readonly files: Pick<FileMonitor, 'corruptionStatus' | 'unreadable'>;
  readonly logDisk: LogDiskMonitor;
  readonly stalls: Pick<
    StallDetector,
    'isStalled' | 'isAfterLeaderLoss' | 'poll' | 'hasNoticeFrom'
  >;
  readonly quota: Pick<Quota, 'bytes' | 'alarm' | 'isUsedUp' | 'areDisksFull' | 'spaceCompaction'>;
  readonly space: Pick<DiskSpace, 'volumes' | 'intake' | 'isFreeing' | 'holdsCollector'>;
  readonly reports: Pick<SpaceReports, 'known' | 'successors'>;
}

/** @param isOpen whether the condition held at the previous evaluation */
type ConditionCheck = (inputs: HealthInputs, isOpen: boolean) => Condition | null;

const neverLogged = Number.POSITIVE_INFINITY;

/** The quota usage at which the warning is raised and cleared. The hysteresis prevents flapping. */
export const quotaWarningFractions = { begin: 0.8, end: 0.75 } as const;

export const quotaRemedy: Text = phrase`compact the history ("${compactCommand}", or ${setting('auto-compaction-retention')}), delete keys, or raise ${setting('quota-backend-bytes')}`;

export const conditions: { readonly [key: string]: ConditionCheck } = {
  stalled(inputs) {
    if (!inputs.stalls.isStalled) return null;
    const outage = outageOf(inputs);
    return {
      what: 'this member is out of service, and redirects its clients to the others',
      cause: stallCauses[outage],
      remedy:
        'see the other warnings of this member, and check its disk and network. It serves clients again when it has caught up',
      failedCheck: 'linearizable_read',
      outage: outage === 'stalled' && inputs.stalls.isAfterLeaderLoss ? 'partitioned' : outage,
      // Catching up after startup is normal.
      logDelayMs: inputs.member.hasCaughtUp ? 0 : 60_000,
    };
  },

  leader({ member, status, peers }) {
    if (status.leader !== null) return null;
    const logDelayMs = Math.max(graceMs, 4 * member.replica.responseTimeoutMs());
    return { ...noLeaderProblem(status, peers), failedCheck: 'linearizable_read', logDelayMs };
  },

  /** The voters that still have their data are not a quorum, so they cannot let the others rejoin. */
  majority({ member, status, peers }) {
    // A member without data knows only the initial voters, so it cannot judge the quorum.
    if (status.leader !== null || !member.isParticipating) return null;
    if (hasQuorum(status.membership, (node) => !peers.guard.hasLostData(node))) return null;
    return { ...lostMajorityProblem(status, peers), logDelayMs: 2 * quorumWaitMs(member) };
  },

  elections: ({ leadership: { flapping } }) =>
    flapping && {
      what: 'the leader changes often',
      cause: `${flapping.count} elections within ${Math.ceil(flapping.spanMs / 1000)} s`,
      remedy: phrase`look for members that restart, or are starved of CPU, and for slow disks and lost packets. On a slow network, raise ${setting('election-timeout')}`,
    },

  learner({ member }) {
    if (!member.machine.roster.get(member.node)?.isLearner) return null;
    return {
      what: 'this member is a learner',
      cause: 'the member was added as a learner',
      remedy: phrase`to give it a vote, run "${etcdctl} member promote"`,
      failedCheck: 'non_learner',
      logDelayMs: neverLogged,
    };
  },

  /** This member cannot help to form a quorum yet, so no other member may be stopped. */
  joining({ member: { machine, node }, status, peers }) {
    const hasRole =
      machine.roster.get(node)?.isLearner || isVoter(status.committedMembership, node);
    if (hasRole && !peers.guard.isRejoining && !peers.isRenewalDue) return null;
    return {
      what: 'this member has not finished joining',
      cause:
        'the member must catch up before it becomes a voter, and the others must record its address',
      remedy: 'keep all other members running until this one is ready',
      failedCheck: 'non_learner',
      logDelayMs: 60_000,
    };
  },

  restore({ member }) {
    if (!member.machine.isRestorePending) return null;
    return {
      what: 'the restore is not finished',
      cause: 'a majority must agree on the first revision of the restored cluster',
      remedy: 'start a majority of the members',
      failedCheck: 'serializable_read',
      logDelayMs: neverLogged,
    };
  },

  /** The WAL disk is slow. The member stays ready unless its disk is much slower than those of the majority. */
  disk({ logDisk }) {
    if (logDisk.slownessCause === null) return null;
    return {
      what: 'the disk is slow',
      cause: logDisk.slownessCause,
      remedy:
        'look for other users of the disk ("iostat -x 1") and for its errors ("dmesg"), or move the data directory to a dedicated SSD',
      failedCheck: logDisk.isBehindMajority && 'linearizable_read',
    };
  },

  unreadable: ({ files, peers }) =>
    files.unreadable && {
      ...unreadableProblem(files.unreadable),
      failedCheck: !peers.guard.isCorruptionWidespread && 'serializable_read',
    },

  damage({ member, flags, files, peers }) {
    if (files.corruptionStatus === null) return null;
    const keepsServing =
      peers.guard.isCorruptionWidespread && !member.machine.roster.corrupt.has(member.node);
    return {
      ...corruptProblem(files.corruptionStatus, flags),
      ...(keepsServing && {
        what: 'this member is damaged, but keeps serving because no voter is intact',
      }),
      failedCheck: !keepsServing && 'data_corruption',
      alarm: { name: 'CORRUPT', nodes: [member.node] },
    };
  },

  consent: ({ files }) => files.corruptionStatus && awaitingApprovalProblem(files.corruptionStatus),

  /**
   * Another member reports corruption. This raises the alarm but logs nothing, because that member logs the warning.
   */
  'alarm:peer'({ member, status, peers }) {
    const nodes = member.machine.roster
      .nodesWith(status.membership)
      .filter((node) => node !== member.node && member.corruptionOf(node) !== null);
    if (nodes.length === 0) return null;
    return {
      what: 'another member reports damage',
      cause: nodes.map((node) => `${peers.nameOf(node)}: ${member.corruptionOf(node)}`).join('; '),
      remedy: 'read the log of that member',
      alarm: { name: 'CORRUPT', nodes },
      logDelayMs: neverLogged,
    };
  },

  'alarm:CORRUPT'({ member, peers }) {
    const nodes = [...member.machine.roster.corrupt];
    if (nodes.length === 0) return null;
    const peer = nodes.map((node) => peers.nameOf(node)).join(', ');
    return {
      what: 'alarm CORRUPT: the keys of a member differ from those of the majority',
      peer,
      cause: `the keyspace hash of ${peer} differs from that of the majority, so ${peer} serves no clients`,
      remedy: phrase`check the disk and the memory of ${peer}, and restart it with ${rejoinSetting}, unless it has that flag. It then replaces itself`,
      failedCheck: nodes.includes(member.node) && 'data_corruption',
      outage: nodes.includes(member.node) && 'corrupt',
      alarm: { name: 'CORRUPT', nodes },
      logDelayMs: replayLogDelayMs(member),
    };
  },

  quota({ member, quota }, isOpen) {
    const usage = member.machine.size.databaseBytes / quota.bytes;
    const threshold = quota.spaceCompaction
      ? compactionStartFraction
      : quotaWarningFractions[isOpen ? 'end' : 'begin'];
    if (usage < threshold || (usage > 1 && !isOpen)) return null;
    return {
      what: 'the quota is nearly used up',
      ...quotaReasons(member, quota),
      // Delay the warning if automatic compaction may still free enough space.
      logDelayMs: replayLogDelayMs(member) + (quota.spaceCompaction ? 10_000 : 0),
    };
  },

  'alarm:NOSPACE'({ member, quota }) {
    if (!quota.isUsedUp) return null;
    const { cause, remedy } = quotaReasons(member, quota);
    return {
      what: 'alarm NOSPACE: the quota is used up, and puts are refused',
      cause,
      remedy: phrase`${remedy}. The alarm then clears automatically`,
      alarm: noSpaceAlarm(member, quota),
      logDelayMs: replayLogDelayMs(member),
    };
  },

  nospace({ member, status, peers, quota, space, reports }) {
    if (!quota.areDisksFull) return null;
    const isShort = (node: string): boolean => (reports.known.get(node)?.putBytes ?? 1) <= 0;
    const names = status.membership.voters.filter(isShort).map((node) => peers.nameOf(node));
    const problem = putsRejectedProblem(fullestOf(space.volumes), names.join(', '));
    return { ...problem, alarm: noSpaceAlarm(member, quota) };
  },

  space({ space: { volumes, intake, isFreeing } }, isOpen) {
    const { shortfall } = intake;
    const full = volumes.find(({ isStalled }) => isStalled);
    if (full !== undefined) return { ...diskFullProblem(full), failedCheck: 'linearizable_read' };
    if (shortfall === null || (isFreeing && !isOpen)) return null;
    return {
      ...cannotCatchUpProblem(fullestOf(volumes), shortfall),
      failedCheck: 'linearizable_read',
    };
  },

  'space:garbage'({ space: { volumes, holdsCollector, isFreeing } }, isOpen) {
    return holdsCollector && (isOpen || !isFreeing)
      ? compactionBlockedProblem(fullestOf(volumes))
      : null;
  },

  /**
   * Free disk space is low. The warning clears only at twice the threshold, because merges and snapshots make usage
   * vary.
   */
  'space:low'({ space }, isOpen) {
    const low = space.volumes.find(({ freeBytes, totalBytes, hasHiddenLimit }) => {
      const enoughBytes = Math.min(1024 ** 3, totalBytes / 10);
      return !hasHiddenLimit && freeBytes < enoughBytes * (isOpen ? 2 : 1);
    });
    return low ? nearlyFullProblem(low) : null;
  },
};

const stallCauses = {
  partitioned: 'the member has no leader, but the other voters may have one',
  diskFull: 'the member has no disk space for the log',
  stalled: 'the member is not keeping up with the log',
} as const;

function outageOf({ status, space }: HealthInputs): keyof typeof stallCauses {
  if (status.leader === null) return 'partitioned';
  const isFull =
    space.intake.shortfall !== null || space.volumes.some(({ isStalled }) => isStalled);
  return isFull ? 'diskFull' : 'stalled';
}

/** Suppresses a warning during log replay, when the member passes through earlier states. */
const replayLogDelayMs = ({ hasCaughtUp }: Member): number => (hasCaughtUp ? 0 : neverLogged);

const noSpaceAlarm = ({ node }: Member, { alarm }: HealthInputs['quota']) =>
  ({ name: 'NOSPACE', nodes: alarm === 'disarmed' ? [] : [node] }) as const;

const quotaReasons = ({ machine }: Member, { bytes, spaceCompaction }: HealthInputs['quota']) => ({
  cause: `the keys and their history take ${formatSize(machine.size.databaseBytes)}, and the quota is ${formatSize(bytes)}`,
  remedy: spaceCompaction
    ? phrase`delete keys, or raise ${setting('quota-backend-bytes')}`
    : quotaRemedy,
});
