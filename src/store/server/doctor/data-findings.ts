/** The doctor's findings about stored data: alarms, the quota, the history, and disks. */

import { formatDuration } from '../../../common/format-duration.ts';
import { formatSize } from '../../../common/format-size.ts';
import { whenSafeToReplace } from '../../../common/replacement-advice.ts';
import type { Finding, Report } from '../../api/doctor.ts';
import type { ClusterView, MemberView } from './cluster-view.ts';
import { isAbout } from './member-findings.ts';
import { countText, groupBy, namesWithVerb, reasonsOf, type TakeProblems } from './wording.ts';

/**
 * The quota usage at which the doctor warns about an etcd member. Members of this store raise the warning themselves.
 */
const quotaWarningFraction = 0.8;

/** The doctor mentions an uncompacted key history once it has this many revisions. */
const notableRevisions = 1000;

/** An uncompacted key history becomes a warning at this many revisions, or at this share of the quota. */
const longHistory = { revisions: 100_000, quotaFraction: 0.25 };

/** After this time without a compaction, the doctor assumes that clients have stopped compacting. In seconds. */
const abandonedSeconds = 24 * 3600;

/** A quota of at least this size counts as unlimited. */
const unlimitedBytes = 1e15;

const isLimited = (quotaBytes: number): boolean => quotaBytes > 0 && quotaBytes < unlimitedBytes;

type ReportingMember = MemberView & { readonly report: Report };

const reportingMembers = ({ members }: ClusterView): ReportingMember[] =>
  members.filter((member): member is ReportingMember => member.report !== undefined);

const quotaFractionOf = ({ stateBytes, quotaBytes }: Report): number =>
  isLimited(quotaBytes) ? stateBytes / quotaBytes : 0;

function usageText(report: Report): string {
  const { stateBytes, quotaBytes } = report;
  if (!isLimited(quotaBytes)) return formatSize(stateBytes);
  const percent = Math.floor(100 * quotaFractionOf(report));
  return `${formatSize(stateBytes)}, ${percent} % of the quota of ${formatSize(quotaBytes)}`;
}

/** The report of the member that is nearest to its quota. */
const fullestOf = (cluster: ClusterView): Report =>
  reportingMembers(cluster).reduce(
    (a, { report }) => (quotaFractionOf(report) > quotaFractionOf(a) ? report : a),
    cluster.primaryReport,
  );

