/** Reports of a healthy cluster, which tests modify. */

import {
  type KnownMember,
  knownMember,
  type Report,
  report,
} from '../../../../src/store/api/doctor.ts';

export interface ReportOverrides extends Partial<Report> {
  /** Overrides for the reporting member's view of its peers, keyed by name. */
  readonly sees?: { readonly [node: string]: Partial<KnownMember> };
}

/** An unreachable member. */
export const unreachable: Partial<KnownMember> = { isConnected: false, isFollowing: false };

export const listing = (number: number, more = {}): KnownMember['listed'] => ({
  ID: BigInt(number),
  name: `n${number}`,
  peerURLs: [`http://h${number}:2380`],
  clientURLs: [`http://h${number}:2379`],
  isLearner: false,
  ...more,
});

/** Builds the report of one of the members n1, n2, …, where n1 is the leader by default. */
export function reportOf(
  node: string,
  { sees = {}, ...changes }: ReportOverrides = {},
  size = 3,
): Report {
  const { leader = 'n1' } = changes;
  const members = Array.from({ length: size }, (_, at) => {
    const other = `n${at + 1}`;
    const isPeer = other !== node;
    return knownMember.create({
      node: other,
      listed: listing(at + 1),
      isVoter: true,
      version: '0.4.0',
      level: 5,
      isConnected: isPeer,
      ...(isPeer && node === leader && { isFollowing: true, matchIndex: 100 }),
      ...sees[other],
    });
  });
  return report.create({
    node,
    cluster: 'c',
    takesPart: true,
    term: 2,
    leader,
    members,
    commitIndex: 100,
    appliedIndex: 100,
    earlierCommitIndex: 90,
    stateBytes: 1000,
    quotaBytes: 1_000_000,
    revision: 50,
    ...changes,
  });
}

/** The reports of three members. `all` overrides fields in every report, and `each` in individual ones. */
export const threeReports = (
  all: ReportOverrides = {},
  each: { readonly [node: string]: ReportOverrides } = {},
): Report[] => ['n1', 'n2', 'n3'].map((node) => reportOf(node, { ...all, ...each[node] }));
