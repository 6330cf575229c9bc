/** The doctor's findings about stored data: alarms, the quota, the history, and disks. */

import { durationText } from '../../../common/duration-text.ts';
import { sizeText } from '../../../common/size-text.ts';
import type { Finding, Report } from '../../api/doctor.ts';
import type { ClusterView, MemberView } from './cluster-view.ts';
import { isAbout } from './member-findings.ts';
import { counted, groupsOf, reasonsOf, subject, type TakeProblems } from './wording.ts';

/**
 * The quota usage at which the doctor warns about an etcd member. Members of this store raise the warning themselves.
 */
const fullShare = 0.8;

/** The doctor mentions an uncompacted key history once it has this many revisions. */
const notableRevisions = 1000;

/** An uncompacted key history becomes a warning at this many revisions, or at this share of the quota. */
const longHistory = { revisions: 100_000, share: 0.25 };

/** After this time without a compaction, the doctor assumes that clients have stopped compacting. In seconds. */
const abandonedSeconds = 24 * 3600;

/** A quota of at least this size counts as unlimited. */
const unlimitedBytes = 1e15;

const isLimit = (quotaBytes: number): boolean => quotaBytes > 0 && quotaBytes < unlimitedBytes;

type Reporting = MemberView & { readonly report: Report };

const reporting = ({ members }: ClusterView): Reporting[] =>
  members.filter((one): one is Reporting => one.report !== undefined);

const shareOf = ({ stateBytes, quotaBytes }: Report): number =>
  isLimit(quotaBytes) ? stateBytes / quotaBytes : 0;

function usageOf(report: Report): string {
  const { stateBytes, quotaBytes } = report;
  if (!isLimit(quotaBytes)) return sizeText(stateBytes);
  const percent = Math.floor(100 * shareOf(report));
  return `${sizeText(stateBytes)}, ${percent} % of the quota of ${sizeText(quotaBytes)}`;
}

/** The report of the member that is nearest to its quota. */
const fullestOf = (cluster: ClusterView): Report =>
  reporting(cluster).reduce(
    (a, { report }) => (shareOf(report) > shareOf(a) ? report : a),
    cluster.main,
  );

export function quotaFindings(cluster: ClusterView, take: TakeProblems): Finding[] {
  const isWarned = take(({ kind }) => kind === 'quota').length > 0;
  const all = reporting(cluster);
  const fullest = fullestOf(cluster);
  const over = all.filter(({ report }) => report.isFull);
  const findings: Finding[] = [];
  if (over.length > 0 || isWarned || (fullest.isBrief && shareOf(fullest) >= fullShare)) {
    findings.push({
      severity: over.length > 0 ? 'broken' : 'attention',
      what:
        over.length > 0
          ? `${subject(over, 'has', 'have')} a NOSPACE alarm: puts and new leases are refused`
          : 'The quota is nearly used up',
      cause: `the state takes ${usageOf(fullest)}`,
      remedy:
        `compact the history with "raftwright ctl compaction ${cluster.main.revision}", or raise ` +
        '--quota-backend-bytes on all members. Keys that you no longer need take space until they are deleted and compacted',
    });
  }
  // Earlier versions of etcd do not report their quota.
  const withQuota = all.filter(({ report }) => !report.isBrief);
  const groups = groupsOf(withQuota, ({ report }) => String(report.quotaBytes));
  if (groups.length > 1) {
    const quotas = groups.map((group) => {
      const { quotaBytes } = group[0].report;
      return `${subject(group, 'has', 'have')} ${isLimit(quotaBytes) ? sizeText(quotaBytes) : 'none'}`;
    });
    findings.push({
      severity: 'note',
      what: 'The members have different quotas',
      cause: quotas.join('; '),
      remedy: 'give all members the same --quota-backend-bytes',
    });
  }
  return findings;
}

/** Diagnoses full disks. Prefers the affected members' own reports, because only those include the cause. */
export function fullDiskFindings(_: ClusterView, take: TakeProblems): Finding[] {
  const all = take(({ kind }) => kind === 'nospace');
  if (all.length === 0) return [];
  const own = all.filter(({ peer }) => peer === '');
  const what =
    own.length > 0 ? subject(own, 'has a full disk', 'have full disks') : 'A disk is full';
  const reasons = reasonsOf(own.length > 0 ? own : all);
  return [
    {
      severity: 'broken',
      what: `${what}: puts and new leases are refused with NOSPACE`,
      ...reasons,
    },
  ];
}