export function quotaFindings(cluster: ClusterView, takeProblems: TakeProblems): Finding[] {
  const isWarned = takeProblems(({ kind }) => kind === 'quota').length > 0;
  const all = reportingMembers(cluster);
  const fullest = fullestOf(cluster);
  const overQuota = all.filter(({ report }) => report.isFull);
  const findings: Finding[] = [];
  if (
    overQuota.length > 0 ||
    isWarned ||
    (fullest.isBrief && quotaFractionOf(fullest) >= quotaWarningFraction)
  ) {
    findings.push({
      severity: overQuota.length > 0 ? 'broken' : 'attention',
      what:
        overQuota.length > 0
          ? `${namesWithVerb(overQuota, 'has', 'have')} a NOSPACE alarm: puts and new leases are refused`
          : 'The quota is nearly used up',
      cause: `the state takes ${usageText(fullest)}`,
      remedy:
        `compact the history with "raftwright ctl compaction ${cluster.primaryReport.revision}", or raise ` +
        '--quota-backend-bytes on all members. Keys that you no longer need take space until they are deleted and compacted',
    });
  }
  // Earlier versions of etcd do not report their quota.
  const withQuota = all.filter(({ report }) => !report.isBrief);
  const groups = groupBy(withQuota, ({ report }) => String(report.quotaBytes));
  if (groups.length > 1) {
    const quotas = groups.map((group) => {
      const { quotaBytes } = group[0].report;
      return `${namesWithVerb(group, 'has', 'have')} ${isLimited(quotaBytes) ? formatSize(quotaBytes) : 'none'}`;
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
export function fullDiskFindings(_: ClusterView, takeProblems: TakeProblems): Finding[] {
  const all = takeProblems(({ kind }) => kind === 'nospace');
  if (all.length === 0) return [];
  const ownReports = all.filter(({ peer }) => peer === '');
  const what =
    ownReports.length > 0
      ? namesWithVerb(ownReports, 'has a full disk', 'have full disks')
      : 'A disk is full';
  const reasons = reasonsOf(ownReports.length > 0 ? ownReports : all);
  return [
    {
      severity: 'broken',
      what: `${what}: puts and new leases are refused with NOSPACE`,
      ...reasons,
    },
  ];
}

export function corruptionFindings(
  { members }: ClusterView,
  takeProblems: TakeProblems,
): Finding[] {
  // Discard the members' alarm warnings as duplicates. `quotaFindings` already reports NOSPACE.
  takeProblems(({ kind }) => kind === 'alarm');
  return members.flatMap((member): Finding[] => {
    const { name, ID, known, corruption, state } = member;
    if (!known.isCorrupt && corruption === '') return [];
    const [ownReports] = takeProblems((it) => it.kind === 'damage' && it.name === name);
    const severity = 'attention';
    if (known.isCorrupt) {
      return [
        {
          severity,
          what: `${name} has a CORRUPT alarm, and refuses clients`,
          cause: 'its keys differ from those of a majority',
          remedy: `check the member's disk and memory. With --rejoin, the member replaces its data automatically. Otherwise run "raftwright ctl member remove ${ID.toString(16)}", and add it again with an empty data directory. ${whenSafeToReplace}`,
        },
      ];
    }
    if (state !== 'up') takeProblems((problem) => isAbout(member, problem));
    const what =
      ownReports?.what.replace('this member', name) ??
      `${name} is damaged, and ${state === 'up' ? 'is not ready' : 'does not participate'}`;
    const defaultRemedy =
      'check its disk ("dmesg"). With --rejoin, it repairs itself as soon as an intact majority approves. Its log says what it is waiting for';
    return [{ severity, what, cause: corruption, remedy: ownReports?.remedy ?? defaultRemedy }];
  });
}

const historyLengthOf = ({ revision, compactRevision }: Report): number =>
  revision - Math.max(1, compactRevision);

export function historyFindings(cluster: ClusterView): Finding[] {
  const { primaryReport } = cluster;
  const length = historyLengthOf(primaryReport);
  const isNeverCompacted = primaryReport.compactRevision === 0;
  const isUncompacted = isNeverCompacted || primaryReport.uncompactedSeconds >= abandonedSeconds;
  if (primaryReport.isBrief || primaryReport.compactsRegularly || !isUncompacted) return [];
  const isLarge = quotaFractionOf(fullestOf(cluster)) >= longHistory.quotaFraction;
  if (length === 0 || (length < notableRevisions && !isLarge)) return [];
  const since = countText(Math.floor(primaryReport.uncompactedSeconds / 3600), 'hour');
  return [
    {
      severity: isLarge || length >= longHistory.revisions ? 'attention' : 'note',
      what: isNeverCompacted
        ? 'The history is never compacted'
        : `The history has not been compacted for ${since}`,
      cause: `the store keeps every version of every key, ${countText(length, 'revision')} so far, and grows with each write`,
      remedy:
        'start all members with --auto-compaction-retention 1h, or with a retention as long as your watches may lag',
    },
  ];
}

export function diskFindings(_: ClusterView, takeProblems: TakeProblems): Finding[] {
  const slow = takeProblems(({ kind }) => kind === 'disk');
  if (slow.length === 0) return [];
  const what = namesWithVerb(slow, 'has a slow disk', 'have slow disks');
  return [{ severity: 'attention', what, ...reasonsOf(slow) }];
}

/** Describes the newest backup. Overdue backups are not covered here, because members report them as problems. */
function backupFacts(cluster: ClusterView): string[] {
  const [newest] = reportingMembers(cluster)
    .flatMap(({ name, report }) => (report.backups ? { name, ...report.backups } : []))
    .sort((a, b) => Number(a.ageMs < 0) - Number(b.ageMs < 0) || a.ageMs - b.ageMs);
  if (newest === undefined) return [];
  const { name, ageMs, intervalMs } = newest;
  const last =
    ageMs < 0
      ? 'There is no valid backup yet'
      : `The last valid backup, at ${name}, is ${formatDuration(ageMs)} old`;
  return [`${last}, and the interval is ${formatDuration(intervalMs)}.`];
}

/** The summary lines that the doctor shows even if the cluster is healthy. */
export function factsOf(cluster: ClusterView): string[] {
  const { primaryReport } = cluster;
  const size = `The state takes ${usageText(fullestOf(cluster))}.`;
  if (primaryReport.isBrief) return [size];
  const compaction = primaryReport.compactsRegularly
    ? 'is compacted automatically'
    : primaryReport.compactRevision === 0
      ? 'was never compacted'
      : `was compacted at revision ${primaryReport.compactRevision}`;
  const [first] = reportingMembers(cluster)
    .filter(({ report }) => report.certificateEnd > 0)
    .sort((a, b) => a.report.certificateEnd - b.report.certificateEnd);
  const day = new Date(1000 * (first?.report.certificateEnd ?? 0)).toISOString().slice(0, 10);
  return [
    size,
    `The history has ${countText(historyLengthOf(primaryReport), 'revision')}, and ${compaction}.`,
    ...backupFacts(cluster),
    ...(first
      ? [`The certificate that expires first belongs to ${first.name}, and is valid until ${day}.`]
      : []),
  ];
}
