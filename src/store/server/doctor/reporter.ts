/** Makes a member's report on itself, which the doctor joins with others. It needs no leader. */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Guard } from '../../../identity/index.ts';
import type { RaftStatus } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { KnownMember, Report, ReportedProblem } from '../../api/doctor.ts';
import { listedMembers, nodesOf } from '../cluster/cluster-service.ts';
import type { Levels } from '../cluster/levels.ts';
import type { MemberFlags } from '../config/flags.ts';
import { ownLevel } from '../config/version.ts';
import type { OpenProblem, Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';
import type { SyncTimes } from './sync-times.ts';

export interface ReporterOptions {
  readonly member: Member;
  readonly flags: Pick<
    MemberFlags,
    | 'name'
    | 'advertiseClientUrls'
    | 'advertisePeerUrls'
    | 'quotaBytes'
    | 'retention'
    | 'peerTls'
    | 'clientTls'
  >;
  readonly guard: Pick<Guard, 'cluster' | 'connectedMs'>;
  readonly clock: Clock;
  readonly problems: Pick<Problems, 'open'>;
  /** The package version. */
  readonly version: string;
  readonly levels: Pick<Levels, 'toldBy'>;
  readonly syncs: Pick<SyncTimes, 'summary'>;
  readonly isDrained: () => boolean;
}

/** A member's progress is compared with that of this many seconds ago, or up to one more. */
const earlierSeconds = 3;

/** The most problems of one kind in a report. Outsiders can cause many. */
const maxOfKind = 10;

/** The most characters of a problem's text. It may quote a client. */
const maxTextLength = 1000;

export class Reporter {
  readonly #options: ReporterOptions;
  /** One for each of the last seconds, oldest first. */
  readonly #earlier: RaftStatus[] = [];
  #compaction: { readonly revision: number; readonly atMs: number };

  constructor(options: ReporterOptions) {
    this.#options = options;
    const { member, clock } = options;
    this.#compaction = { revision: 0, atMs: clock.now() };
    clock.every(1000, () => {
      if (this.#earlier.push(member.replica.status()) > earlierSeconds + 1) this.#earlier.shift();
      const revision = member.machine.keyspace.compactRevision;
      if (revision !== this.#compaction.revision)
        this.#compaction = { revision, atMs: clock.now() };
    });
  }

  report(): Report {
    const { member, flags, guard, clock, problems, syncs, isDrained } = this.#options;
    const { keyspace, access } = member.machine;
    const status = member.replica.status();
    const { currentTerm: term, commitIndex, appliedIndex } = status;
    const earlier = this.#earlier.at(-earlierSeconds - 1);
    return {
      node: member.node,
      cluster: guard.cluster?.id ?? '',
      isBrief: false,
      takesPart: member.takesPart,
      isDrained: isDrained(),
      hasUsers: access.isEnabled,
      term,
      leader: status.leader ?? '',
      commitIndex,
      appliedIndex,
      earlierCommitIndex: earlier?.commitIndex ?? 0,
      isStuck: earlier?.currentTerm === term && earlier.lastIndex > commitIndex,
      ...syncs.summary(),
      isFull: keyspace.databaseBytes > flags.quotaBytes,
      stateBytes: keyspace.databaseBytes,
      quotaBytes: flags.quotaBytes,
      revision: keyspace.revision,
      compactRevision: keyspace.compactRevision,
      compactsRegularly: flags.retention !== null,
      uncompactedSeconds: Math.floor((clock.now() - this.#compaction.atMs) / 1000),
      certificateEnd: firstEnd(
        [flags.peerTls?.pair, flags.peerTls?.callerPair, flags.clientTls?.pair].flatMap(
          (pair) => pair?.cert ?? [],
        ),
      ),
      members: this.#members(status),
      problems: reported(problems.open),
    };
  }

  #members({ membership, peers, electionTicks }: RaftStatus): KnownMember[] {
    const { member, flags, guard, levels, version } = this.#options;
    const listed = listedMembers(member);
    // A new member is not in its own list until it has received the log.
    const own = {
      ID: member.id,
      name: flags.name,
      isLearner: true,
      peerURLs: flags.advertisePeerUrls,
      clientURLs: flags.advertiseClientUrls,
    };
    return [...new Set([...nodesOf(member), member.node])].map((node, at) => {
      const about = node === member.node ? { version, level: ownLevel } : levels.toldBy(node);
      const { ticksSinceContact = 0, matchIndex = 0 } = peers.find((it) => it.peer === node) ?? {};
      return {
        node,
        listed: listed[at] ?? own,
        isVoter: membership.voters.some((voter) => voter === node),
        isOutgoing: membership.outgoing.some((voter) => voter === node),
        isCorrupt: member.machine.roster.corrupt.has(node),
        isConnected: guard.connectedMs(node) !== null,
        version: about?.version ?? '',
        level: about?.level ?? 0,
        // For a new leader, every peer looks recently contacted. Only a match index shows that it has answered.
        isFollowing: matchIndex > 0 && ticksSinceContact < 2 * electionTicks,
        matchIndex,
      };
    });
  }
}

function reported(open: readonly OpenProblem[]): ReportedProblem[] {
  const counts = new Map<string, number>();
  return open.flatMap(({ key, peer = '', what, cause, remedy }) => {
    const [kind = ''] = key.split(':');
    const count = counts.get(kind) ?? 0;
    counts.set(kind, count + 1);
    if (count >= maxOfKind) return [];
    return { kind, peer, what, cause: cause.slice(0, maxTextLength), remedy };
  });
}

/** When the first of these certificates expires, in seconds since 1970; 0 if none can be read. */
function firstEnd(files: readonly string[]): number {
  const ends = files.flatMap((file) => {
    try {
      return Date.parse(new X509Certificate(readFileSync(file)).validTo) / 1000;
    } catch {
      // The member reports such a file as a problem.
      return [];
    }
  });
  return ends.length === 0 ? 0 : Math.min(...ends);
}
