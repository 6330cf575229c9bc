/** All services of a member, and the objects that they share. */

import { timeOfDayMs } from '../../common/time-of-day.ts';
import type { Guard } from '../../identity/index.ts';
import type { Clock } from '../../replica/index.ts';
import { TimerScope } from '../../replica/timer-scope.ts';
import type { Method } from '../../rpc/grpc/server.ts';
import { compactionRequest } from '../api/kv.ts';
import { authService } from './auth/auth-service.ts';
import { PasswordQueue } from './auth/password-queue.ts';
import type { SignedTokens } from './auth/signed-tokens.ts';
import { Tokens } from './auth/tokens.ts';
import { withUsers } from './auth/users.ts';
import { spareOnDisk } from './backup/room.ts';
import { snapshotService } from './backup/snapshot-service.ts';
import { BackupSchedule } from './backup-schedule/schedule.ts';
import { sourceOf } from './backup-schedule/source.ts';
import { browseService } from './browsing/browse-service.ts';
import { clusterService } from './cluster/cluster-service.ts';
import { syncMembership } from './cluster/membership-sync.ts';
import { PreferredLeader } from './cluster/preferred-leader.ts';
import type { MemberFlags } from './config/flags.ts';
import { Doctor } from './doctor/doctor.ts';
import { Reporter, type ReporterOptions } from './doctor/reporter.ts';
import { Health, type HealthOptions } from './health/health.ts';
import type { Host } from './host.ts';
import { Admission } from './kv/admission.ts';
import { compactRegularly } from './kv/auto-compaction.ts';
import { kvService } from './kv/kv-service.ts';
import { Quota } from './kv/quota.ts';
import { rangeStream } from './kv/range-stream.ts';
import { Reads } from './kv/reads.ts';
import { SampleFile } from './kv/sample-file.ts';
import { SpaceCompaction } from './kv/space-compaction.ts';
import { LeaseClock } from './leases/lease-clock.ts';
import { leaseRoom } from './leases/lease-room.ts';
import { leaseService } from './leases/lease-service.ts';
import { LeaseTimes, newLeaseId } from './leases/lease-times.ts';
import { concurrencyServices } from './locks/concurrency-service.ts';
import { Locks } from './locks/locks.ts';
import type { OpenFile } from './log/line-file.ts';
import type { Log } from './log/logger.ts';
import type { Problems } from './log/problems.ts';
import { noteRepairedFile } from './log/repaired-file.ts';
import { type CommandKind, commandKinds } from './machine/commands.ts';
import { leaseExpiry } from './machine/lease-expiry.ts';
import { CorruptionCheck } from './maintenance/corruption-check.ts';
import { healthService } from './maintenance/health-service.ts';
import { maintenanceServices } from './maintenance/maintenance-service.ts';
import { watchRestoreClock } from './member/after-restore.ts';
import { Isolation, withRequiredLeader } from './member/isolation.ts';
import type { Member } from './member/member.ts';
import { quorumWaitMs, roundTripMs } from './member/waits.ts';
import { AuditLog } from './request-log/audit-log.ts';
import { roundTripOfRequests, withSlowRequests } from './request-log/slow-requests.ts';
import { DiskSpace, type DiskSpaceOptions } from './space/disk-space.ts';
import { SpaceReports } from './space/reports.ts';
import { keepCollecting } from './state/garbage-collection.ts';
import type { MemberState } from './state/member-state.ts';
import { limitReplacedTables } from './state/replaced-tables.ts';
import { WatchHub } from './watches/watch-hub.ts';
import { watchService } from './watches/watch-service.ts';

export interface ServicesOptions {
  readonly member: Member;
  readonly state: MemberState;
  readonly disk: Pick<
    DiskSpaceOptions,
    'volumes' | 'logStore' | 'snapshotBytes' | 'deleteSetAside'
  >;
  readonly flags: MemberFlags;
  readonly host: Host;
  readonly guard: Pick<Guard, 'cluster' | 'connectedMs'>;
  /** The name that members exchange. */
  readonly clusterName: string;
  /** The longest message of a client, in bytes. */
  readonly maxMessageBytes: number;
  readonly clock: Clock;
  /** Sends bytes to `receive` of another member. They may be lost. */
  readonly tell: (member: string, bytes: Uint8Array) => void;
  readonly log: Log;
  readonly problems: Problems;
  /** Null: there is no audit log. */
  readonly auditFile: OpenFile | null;
  /** What only the doctor needs. */
  readonly vitals: Pick<ReporterOptions, 'version' | 'levels' | 'isDrained'>;
  readonly evidence: Pick<HealthOptions, 'peers' | 'leadership' | 'files' | 'logDisk'>;
  /** Null: members remember tokens. */
  readonly signedTokens: SignedTokens | null;
  /** Resolves when this member has stopped serving clients. */
  readonly drain: () => Promise<void>;
}