export function corruptionFindings({ members }: ClusterView, take: TakeProblems): Finding[] {
  // Discard the members' alarm warnings as duplicates. `quotaFindings` already reports NOSPACE.
  take(({ kind }) => kind === 'alarm');
  return members.flatMap((one): Finding[] => {
    const { name, ID, known, damage, state } = one;
    if (!known.isCorrupt && damage === '') return [];
    const [own] = take((it) => it.kind === 'damage' && it.name === name);
    const severity = 'attention';
    if (known.isCorrupt) {
      return [
        {
          severity,
          what: `${name} has a CORRUPT alarm, and refuses clients`,
          cause: 'its keys differ from those of a majority',
          remedy: `check its disk and memory. With --rejoin, it replaces itself. Otherwise run "raftwright ctl member remove ${ID.toString(16)}", and add it again with an empty data directory`,
        },
      ];
    }
    if (state !== 'up') take((problem) => isAbout(one, problem));
    const what =
      own?.what.replace('this member', name) ??
      `${name} is damaged, and ${state === 'up' ? 'is not ready' : 'does not participate'}`;
    const defaultRemedy =
      'check its disk ("dmesg"). With --rejoin, it repairs itself as soon as an intact majority approves. Its log says what it is waiting for';
    return [{ severity, what, cause: damage, remedy: own?.remedy ?? defaultRemedy }];
  });
}

const lengthOfHistory = ({ revision, compactRevision }: Report): number =>
  revision - Math.max(1, compactRevision);

export function historyFindings(cluster: ClusterView): Finding[] {
  const { main } = cluster;
  const length = lengthOfHistory(main);
  const isNever = main.compactRevision === 0;
  const isUncompacted = isNever || main.uncompactedSeconds >= abandonedSeconds;
  if (main.isBrief || main.compactsRegularly || !isUncompacted) return [];
  const isLarge = shareOf(fullestOf(cluster)) >= longHistory.share;
  if (length === 0 || (length < notableRevisions && !isLarge)) return [];
  const since = counted(Math.floor(main.uncompactedSeconds / 3600), 'hour');
  return [
    {
      severity: isLarge || length >= longHistory.revisions ? 'attention' : 'note',
      what: isNever
        ? 'The history is never compacted'
        : `The history has not been compacted for ${since}`,
      cause: `the store keeps every version of every key, ${counted(length, 'revision')} so far, and grows with each write`,
      remedy:
        'start all members with --auto-compaction-retention 1h, or with the longest time by which your watches may lag',
    },
  ];
}

export function diskFindings(_: ClusterView, take: TakeProblems): Finding[] {
  const slow = take(({ kind }) => kind === 'disk');
  if (slow.length === 0) return [];
  const what = subject(slow, 'has a slow disk', 'have slow disks');
  return [{ severity: 'attention', what, ...reasonsOf(slow) }];
}

/** Describes the newest backup. Overdue backups are not covered here, because members report them as problems. */
function backupFacts(cluster: ClusterView): string[] {
  const [newest] = reporting(cluster)
    .flatMap(({ name, report }) => (report.backups ? { name, ...report.backups } : []))
    .sort((a, b) => Number(a.ageMs < 0) - Number(b.ageMs < 0) || a.ageMs - b.ageMs);
  if (newest === undefined) return [];
  const { name, ageMs, intervalMs } = newest;
  const last =
    ageMs < 0
      ? 'There is no valid backup yet'
      : `The last valid backup, at ${name}, is ${durationText(ageMs)} old`;
  return [`${last}, and the interval is ${durationText(intervalMs)}.`];
}

/** The summary lines that the doctor shows even if the cluster is healthy. */
export function factsOf(cluster: ClusterView): string[] {
  const { main } = cluster;
  const size = `The state takes ${usageOf(fullestOf(cluster))}.`;
  if (main.isBrief) return [size];
  const compaction = main.compactsRegularly
    ? 'is compacted automatically'
    : main.compactRevision === 0
      ? 'was never compacted'
      : `was compacted at revision ${main.compactRevision}`;
  const [first] = reporting(cluster)
    .filter(({ report }) => report.certificateEnd > 0)
    .sort((a, b) => a.report.certificateEnd - b.report.certificateEnd);
  const day = new Date(1000 * (first?.report.certificateEnd ?? 0)).toISOString().slice(0, 10);
  return [
    size,
    `The history has ${counted(lengthOfHistory(main), 'revision')}, and ${compaction}.`,
    ...backupFacts(cluster),
    ...(first
      ? [`The certificate that expires first belongs to ${first.name}, and is valid until ${day}.`]
      : []),
  ];
}
