/** Findings on the quorum, on members, and on the links between them. */

import type { Finding } from '../../api/doctor.ts';
import { type ClusterView, type MemberView, quorumOf } from './cluster-view.ts';
import { isDelayedByLinks } from './network-findings.ts';
import {
  countText,
  groupBy,
  type MemberProblem,
  namesOf,
  namesWithVerb,
  reasonsOf,
  type TakeProblems,
} from './wording.ts';

export function quorumFindings(cluster: ClusterView, takeProblems: TakeProblems): Finding[] {
  const { members, primaryReport, leader, voters, spareVoters } = cluster;
  const severity = 'broken';
  if (spareVoters < 0) {
    const missing = members.filter(
      ({ known, isWorking }) => !isWorking && (known.isVoter || known.isOutgoing),
    );
    const responding = members.filter(({ report }) => report !== undefined);
    const isCutOff = missing.some(({ state }) => state !== 'up');
    const partitionHint = `. If the others are running, the network is partitioned, and they may work without ${namesOf(responding)}`;
    return [
      {
        severity,
        what: 'There is no quorum',
        cause: `a quorum needs ${countText(quorumOf(voters), 'voter')}, and ${namesWithVerb(missing, 'does', 'do')} not participate${isCutOff ? partitionHint : ''}`,
        remedy:
          'bring these members up, each on its own data directory. Only if they are permanently lost, see "When a majority is lost" in docs/store/backup.md',
      },
    ];
  }
  if (leader === undefined) {
    const defaults = {
      cause:
        'an election is under way, or the voters cannot reach each other or write to their disks',
      remedy: 'retry in a few seconds. If it persists, repair the links and disks of the voters',
    };
    const problems = takeProblems(({ kind }) => kind === 'leader');
    const what = 'Enough voters are running, but there is no leader';
    return [{ severity, what, ...(problems.length > 0 ? reasonsOf(problems) : defaults) }];
  }
  if (primaryReport !== leader.report || !primaryReport.isStuck || isDelayedByLinks(cluster))
    return [];
  return [
    {
      severity,
      what: `${leader.name} leads, but has not committed a write for several seconds`,
      cause: 'the write has not been persisted by a majority of the voters',
      remedy: 'check the disks of the voters, and the network between them',
    },
  ];
}

export const isAbout = ({ name, known }: MemberView, { kind, peer }: MemberProblem): boolean =>
  kind === 'peer' && (peer === name || peer === known.node);

const addressOf = ({ known }: MemberView): string =>
  known.listed?.peerURLs.join() || 'its peer address';

const hexIdOf = ({ ID }: MemberView): string => ID.toString(16);

export function unreachableFindings(
  { members, spareVoters }: ClusterView,
  takeProblems: TakeProblems,
): Finding[] {
  // Skip corrupt members, which `corruptionFindings` reports.
  const absent = members.filter(({ state, corruption }) => state !== 'up' && corruption === '');
  return absent.map((member): Finding => {
    const problems = takeProblems((problem) => isAbout(member, problem));
    const removal = `"raftwright ctl member remove ${hexIdOf(member)}"`;
    // Suggest removing the member only if there is a quorum to commit the removal.
    const lastResort = spareVoters < 0 ? '' : `. If it is permanently lost, run ${removal}`;
    const isAdded = member.state === 'not started';
    const defaults = isAdded
      ? {
          cause: `no member has joined from ${addressOf(member)}`,
          remedy: `start the added member with --initial-cluster-state existing, or undo the change with ${removal}`,
        }
      : {
          cause: member.isConnected
            ? `it accepts connections at ${addressOf(member)}, but sends nothing: it is paused, or cannot connect back`
            : `no member responds at ${addressOf(member)}: it is stopped, paused or partitioned`,
          remedy: `start the member, or check its log, its machine and the network${lastResort}`,
        };
    const reasons = problems.length > 0 ? reasonsOf(problems) : defaults;
    return {
      severity: 'attention',
      what: isAdded
        ? `${member.name} was added, but has not started`
        : `${member.name} is unreachable`,
      cause: reasons.cause,
      remedy: isAdded ? defaults.remedy : reasons.remedy,
    };
  });
}

