/** Example histories for each anomaly. Their reports are listed in reports.md in this directory. */

import {
  checkListAppend,
  checkRwRegister,
} from '../../../../../src/lab/check/checker/transactions/check.ts';
import { describeAnomaly } from '../../../../../src/lab/check/checker/transactions/describe.ts';
import { listHistory, registerHistory } from './histories.ts';

const lists: readonly (readonly string[])[] = [
  ['0-1 append 5 1', '2-3 r 5 [1]', '4-5 append 5 2', '6-7 r 5 [1]'],
  ['0-1 append 5 1, r 5 []'],
  ['0-1 r 5 [1], append 5 1'],
  ['0-1 append 5 1', '2-3 r 5 [1 7]'],
  ['0-1 append 5 1', '2-3 r 5 [1 1]'],
  ['0-9 append 5 1', '0-9 append 5 2', '1-2 r 5 [1 2]', '3-4 r 5 [2 1]'],
  ['0-1 fail: append 5 1', '2-3 append 5 2', '4-5 r 5 [1 2]'],
  ['0-9 append 5 1, append 5 2', '1-2 r 5 [1]', '10-11 r 5 [1 2]'],
  ['0-9 r 5 [], append 5 1', '0-9 r 5 [], append 5 2'],
  ['0-9 append 5 1, append 6 1', '0-9 append 5 2, append 6 2', '10-11 r 5 [1 2], r 6 [2 1]'],
  ['0-9 append 5 1, r 6 [1]', '0-9 append 6 1, r 5 [1]'],
  ['0-9 append 5 1, append 6 1', '1-8 r 5 [1], r 6 []', '10-11 r 6 [1]'],
  ['0-9 append 5 1', '0-9 append 6 1', '1-2 r 5 [1], r 6 []', '1-2 r 5 [], r 6 [1]'],
  ['0-9 r 5 [], append 6 1', '0-9 r 6 [], append 5 1', '10-11 r 5 [1], r 6 [1]'],
  ['0-1 append 5 1', '2-3 append 5 2', '4-5 r 5 [2 1]'],
  ['0-1 r 5 [1]', '2-3 info: append 5 1'],
  ['0-6 append 6 1', '1-9 r 6 [1], r 5 []', '2-3 append 5 1', '4-8 r 6 []'],
  ['0-3 append 5 1', '1-9 r 5 [], append 6 1', '4-8 r 6 []'],
];

/** Histories in which a client misses its own earlier write. */
const sessions: readonly (readonly string[])[] = [['0-1 p0 append 5 1', '2-3 p0 r 5 []']];

const registers: readonly (readonly string[])[] = [
  ['0-9 r 5 2, w 5 1', '0-9 r 5 1, w 5 2'],
  ['0-9 w 5 2, r 6 1', '0-9 r 6 2, r 5 2', '0-9 w 6 2, w 5 1', '0-9 r 5 1, w 6 1'],
  ['0-9 w 5 1', '0-9 w 5 2', '10-11 r 5 1', '12-13 r 5 2', '14-15 r 5 1'],
];

/** Returns the report for a history in which both orders of two never-read appends create a dependency cycle. */
export function everyOrderReport(): string {
  const history = ['0-9 r 5 [], append 6 1', '0-9 r 6 [], append 6 2, append 5 1'];
  const result = checkListAppend(listHistory(...history), ['snapshot-isolation']);
  const found = result.found.find(({ isRuledOut }) => isRuledOut);
  return found === undefined ? '' : describeAnomaly(result, found);
}

/** The first report for each anomaly type. */
export function exampleReports(): ReadonlyMap<string, string> {
  const reports = new Map<string, string>();
  const results = [
    ...lists.map((it) => checkListAppend(listHistory(...it))),
    ...sessions.map((it) =>
      checkListAppend(listHistory(...it), ['strong-session-snapshot-isolation']),
    ),
    ...registers.map((it) => checkRwRegister(registerHistory(...it))),
  ];
  for (const result of results) {
    for (const found of result.found) {
      const { name } = found.anomaly;
      if (!reports.has(name)) reports.set(name, describeAnomaly(result, found));
    }
  }
  return reports;
}
