/** Merges the members' reports into one view of the cluster: which members are up, which one leads, and which lag. */

import { majority } from '../../../raft/index.ts';
import type { KnownMember, MemberHealth, Report } from '../../api/doctor.ts';

/** The merged information about one member. */
export interface MemberView extends MemberHealth {
  /** This member as listed in the report of the leader, or else of the most up-to-date member. */
  readonly known: KnownMember;
  readonly report: Report | undefined;
  /** The corruption that the member reports, or last reported to another member. Empty if there is none. */
  readonly corruption: string;
  /** Whether any other member has an open connection to this one. */
  readonly isConnected: boolean;
  /** Whether the member lacks entries that were committed some seconds ago. */
  readonly isLagging: boolean;
  /** Whether the cluster can rely on this member for a quorum now. */
  readonly isWorking: boolean;
}

export interface ClusterView {
  readonly members: readonly MemberView[];
  /** The report of the leader, or else of the most advanced member. */
  readonly primaryReport: Report;
  readonly leader: MemberView | undefined;
  readonly voters: readonly MemberView[];
  /** How many more voters may fail; negative if the quorum is lost. */
  readonly spareVoters: number;
}

/** @param reports one or more reports, each from a different member of the same cluster */
export function clusterViewOf(reports: readonly Report[]): ClusterView {
  const leaderNode = leaderIn(reports);
  const fullReports = reports.filter(({ isBrief }) => !isBrief);
  // Use the leader's report only if it names itself as leader, because the report may predate the election.
  const leaderReport = fullReports.find(
    ({ node, leader }) => node === leaderNode && leader === node,
  );
  const primaryReport =
    leaderReport ??
    (fullReports.length > 0 ? fullReports : reports).reduce((a, b) =>
      b.appliedIndex > a.appliedIndex ? b : a,
    );
  const sources = { reports, primaryReport, leaderReport, leaderNode };
  const members = primaryReport.members.map((known) => memberViewOf(known, sources));
  members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const leader = members.find(({ known }) => known.node === leaderNode);
  const voters = members.filter(({ known }) => known.isVoter);
  const outgoing = members.filter(({ known }) => known.isOutgoing);
  const tolerance = Math.min(
    faultToleranceOf(voters),
    ...(outgoing.length > 0 ? [faultToleranceOf(outgoing)] : []),
  );
  // If there is a leader but its report is missing, assume that it has a quorum, because it would otherwise have
  // stepped down. The leader may be able to reach members that the reporting members cannot.
  const assumesQuorum = leader !== undefined && leaderReport === undefined;
  return {
    members,
    primaryReport,
    leader,
    voters,
    spareVoters: Math.max(tolerance, assumesQuorum ? 0 : -1),
  };
}

/** The size of a majority. */
export const quorumOf = (voters: readonly MemberView[]): number => majority(voters.length);

const faultToleranceOf = (voters: readonly MemberView[]): number =>
  voters.filter(({ isWorking }) => isWorking).length - quorumOf(voters);

/** The reported leader of the highest term, unless that node's own report contradicts it. */
function leaderIn(reports: readonly Report[]): string | undefined {
  const highestTerm = Math.max(...reports.map(({ term, takesPart }) => (takesPart ? term : 0)));
  const current = reports.filter(({ term }) => term === highestTerm);
  const reportedLeader = current.find(({ leader }) => leader !== '')?.leader;
  return current.some(({ node, leader }) => node === reportedLeader && leader !== reportedLeader)
    ? undefined
    : reportedLeader;
}

interface Sources {
  readonly reports: readonly Report[];
  readonly primaryReport: Report;
  /** The full report of the leader. */
  readonly leaderReport: Report | undefined;
  readonly leaderNode: string | undefined;
}

function memberViewOf(
  known: KnownMember,
  { reports, primaryReport, leaderReport, leaderNode }: Sources,
): MemberView {
  const { node, listed, matchIndex } = known;
  const isFollowing = leaderReport !== undefined && known.isFollowing;
  const report = reports.find((candidate) => candidate.node === node);
  const views = viewsOf(node, reports);
  const [versionInfo = known] = views.filter(({ version }) => version !== '');
  const isLeader = node === leaderNode;
  const isConnected = views.some((view) => view.isConnected);
  // An open connection does not show that a member is up, because it stays open for a few seconds after the member is
  // paused.
  const isUp = report !== undefined || isLeader || isFollowing;
  const follows = isFollowing || (leaderNode !== undefined && report?.leader === leaderNode);
  const index = report?.appliedIndex ?? (isFollowing ? matchIndex : undefined);
  const isLogBehind = isFollowing && matchIndex < primaryReport.earlierCommitIndex;
  const isVoter = known.isVoter || known.isOutgoing;
  const ID = listed?.ID ?? 0n;
  return {
    ID,
    name: listed?.name || (report && views[0]?.listed?.name) || ID.toString(16),
    clientURLs: listed?.clientURLs ?? [],
    state: isUp ? 'up' : listed?.name === '' ? 'not started' : 'unreachable',
    role: isLeader ? 'leader' : !isVoter ? 'learner' : follows ? 'follower' : 'voter',
    version: versionInfo.version,
    lag:
      index === undefined
        ? -1
        : lagOf(primaryReport, isLogBehind ? Math.min(index, matchIndex) : index),
    syncMicros: report?.slowSyncMicros ?? 0,
    stateBytes: report?.stateBytes ?? 0,
    known,
    report,
    isConnected,
    corruption: (report ? views[0] : views.find(({ damage }) => damage))?.damage ?? '',
    isLagging: isLogBehind || (index !== undefined && index < primaryReport.earlierCommitIndex),
    isWorking: leaderReport
      ? isLeader || (isFollowing && !isLogBehind)
      : isUp && (report === undefined || (leaderNode === undefined ? report.takesPart : follows)),
  };
}

const lagOf = ({ commitIndex }: Report, index: number): number => Math.max(0, commitIndex - index);

/** A member's entries in all reports, starting with its own report. */
const viewsOf = (node: string, reports: readonly Report[]): KnownMember[] =>
  reports
    .toSorted((a, b) => Number(b.node === node) - Number(a.node === node))
    .flatMap(({ members }) => members.filter((candidate) => candidate.node === node));