/** The kinds of messages that members exchange besides Raft's. The first byte is the kind. */
const channels = { leases: 1, hashes: 2, doctor: 3, space: 10, leadership: 9 } as const;

export class Services {
  readonly methods: ReadonlyMap<string, Method>;
  readonly hub: WatchHub;
  readonly quota: Quota;
  readonly space: DiskSpace;
  readonly health: Health;
  readonly leaseClock: LeaseClock;
  readonly leaseTimes: LeaseTimes;
  readonly preferredLeader: PreferredLeader;
  readonly auditLog: AuditLog | null;
  readonly backups: BackupSchedule | null;
  /** Stops all background work. */
  readonly stop: () => void;
  readonly #corruptionCheck: CorruptionCheck;
  readonly #doctor: Doctor;

  constructor({
    member,
    state,
    disk,
    flags,
    host,
    guard,
    clusterName,
    maxMessageBytes,
    clock: given,
    tell,
    log,
    problems,
    auditFile: file,
    vitals,
    evidence,
    signedTokens,
    drain,
  }: ServicesOptions) {
    const { machine, loop, thresholds } = member;
    const clock = new TimerScope(given);
    // Otherwise timers and retries would run for ever, and the process could not exit.
    this.stop = () => clock.end();
    // Events leave together with the answer to the write. A promise costs less than `queueMicrotask`.
    const soon: Pick<Clock, 'after' | 'defer'> = {
      after: (ms, action) => clock.after(ms, action),
      defer: (action) => void Promise.resolve().then(action),
    };
    const hub = new WatchHub({
      keyspace: () => machine.keyspace,
      clock: soon,
      log,
      loop,
      onTooLarge: ({ from }, revision) =>
        problems.note('large-revision', {
          what: 'a watch is cancelled, because one revision has too many events for it',
          cause:
            'they do not fit into the memory budget. Its client is told that the revision is compacted',
          remedy: 'delete large ranges in parts, or give this member more memory',
          details: { key: from.slice(0, 200), revision },
        }),
    });
    const leaseClock = new LeaseClock({
      clock,
      thresholds,
      leases: () => machine.keyspace.leases,
      hasLeader: () => member.replica.leader !== null,
      allowanceMs: () => quorumWaitMs(member),
      roundTripMs: () => roundTripMs(member),
      submit: (expiry) => ownCommand(member, commandKinds.leaseExpire, leaseExpiry.encode(expiry)),
    });
    const tellOn =
      (channel: number) =>
      (to: string, bytes: Uint8Array): void =>
        tell(to, Buffer.concat([Uint8Array.of(channel), bytes]));
    const times = new LeaseTimes({
      member,
      leaseClock,
      clock,
      tell: tellOn(channels.leases),
      firstNumber: host.randomBytes(5).readUIntBE(0, 5),
    });
    machine.onChanged = () => hub.changed();
    machine.onCompacting = () => hub.beforeCompaction();
    limitReplacedTables(state, thresholds, clock, () => member.renewSnapshot());
    machine.onLeaseGranted = (lease) => leaseClock.granted(lease);
    machine.onLeaseExpiry = (expiry) => leaseClock.ages.follow(expiry);
    const { retention } = flags;
    const compact = (revision: number): Promise<boolean> =>
      ownCommand(member, commandKinds.ownCompact, compactionRequest.encode({ revision }));
    if (retention !== null) {
      compactRegularly({
        retention,
        clock,
        compact,
        keyspace: () => machine.keyspace,
        isLeader: () => member.replica.leader === member.node,
        file: new SampleFile(
          flags.dataDir,
          () => guard.cluster?.id ?? null,
          host.files,
          (damage) => noteRepairedFile(problems, damage),
        ),
      });
    }
    this.hub = hub;
    this.leaseClock = leaseClock;
    this.leaseTimes = times;
    syncMembership(member, guard, clock);
    const intervalMs = flags.corruptCheckMs;
    this.#corruptionCheck = new CorruptionCheck({
      member,
      clock,
      intervalMs,
      isFirst: flags.isComparedFirst,
      tell: tellOn(channels.hashes),
      log,
    });
    const { quotaBytes } = flags;
    const reports = new SpaceReports({ member, guard, clock });
    const history = flags.compactsForSpace
      ? new SpaceCompaction({ member, quotaBytes, disks: reports, clock, compact, log })
      : null;
    const quota = new Quota(member, quotaBytes, reports, history);
    this.quota = quota;
    const reads = new Reads(thresholds, clock, loop);
    const admission = new Admission({ member, quota, reports, problems, clock });
    const ofSpace = { ...disk, state, reports, tell: tellOn(channels.space) };
    const space = new DiskSpace({ ...ofSpace, member, clock, onReport: admission.advance });
    this.space = space;
    keepCollecting(machine, clock, loop, async () => {
      admission.advance();
      if (await state.reclaim(machine.keyspace)) member.renewSnapshot();
    });
    const shared = { member, flags, clock, log, problems };
    const health = new Health({ ...shared, ...evidence, quota, space, reports });
    this.health = health;
    const isReady = (): boolean => health.obstacles.length === 0;
    const ask = (leader: string): void => tell(leader, Uint8Array.of(channels.leadership));
    const mayLead = (): boolean =>
      isReady() && space.volumes.every((it) => it.roomFor('merges') >= 0);
    this.preferredLeader = new PreferredLeader({ ...shared, ask, isReady: mayLead });
    // The last lines are written when all other timers have ended.
    const lasting = {
      now: () => clock.now(),
      every: clock.every.bind(clock),
      after: given.after.bind(given),
    };
    this.auditLog = file && new AuditLog({ file, member, flags, clock: lasting, log, problems });
    watchRestoreClock(member, clock, problems);
    const taking = {
      dataDir: flags.dataDir,
      budgetBytes: thresholds.budgetBytes,
      spare: async (directory: string) => {
        const { device } = await host.statfs(directory);
        const own = space.volumes.filter((volume) => volume.device === device);
        return Math.min(await spareOnDisk(directory), ...own.map((it) => it.roomFor('merges')));
      },
    };
    const backups =
      flags.backups &&
      new BackupSchedule({
        flags: flags.backups,
        source: sourceOf({ member, clusterName, guard, ...taking }),
        spare: taking.spare,
        clock: given,
        loop,
        timeOfDayMs,
        log,
        problems,
      });
    this.backups = backups;
    const syncs = evidence.logDisk;
    const reporter = new Reporter({ ...shared, ...vitals, guard, backups, health, syncs });
    this.#doctor = new Doctor({ member, reporter, clock, tell: tellOn(channels.doctor) });
    const tokens = new Tokens(clock, flags.tokenTtlMs);
    machine.onToken = (note) => {
      // Tokens in the log from before the start may have expired long ago.
      if (member.hasCaughtUp) tokens.add(note, machine.access.revision);
    };
    clock.every(1000, () => tokens.deleteEnded(machine.access));
    const isolation = new Isolation(member, clock);
    const leases = () => machine.keyspace.leases;
    const limits = {
      admission,
      checkLeases: leaseRoom(leases, thresholds.leasesBytes, problems),
      ...flags,
    };
    const drawLeaseId = (): bigint => newLeaseId(host.randomBytes);
    const passwords = new PasswordQueue({ host, clock, bcryptCost: flags.bcryptCost });
    const methods = [
      ...kvService(member, reads, limits),
      rangeStream(member, reads),
      ...watchService(member, {
        hub,
        clock,
        maxFragmentBytes: maxMessageBytes,
        progressIntervalMs: flags.progressIntervalMs,
      }),
      ...leaseService(member, times, limits, drawLeaseId),
      ...concurrencyServices(
        member,
        new Locks({ member, hub, times, clock, newLeaseId: drawLeaseId }),
        admission,
      ),
      ...browseService(member, clock),
      snapshotService(member, { clock, problems, ...taking }),
      ...clusterService(member, {
        clock,
        guard,
        levels: vitals.levels,
        randomBytes: host.randomBytes,
        isChecked: flags.isReconfigChecked,
        maxLearners: flags.maxLearners,
        isReady,
      }),
      ...healthService,
      this.#doctor.method,
      ...maintenanceServices(member, {
        compareKeys: () => this.#corruptionCheck.compareSoon(),
        clock,
        quota,
        health,
        admission,
        freeSpace: () => space.free(),
        drain,
        onMoved: () => this.preferredLeader.noteMoved(),
      }),
      ...authService({ member, host, passwords, isolation, tokens, signedTokens }),
    ];
    // The check of a user may wait for a leader, so it comes second.
    const checked = withUsers(methods, { member, tokens, signedTokens });
    const admitted = withRequiredLeader(checked, member, isolation);
    const audited = this.auditLog?.watch(admitted) ?? admitted;
    this.methods = withSlowRequests(audited, {
      member,
      problems,
      clock,
      slowMs: flags.slowMs,
      roundTripMs: () => roundTripOfRequests(member.replica),
    });
  }

  /** Handles a message that another member has sent by `tell`. */
  receive(from: string, bytes: Uint8Array): void {
    const body = bytes.subarray(1);
    if (bytes[0] === channels.leases) this.leaseTimes.receive(from, body);
    else if (bytes[0] === channels.hashes) this.#corruptionCheck.receive(from, body);
    else if (bytes[0] === channels.leadership) this.preferredLeader.receive(from);
    else if (bytes[0] === channels.space) this.space.receive(from, body);
    else if (bytes[0] === channels.doctor) this.#doctor.receive(from, body);
  }
}

/** Proposes a command that no client has asked for. Resolves to whether it was applied. */
function ownCommand(member: Member, kind: CommandKind, request: Uint8Array): Promise<boolean> {
  return new Promise((resolve) => {
    const call = { timeoutMs: Number.POSITIVE_INFINITY, fail: () => resolve(false) };
    member.command(kind, request, call, () => resolve(true));
  });
}
