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
  absenceFindings,
  changeFindings,
  linkFindings,
  progressFindings,
  quorumFindings,
  versionFindings,
} from './member-findings.ts';
import { linksOf, speedFindings } from './network-findings.ts';
import {
  counted,
  groupsOf,
  type MemberProblem,
  namesOf,
  reasonsOf,
  type TakeProblems,
} from './wording.ts';

const checks: readonly ((cluster: ClusterView, take: TakeProblems) => Finding[])[] = [
  quorumFindings,
  corruptionFindings,
  absenceFindings,
  linkFindings,
  speedFindings,
  quotaFindings,
  fullDiskFindings,
  diskFindings,
  progressFindings,
  changeFindings,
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
 * @param more additional findings made by the client
 */
export function diagnose(reports: readonly Report[], more: readonly Finding[] = []): Diagnosis {
  const cluster = clusterViewOf(reports);
  let problems = cluster.members.flatMap(({ name, report }) =>
    (report?.problems ?? []).map((problem): MemberProblem => ({ name, ...problem })),
  );
  const take: TakeProblems = (isWanted) => {
    const taken = problems.filter(isWanted);
    problems = problems.filter((problem) => !taken.includes(problem));
    return taken;
  };
  const lost = take(({ kind }) => kind === 'majority' && cluster.leader === undefined);
  const examined = checks.flatMap((examine) => examine(cluster, take));
  // Members that lost their data look like dead members or broken links, so the other findings would mislead.
  const all: Finding[] =
    lost.length > 0
      ? [{ severity: 'broken', what: 'Too many voters have lost their data', ...reasonsOf(lost) }]
      : [...examined, ...problemFindings(problems), ...more];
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
  return groupsOf(problems, ({ what, peer }) => `${what}\n${peer}`).map((group) => {
    const [{ kind, what, peer }] = group;
    return {
      severity: externallyCausedKinds.includes(kind) ? 'note' : 'attention',
      what: `${namesOf(group)}: ${what}${peer === '' ? '' : ` (${peer})`}`,
      ...reasonsOf(group),
    };
  });
}

function quorumText({ members, leader, voters, spareVoters }: ClusterView): string {
  const working = voters.filter(({ works }) => works).length;
  const count = `${working} of ${counted(voters.length, 'voter')} ${working === 1 ? 'works' : 'work'}`;
  const reporters = namesOf(members.filter(({ report }) => report !== undefined));
  if (spareVoters < 0) return `As far as ${reporters} can see, ${count}, which is not a quorum.`;
  if (leader === undefined) return `${count}, but there is no leader.`;
  const reserve = spareVoters === 0 ? 'no further failure' : counted(spareVoters, 'more failure');
  return `${leader.name} leads, and ${count}. The cluster tolerates ${reserve}.`;
}

function healthOf(seen: MemberView): MemberHealth {
  const { ID, name, clientURLs, state, role, version, lag, syncMicros, stateBytes } = seen;
  return { ID, name, clientURLs, state, role, version, lag, syncMicros, stateBytes };
}
