/** Findings and measurements on the speed of the links between members. */

import type { Finding, Link } from '../../api/doctor.ts';
import { backlogReasons } from './backlogs.ts';
import { type ClusterView, type MemberView, quorumOf } from './cluster-view.ts';
import { namesOf, type TakeProblems } from './wording.ts';

/** The measured links between running members, identified by member name. */
export function linksOf({ members }: ClusterView): Link[] {
  const running = members.filter(({ state }) => state === 'up');
  return running.flatMap((from) =>
    running.flatMap((to) => {
      const link = from.report?.links.find((one) => one.to === to.known.node);
      return link === undefined ? [] : { ...link, from: from.name, to: to.name };
    }),
  );
}

/** A send backlog of this age is enough to explain a slow commit, in milliseconds. */
const significantBacklogMs = 1000;

/** Whether saturated links keep the leader's entries from reaching a quorum. Writes are then slow, but not stuck. */
export function isDelayedByLinks({ primaryReport, voters }: ClusterView): boolean {
  const isBehindLink = ({ known }: MemberView): boolean =>
    primaryReport.links.some(
      ({ to, fullMs, backlogMs }) =>
        to === known.node && (fullMs > 0 || backlogMs >= significantBacklogMs),
    );
  const working = voters.filter(({ isWorking }) => isWorking);
  return working.filter((voter) => !isBehindLink(voter)).length < quorumOf(voters);
}

/** Diagnoses saturated links. A member's outbound links are reported together, because they probably share a cause. */
export function slowLinkFindings({ members }: ClusterView, takeProblems: TakeProblems): Finding[] {
  const logged = takeProblems(({ kind }) => kind === 'link');
  const running = members.filter(({ state }) => state === 'up');
  return running.flatMap((from): Finding[] => {
    const slow = running.flatMap(({ name, known }) => {
      const problem = logged.find((it) => it.name === from.name && it.peer === name);
      const full = from.report?.links.find(({ to, fullMs }) => to === known.node && fullMs > 0);
      const reasons = full === undefined ? problem : backlogReasons(full);
      return reasons === undefined ? [] : { ...reasons, name, isLasting: problem !== undefined };
    });
    const [first] = slow;
    if (first === undefined) return [];
    const causes = slow.map(({ name, cause }) => `to ${name}: ${cause}`);
    const isSustained = slow.some((link) => link.isLasting);
    const [noun, is, was] = slow.length === 1 ? ['link', 'is', 'was'] : ['links', 'are', 'were'];
    const state = isSustained ? `${is} too slow for the load` : `${was} briefly saturated`;
    return [
      {
        severity: isSustained ? 'attention' : 'note',
        what: `The ${noun} from ${from.name} to ${namesOf(slow)} ${state}`,
        cause: slow.length === 1 ? first.cause : causes.join('\n'),
        remedy: first.remedy,
      },
    ];
  });
}