interface Link {
  readonly from: MemberView;
  readonly to: MemberView;
}

/** The links between running members that are down. Links are directed: every member dials every other member. */
function brokenLinks({ members }: ClusterView): Link[] {
  const running = members.filter(({ state }) => state === 'up');
  return running.flatMap((from) => {
    const views = from.report?.isBrief === false ? from.report.members : [];
    const isBroken = (to: MemberView): boolean =>
      to !== from && views.some(({ node, isConnected }) => node === to.known.node && !isConnected);
    return running.filter(isBroken).map((to) => ({ from, to }));
  });
}

/** Diagnoses broken links. The links of one member are reported together, because they probably share a cause. */
export function linkFindings(cluster: ClusterView, takeProblems: TakeProblems): Finding[] {
  const findings: Finding[] = [];
  for (let remaining = brokenLinks(cluster); remaining.length > 0;) {
    const linksOf = (member: MemberView): Link[] =>
      remaining.filter(({ from, to }) => from === member || to === member);
    const center = cluster.members.reduce((a, b) =>
      linksOf(b).length > linksOf(a).length ? b : a,
    );
    const links = linksOf(center);
    remaining = remaining.filter((link) => !links.includes(link));
    const isBetween = (problem: MemberProblem, a: MemberView, b: MemberView): boolean =>
      problem.name === a.name && isAbout(b, problem);
    const problems = takeProblems((it) =>
      links.some(({ from, to }) => isBetween(it, from, to) || isBetween(it, to, from)),
    );
    const targets = [...new Set(links.map(({ to }) => addressOf(to)))];
    const defaults = {
      cause: `these members are running, but no connection to ${targets.join(' or ')} stays open`,
      remedy:
        'check the network, the firewall, and the peer addresses and certificates of both sides',
    };
    findings.push({
      severity: 'attention',
      what: linksText(center, links),
      ...(problems.length > 0 ? reasonsOf(problems) : defaults),
    });
  }
  return findings;
}

function linksText(center: MemberView, links: readonly Link[]): string {
  const targets = namesOf(links.filter(({ from }) => from === center).map(({ to }) => to));
  const sources = namesOf(links.filter(({ to }) => to === center).map(({ from }) => from));
  if (targets === sources) return `${center.name} has no connection to or from ${targets}`;
  return [
    ...(targets === '' ? [] : [`${center.name} cannot connect to ${targets}`]),
    ...(sources === '' ? [] : [`${sources} cannot connect to ${center.name}`]),
  ].join(', and ');
}

/**
 * Diagnoses running members that send no report, have not joined, lag or have no leader. Reports one issue per member.
 */
export function progressFindings(cluster: ClusterView, takeProblems: TakeProblems): Finding[] {
  const { members, leader } = cluster;
  const unlinked = new Set(brokenLinks(cluster).flatMap(({ from, to }) => [from, to]));
  const findingOf = (member: MemberView): Omit<Finding, 'severity'> | undefined => {
    const { name, report, lag } = member;
    const problems = takeProblems((it) => it.kind === 'leader' && it.name === name);
    const logged = problems.length > 0 && reasonsOf(problems);
    // If the member has a broken link, `linkFindings` already reports the cause.
    const isExplained = unlinked.has(member);
    if (report === undefined && !isExplained) {
      return {
        what: `${name} is running, but its report has not arrived`,
        cause:
          'the member is overloaded or has just stopped, or its link to the queried member is down',
        remedy:
          'retry. If the report is still missing, check the network, and the log and load of that member',
      };
    }
    if (report?.takesPart === false && !isExplained) {
      return {
        what: `${name} is running, but is not admitted yet`,
        cause:
          'the member has not been admitted by a majority of the members, or has lost its data',
        remedy:
          'start a majority of the members. The log of the affected member says what it is waiting for',
        ...logged,
      };
    }
    if (leader === undefined) return undefined;
    if (member.isLagging && !(isExplained && report?.leader === '')) {
      const what = `${name} lags ${countText(lag, 'entry', 'entries')} behind`;
      if (report?.problems.some(({ kind }) => kind === 'space'))
        return {
          what,
          cause: 'the member is short of disk space',
          remedy: 'add disk space, and retry',
        };
      return {
        what,
        cause:
          'the member is catching up after a start or an outage, or its disk, CPU or network is too slow',
        remedy:
          'retry in a minute. If the lag does not shrink, check the network, and the disk and load of that member',
      };
    }
    if (report?.leader !== '' || isExplained) return undefined;
    return {
      what: `${name} has no contact with the leader ${leader.name}`,
      cause: 'the member has just started, or its messages to and from the leader are lost or late',
      remedy: 'retry. If it persists, check the network between that member and the leader',
      ...logged,
    };
  };
  return members
    .flatMap((member) => (member.state === 'up' && findingOf(member)) || [])
    .map((finding) => ({ severity: 'attention', ...finding }));
}

