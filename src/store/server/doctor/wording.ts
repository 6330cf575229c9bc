/** Helpers for formatting the doctor's findings. */

import type { Finding, ReportedProblem } from '../../api/doctor.ts';
import type { MemberView } from './cluster-view.ts';

type Named = Pick<MemberView, 'name'>;

/** Formats member names as `n1`, `n1 and n2`, or `n1, n2 and n3`. */
export function namesOf(members: readonly Named[]): string {
  const names = [...new Set(members.map(({ name }) => name))];
  const last = names.pop() ?? '';
  return names.length === 0 ? last : `${names.join(', ')} and ${last}`;
}

/** Formats member names followed by a verb that agrees with them: `n1 is`, or `n1 and n2 are`. */
export const namesWithVerb = (
  members: readonly Named[],
  singular: string,
  plural: string,
): string => `${namesOf(members)} ${members.length === 1 ? singular : plural}`;

/** Formats a count with its noun, such as `1 entry` or `2,000 entries`. */
export const countText = (count: number, singular: string, plural = `${singular}s`): string =>
  `${String(count).replace(/\B(?=(\d{3})+$)/g, ',')} ${count === 1 ? singular : plural}`;

/** Formats a time in microseconds as `0.4 ms` or `120 ms`. */
export const timeText = (micros: number): string =>
  `${(micros / 1000).toFixed(micros < 10_000 ? 1 : 0)} ms`;

/** Groups items by key, in order of first appearance. */
export function groupBy<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
): (readonly [Item, ...Item[]])[] {
  return [...Map.groupBy(items, keyOf).values()] as [Item, ...Item[]][];
}

/** A problem, with the name of the member that has it. */
export interface MemberProblem extends ReportedProblem, Named {}

/** Removes and returns the matching member warnings, so that the diagnosis does not list a warning twice. */
export type TakeProblems = (predicate: (problem: MemberProblem) => boolean) => MemberProblem[];

/** The cause and remedy that one member reports for a problem. */
export type Reason = Pick<MemberProblem, 'name' | 'cause' | 'remedy'>;

/** The maximum number of causes or remedies in one finding, so that all findings fit on a screen. */
const maxReasons = 3;

/** The causes and remedies of some problems, without duplicates. */
export function reasonsOf(problems: readonly Reason[]): Pick<Finding, 'cause' | 'remedy'> {
  const causes = groupBy(problems, ({ cause }) => cause).slice(0, maxReasons);
  const remedies = new Set(
    causes.map((group) => group[0].remedy.replaceAll('this member', () => namesOf(group))),
  );
  return {
    cause: causes.map((group) => `at ${namesOf(group)}: ${group[0].cause}`).join('\n'),
    remedy: [...remedies].join('\n'),
  };
}
