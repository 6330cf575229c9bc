/**
 * Derives the doctor's diagnosis from the members' reports. The code is pure, and runs both in members and in
 * `raftwright ctl`.
 */

import type { Diagnosis, Finding, MemberHealth, Report, Verdict } from '../../api/doctor.ts';
import { type ClusterView, clusterViewOf, type MemberView } from './cluster-view.ts';
import {
  corruptionFindings,
  diskFindings,
  factsOf,
  fullDiskFindings,
  historyFindings,
  quotaFindings,
} from './data-findings.ts';
import {
  linkFindings,
  membershipChangeFindings,
  progressFindings,
  quorumFindings,
  unreachableFindings,
  versionFindings,
} from './member-findings.ts';
import { linksOf, slowLinkFindings } from './network-findings.ts';
import {
  countText,
  groupBy,
  type MemberProblem,
  namesOf,
  reasonsOf,
  type TakeProblems,
} from './wording.ts';

const checks: readonly ((cluster: ClusterView, takeProblems: TakeProblems) => Finding[])[] = [
  quorumFindings,
  corruptionFindings,
  unreachableFindings,
  linkFindings,
  slowLinkFindings,
  quotaFindings,
  fullDiskFindings,
  diskFindings,
  progressFindings,
  membershipChangeFindings,
  versionFindings,
  historyFindings,
];

const severities: readonly Finding['severity'][] = ['broken', 'attention', 'note'];

/** The kinds of problems that any client or unknown peer can cause, even in a healthy cluster. */
const externallyCausedKinds: readonly string[] = [
  'slow-request',
  'caller',
  'client-tls',
  'stalled-client',
  'large-revision',
  'backup-unread',
];

const verdictTexts: { readonly [verdict in Verdict]: string } = {
  well: 'The cluster is healthy.',
  attention: 'The cluster works, but needs attention.',
  broken: 'The cluster does not accept writes.',
};

/**
 * @param reports one or more reports, each from a different member of the same cluster
 * @param clientFindings additional findings made by the client
 */
export function diagnose(
  reports: readonly Report[],
  clientFindings: readonly Finding[] = [],
): Diagnosis {
  const cluster = clusterViewOf(reports);
  let problems = cluster.members.flatMap(({ name, report }) =>
    (report?.problems ?? []).map((problem): MemberProblem => ({ name, ...problem })),
  );
  const takeProblems: TakeProblems = (predicate) => {
    const taken = problems.filter(predicate);
    problems = problems.filter((problem) => !taken.includes(problem));
    return taken;
  };
  const lost = takeProblems(({ kind }) => kind === 'majority' && cluster.leader === undefined);
  const checkFindings = checks.flatMap((check) => check(cluster, takeProblems));
  // Members that lost their data look like dead members or broken links, so the other findings would mislead.
  const all: Finding[] =
    lost.length > 0
      ? [{ severity: 'broken', what: 'Too many voters have lost their data', ...reasonsOf(lost) }]
      : [...checkFindings, ...problemFindings(problems), ...clientFindings];
  const findings = severities.flatMap((severity) => all.filter((it) => it.severity === severity));
  const worst = findings[0]?.severity ?? 'note';
  const verdict = worst === 'note' ? 'well' : worst;
  return {
    header: undefined,
    verdict,
    summary: `${verdictTexts[verdict]} ${quorumText(cluster)}`,
    spareVoters: cluster.spareVoters,
    members: cluster.members.map(healthOf),
    links: linksOf(cluster),
    findings,
    facts: factsOf(cluster),
    reports,
  };
}

/**
 * Turns the member warnings that no check has used into findings. A warning shared by several members is listed once.
 */
function problemFindings(problems: readonly MemberProblem[]): Finding[] {
  return groupBy(problems, ({ what, peer }) => `${what}\n${peer}`).map((group) => {
    const [{ kind, what, peer }] = group;
    return {
      severity: externallyCausedKinds.includes(kind) ? 'note' : 'attention',
      what: `${namesOf(group)}: ${what}${peer === '' ? '' : ` (${peer})`}`,
      ...reasonsOf(group),
    };
  });
}

function quorumText({ members, leader, voters, spareVoters }: ClusterView): string {
  const working = voters.filter(({ isWorking }) => isWorking).length;
  const count = `${working} of ${countText(voters.length, 'voter')} ${working === 1 ? 'works' : 'work'}`;
  const reporters = namesOf(members.filter(({ report }) => report !== undefined));
  if (spareVoters < 0) return `As far as ${reporters} can see, ${count}, which is not a quorum.`;
  if (leader === undefined) return `${count}, but there is no leader.`;
  const tolerance =
    spareVoters === 0 ? 'no further failure' : countText(spareVoters, 'more failure');
  return `${leader.name} leads, and ${count}. The cluster tolerates ${tolerance}.`;
}

function healthOf(view: MemberView): MemberHealth {
  const { ID, name, clientURLs, state, role, version, lag, syncMicros, stateBytes } = view;
  return { ID, name, clientURLs, state, role, version, lag, syncMicros, stateBytes };
}