/** Findings about membership changes in progress. */
export function membershipChangeFindings({ members, leader, voters }: ClusterView): Finding[] {
  const isJoint = members.some(({ known }) => known.isOutgoing);
  const findings = members.flatMap((member): Finding[] => {
    const { name, known, report, state } = member;
    const isChangingRole = isJoint && known.isVoter !== known.isOutgoing;
    const change =
      known.listed?.pending || (isChangingRole && (known.isVoter ? 'promotion' : 'removal'));
    const found: Finding[] = [];
    if (change && state !== 'not started') {
      found.push({
        severity: 'attention',
        what: `The ${change} of ${name} is pending`,
        cause:
          change === 'removal'
            ? 'the change was accepted, and completes when the remaining voters have a quorum'
            : 'the change was accepted, and completes when the member responds and has nearly caught up',
        remedy: `keep ${name} and the other members running until the change is complete`,
      });
    } else if (member.role === 'learner' && state === 'up' && leader !== undefined) {
      found.push({
        severity: 'note',
        what: `${name} is a learner`,
        cause: 'the member was added with --learner, and does not count towards the quorum',
        remedy: `to give it a vote, run "raftwright ctl member promote ${hexIdOf(member)}"`,
      });
    }
    if (report?.isDrained) {
      found.push({
        severity: 'attention',
        what: `${name} serves no clients`,
        cause: 'the member was drained',
        remedy: 'restart it',
      });
    }
    return found;
  });
  // Do not flag an even number of voters while a learner may be about to be promoted.
  if (voters.length % 2 === 1 || voters.length < members.length || isJoint) return findings;
  return [
    ...findings,
    {
      severity: 'note',
      what: `The cluster has ${countText(voters.length, 'voter')}`,
      cause: `an even number of voters tolerates no more failures than ${voters.length - 1} would`,
      remedy: 'add or remove a voter',
    },
  ];
}

export function versionFindings({ members }: ClusterView): Finding[] {
  const running = members.filter(({ state, version }) => state === 'up' && version !== '');
  const groups = groupBy(running, ({ version }) => version);
  const brief = members.filter(({ report }) => report?.isBrief);
  if (groups.length < 2 && brief.length > 0) {
    return [
      {
        severity: 'note',
        what: `${namesWithVerb(brief, 'is', 'are')} only partly checked`,
        cause: 'etcd does not report on links, disks, certificates and the history',
        remedy: 'check these in the metrics and the log of etcd',
      },
    ];
  }
  if (groups.length < 2) return [];
  const versions = groups.map(
    (group) => `${namesWithVerb(group, 'runs', 'run')} ${group[0].version}`,
  );
  return [
    {
      severity: 'attention',
      what: 'The members run different versions',
      cause: versions.join('; '),
      remedy: 'finish the upgrade, one member at a time: see "Upgrade" in docs/store/deploy.md',
    },
  ];
}
