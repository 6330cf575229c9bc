/** Builds this member's report, which the doctor merges with those of the others. Works without a leader. */

import type { Guard } from '../../../cluster/identity/index.ts';
import { asNodeId, type RaftStatus } from '../../../raft/index.ts';
import { type Clock, defaultTickMs, type LinkMeasures } from '../../../replica/index.ts';
import type { KnownMember, Link, Report, ReportedProblem } from '../../api/doctor.ts';
import type { BackupSchedule } from '../backup-schedule/schedule.ts';
import { listedMembers, nodesOf } from '../cluster/cluster-service.ts';
import type { Levels } from '../cluster/levels.ts';
import type { MemberFlags } from '../config/flags.ts';
import { maxSupportedLevel } from '../config/version.ts';
import type { Health } from '../health/health.ts';
import type { LogDiskMonitor } from '../health/log-disk-monitor.ts';
import { kindOf, type OpenProblem, type Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';
import { earliestExpiry } from '../tls/certificates.ts';
import { Backlogs, pollMs } from './backlogs.ts';

export interface ReporterOptions {
  readonly member: Member;
  readonly flags: Pick<
    MemberFlags,
    | 'name'
    | 'advertiseClientUrls'
    | 'advertisePeerUrls'
    | 'quotaBytes'
    | 'retention'
    | 'compactsForSpace'
    | 'peerTls'
    | 'clientTls'
  >;
  readonly guard: Pick<Guard, 'cluster' | 'connectedMs'>;
  readonly clock: Clock;
  readonly problems: Pick<Problems, 'open' | 'set'>;
  /** The package version. */
  readonly version: string;
  readonly levels: Pick<Levels, 'detailsOf'>;
  readonly syncs: Pick<LogDiskMonitor, 'summary'>;
  readonly health: Pick<Health, 'evaluate'>;
  readonly isDrained: () => boolean;
  readonly backups: Pick<BackupSchedule, 'ageMs' | 'intervalMs'> | null;
}

/**
 * Progress is measured by comparing the current Raft status with an earlier sample. The age of that sample depends on
 * the peer timeout, within these bounds.
 */
const sampleAgeSeconds = { min: 3, max: 30 };

/** The maximum number of problems of one kind in a report. Untrusted clients can cause many. */
const maxProblemsPerKind = 10;

/** The maximum length of a problem's cause, which may quote client input. */
const maxTextLength = 1000;

export class Reporter {
  readonly #options: ReporterOptions;
  /** Recent Raft status samples, one per second, oldest first. */
  readonly #samples: RaftStatus[] = [];
  readonly #backlogs: Backlogs;
  #compaction: { readonly revision: number; readonly atMs: number };

  constructor(options: ReporterOptions) {
    this.#options = options;
    const { member, clock, problems } = options;
    this.#backlogs = new Backlogs(problems);
    clock.every(pollMs, () => this.#pollLinks());
    this.#compaction = { revision: 0, atMs: clock.now() };
    clock.every(1000, () => {
      const sampleCount = this.#samples.push(member.replica.status());
      if (sampleCount > sampleAgeSeconds.max + 1) this.#samples.shift();
      const revision = member.machine.keys.compactRevision;
      if (revision !== this.#compaction.revision)
        this.#compaction = { revision, atMs: clock.now() };
    });
  }

  /** The response timeout for the slowest peer, in milliseconds. */
  get responseTimeoutMs(): number {
    const { member } = this.#options;
    return Math.max(
      0,
      ...nodesOf(member).map((node) => member.replica.responseTimeoutMs(asNodeId(node))),
    );
  }

  report(): Report {
    const { member, flags, guard, clock, problems, syncs, isDrained, backups } = this.#options;
    const conditions = this.#options.health.evaluate();
    const { keys, size, access } = member.machine;
    const status = member.replica.status();
    const { currentTerm: term, commitIndex, appliedIndex } = status;
    const { min, max } = sampleAgeSeconds;
    const seconds = Math.min(Math.max(min, Math.ceil(this.responseTimeoutMs / 1000) + 1), max);
    const earlier = this.#samples.at(-seconds - 1);
    return {
      node: member.node,
      cluster: guard.cluster?.id ?? '',
      isBrief: false,
      takesPart: member.isParticipating,
      isDrained: isDrained(),
      hasUsers: access.isEnabled,
      term,
      leader: status.leader ?? '',
      commitIndex,
      appliedIndex,
      earlierCommitIndex: earlier?.commitIndex ?? 0,
      isStuck: earlier?.currentTerm === term && earlier.lastIndex > commitIndex,
      ...syncs.summary(),
      isFull: conditions.has('alarm:NOSPACE'),
      stateBytes: size.databaseBytes,
      quotaBytes: flags.quotaBytes,
      revision: keys.revision,
      compactRevision: keys.compactRevision,
      compactsRegularly: flags.retention !== null || flags.compactsForSpace,
      uncompactedSeconds: Math.floor((clock.now() - this.#compaction.atMs) / 1000),
      certificateEnd: earliestExpiry(
        [flags.peerTls?.pair, flags.peerTls?.clientPair, flags.clientTls?.pair].flatMap(
          (pair) => pair?.cert ?? [],
        ),
      ),
      backups:
        backups === null
          ? undefined
          : { intervalMs: Math.round(backups.intervalMs), ageMs: Math.round(backups.ageMs ?? -1) },
      members: this.#members(status),
      problems: toReportedProblems(problems.open),
      links: this.#links(),
    };
  }

  #links(): Link[] {
    return this.#measuredLinks().map(({ node, name, measures }) => ({
      from: this.#options.member.node,
      to: node,
      roundTripMicros: Math.ceil(1000 * measures.roundTripMs),
      waitingBytes: measures.waitingBytes,
      backlogMs: Math.round(measures.backlogMs),
      fullMs: this.#backlogs.fullMs(name),
      bytesPerSecond: Math.round(measures.bytesPerSecond ?? 0),
    }));
  }

  #pollLinks(): void {
    const status = this.#options.member.replica.status();
    // Ignore unresponsive peers. Data also queues up for a paused or partitioned peer, which does not indicate a slow
    // link.
    const responsive = this.#measuredLinks().filter(
      ({ node }) => node === status.leader || this.#isResponsive(node, status),
    );
    this.#backlogs.poll(new Map(responsive.map(({ name, measures }) => [name, measures])));
  }

  /** The members that this one is connected to, with the measurements of their links. */
  #measuredLinks(): { node: string; name: string; measures: LinkMeasures }[] {
    const { member, guard } = this.#options;
    const listed = listedMembers(member);
    return nodesOf(member).flatMap((node, at) => {
      const measures = member.replica.measures(asNodeId(node));
      const { name = '', ID = 0n } = listed[at] ?? {};
      if (measures === null || guard.connectedMs(node) === null) return [];
      return { node, name: name || ID.toString(16), measures };
    });
  }

  /** Whether this member leads, and has recently heard from `node`. */
  #isResponsive(node: string, { peers }: RaftStatus): boolean {
    const { replica } = this.#options.member;
    return peers.some(
      ({ peer, ticksSinceContact }) =>
        peer === node && ticksSinceContact * defaultTickMs < 2 * replica.responseTimeoutMs(peer),
    );
  }

  #members(status: RaftStatus): KnownMember[] {
    const { membership, peers } = status;
    const { member, flags, guard, levels, version } = this.#options;
    const listed = listedMembers(member);
    // A new member is missing from its own copy of the member list until it has received the log.
    const ownEntry = {
      ID: member.id,
      name: flags.name,
      isLearner: true,
      peerURLs: flags.advertisePeerUrls,
      clientURLs: flags.advertiseClientUrls,
    };
    return [...new Set([...nodesOf(member), member.node])].map((node, at) => {
      const about =
        node === member.node ? { version, level: maxSupportedLevel } : levels.detailsOf(node);
      const { matchIndex = 0 } = peers.find((it) => it.peer === node) ?? {};
      return {
        node,
        listed: listed[at] ?? ownEntry,
        isVoter: membership.voters.some((voter) => voter === node),
        isOutgoing: membership.outgoing.some((voter) => voter === node),
        isCorrupt: member.machine.roster.corrupt.has(node),
        damage: member.corruptionOf(node) ?? '',
        isConnected: guard.connectedMs(node) !== null,
        version: about?.version ?? '',
        level: about?.level ?? 0,
        // For a new leader, every peer looks recently contacted. Only a match index shows that it has answered.
        isFollowing: matchIndex > 0 && this.#isResponsive(node, status),
        matchIndex,
      };
    });
  }
}

function toReportedProblems(open: readonly OpenProblem[]): ReportedProblem[] {
  const counts = new Map<string, number>();
  return open.flatMap(({ key, peer = '', what, cause, remedy }) => {
    const kind = kindOf(key);
    const count = counts.get(kind) ?? 0;
    counts.set(kind, count + 1);
    if (count >= maxProblemsPerKind) return [];
    return { kind, peer, what, cause: cause.slice(0, maxTextLength), remedy };
  });
}
