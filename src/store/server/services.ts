/** All services of a member, and the objects that they share. */

import type { Guard } from '../../cluster/identity/index.ts';
import { timeOfDayMs } from '../../common/time-of-day.ts';
import { inMicrotask } from '../../common/timers.ts';
import type { Clock } from '../../replica/index.ts';
import { TimerScope } from '../../replica/timer-scope.ts';
import { compactionRequest } from '../api/kv.ts';
import type { Method } from '../rpc/grpc/server.ts';
import { authService } from './auth/auth-service.ts';
import { withAuthentication } from './auth/authentication.ts';
import { PasswordQueue } from './auth/password-queue.ts';
import { enableAuthentication } from './auth/root-password.ts';
import type { SignedTokens } from './auth/signed-tokens.ts';
import { Tokens } from './auth/tokens.ts';
import { availableOnDisk } from './backup/free-space.ts';
import { snapshotService } from './backup/snapshot-service.ts';
import { BackupSchedule } from './backup-schedule/schedule.ts';
import { backupSourceOf } from './backup-schedule/source.ts';
import { browseService } from './browsing/browse-service.ts';
import { clusterService } from './cluster/cluster-service.ts';
import { syncMembership } from './cluster/membership-sync.ts';
import type { Peers } from './cluster/peers.ts';
import { PreferredLeader } from './cluster/preferred-leader.ts';
import type { MemberFlags } from './config/flags.ts';
import { Doctor } from './doctor/doctor.ts';
import { Reporter, type ReporterOptions } from './doctor/reporter.ts';
import { Health, type HealthOptions } from './health/health.ts';
import { OutageGate } from './health/outage-gate.ts';
import { StallDetector } from './health/stall-detector.ts';
import type { Host } from './host.ts';
import { Admission } from './kv/admission.ts';
import { compactRegularly } from './kv/auto-compaction.ts';
import { kvService } from './kv/kv-service.ts';
import { Quota } from './kv/quota.ts';
import { rangeStream } from './kv/range-stream.ts';
import { ReadScheduler } from './kv/read-scheduler.ts';
import { SampleFile } from './kv/sample-file.ts';
import { SpaceCompaction } from './kv/space-compaction.ts';
import { LeaseClock } from './leases/lease-clock.ts';
import { leaseMemoryCheck } from './leases/lease-memory.ts';
import { leaseService } from './leases/lease-service.ts';
import { LeaseTimes, newLeaseId } from './leases/lease-times.ts';
import { concurrencyServices } from './locks/concurrency-service.ts';
import { Locks } from './locks/locks.ts';
import type { OpenFile } from './log/line-file.ts';
import type { Log } from './log/logger.ts';
import type { Problems } from './log/problems.ts';
import { reportRepairedFile } from './log/repaired-file.ts';
import { type CommandKind, commandKinds } from './machine/commands.ts';
import type { EmitEvent, MachineEvent } from './machine/events.ts';
import { leaseExpiry } from './machine/lease-expiry.ts';
import { CorruptionCheck } from './maintenance/corruption-check.ts';
import { healthService } from './maintenance/health-service.ts';
import { maintenanceServices } from './maintenance/maintenance-service.ts';
import { watchRestoreClock } from './member/after-restore.ts';
import { Isolation, withRequiredLeader } from './member/isolation.ts';
import type { Member } from './member/member.ts';
import { quorumWaitMs, roundTripMs } from './member/timeouts.ts';
import { AuditLog } from './request-log/audit-log.ts';
import { requestRoundTripMs, withSlowRequests } from './request-log/slow-requests.ts';
import { DiskSpace, type DiskSpaceOptions } from './space/disk-space.ts';
import { SpaceReports } from './space/reports.ts';
import { GarbageCollection } from './state/garbage-collection.ts';
import type { MemberState } from './state/member-state.ts';
import { limitReplacedTables } from './state/replaced-tables.ts';
import { limitReplay } from './state/replay-limit.ts';
import { WatchHub } from './watches/watch-hub.ts';
import { watchService } from './watches/watch-service.ts';

export interface ServicesOptions {
  readonly member: Member;
  readonly state: MemberState;
  readonly disk: Pick<
    DiskSpaceOptions,
    'volumes' | 'logStore' | 'snapshotBytes' | 'deleteQuarantined'
  >;
  readonly flags: MemberFlags;
  readonly host: Host;
  readonly guard: Pick<Guard, 'cluster' | 'connectedMs'>;
  /** The cluster name that members exchange. */
  readonly clusterName: string;
  /** The maximum size of a client message, in bytes. */
  readonly maxMessageBytes: number;
  readonly clock: Clock;
  /** Sends bytes to another member's `receive` function. Delivery is not guaranteed. */
  readonly sendToPeer: (member: string, bytes: Uint8Array) => void;
  /** Called when the member list may have changed. */
  readonly onMembers: () => void;
  readonly log: Log;
  readonly problems: Problems;
  /** Null: there is no audit log. */
  readonly auditFile: OpenFile | null;
  /** Inputs that only the doctor needs. */
  readonly doctorInputs: Pick<ReporterOptions, 'version' | 'levels' | 'isDrained'>;
  readonly evidence: Pick<HealthOptions, 'leadership' | 'files' | 'logDisk'> & {
    readonly peers: Peers;
  };
  /** Null if tokens are not signed, in which case members keep them in memory. */
  readonly signedTokens: SignedTokens | null;
  /** Resolves when this member has stopped serving clients. */
  readonly drain: () => Promise<void>;
}

/** The kinds of messages that members exchange besides Raft's. The first byte is the kind. */
const channels = { leases: 1, hashes: 2, doctor: 3, space: 10, leadership: 9, stalls: 11 } as const;

export interface Services {
  readonly methods: ReadonlyMap<string, Method>;
  readonly hub: WatchHub;
  readonly quota: Quota;
  readonly space: DiskSpace;
  readonly garbage: GarbageCollection;
  readonly health: Health;
  readonly leaseClock: LeaseClock;
  readonly leaseTimes: LeaseTimes;
  readonly preferredLeader: PreferredLeader;
  readonly auditLog: AuditLog | null;
  readonly backups: BackupSchedule | null;
  /** Resolves when the member is ready, and authentication is enabled if `rootPassword` asks for that. */
  readonly whenReady: () => Promise<void>;
  readonly onMachineEvent: EmitEvent;
  /** Handles a non-Raft message from another member. */
  readonly receive: (from: string, bytes: Uint8Array) => void;
  /** Stops all background work. Otherwise timers and retries would keep the process alive. */
  readonly stop: () => void;
}

export function createServices(baseOptions: ServicesOptions): Services {
  const clock = new TimerScope(baseOptions.clock);
  const options = { ...baseOptions, clock };
  const parts = createParts(options, baseOptions.clock);
  const authEnabled = applyRootPassword(options);
  return {
    ...parts,
    whenReady: () => authEnabled.then(() => parts.health.whenReady()),
    methods: createMethods(options, parts),
    onMachineEvent: (event) => onMachineEvent(options, parts, event),
    receive: (from, bytes) => receive(parts, from, bytes),
    stop: () => clock.end(),
  };
}

async function applyRootPassword({ member, flags, host, clock }: ServicesOptions): Promise<void> {
  const { rootPassword, bcryptCost } = flags;
  if (rootPassword === undefined) return;
  const hash = (): Promise<string> => host.hashPassword(rootPassword, bcryptCost);
  await enableAuthentication({ member, clock, hash });
}

type Parts = ReturnType<typeof createParts>;

/** @param unscopedClock a clock whose timers keep running after the services have stopped */
function createParts(options: ServicesOptions, unscopedClock: Clock) {
  const { member, state, flags, guard, clock, log } = options;
  const hub = createHub(options);
  const leases = createLeases(options);
  limitReplacedTables(state, member.thresholds, clock, () => member.renewSnapshot());
  limitReplay(member.replica, member.thresholds, clock, () => member.renewSnapshot());
  startAutoCompaction(options);
  syncMembership(member, guard, clock);
  const corruptionCheck = new CorruptionCheck({
    member,
    clock,
    intervalMs: flags.corruptCheckMs,
    isFirst: flags.hasInitialCorruptCheck,
    sendToPeer: senderOn(options, channels.hashes),
    log,
  });
  const spaceManagement = createSpaceManagement(options);
  const operations = createOperations(options, spaceManagement, unscopedClock);
  const tokens = new Tokens(clock, flags.tokenTtlMs);
  clock.every(1000, () => tokens.deleteInvalid(member.machine.access));
  return { hub, corruptionCheck, tokens, ...leases, ...spaceManagement, ...operations };
}

function createHub({ member, state, clock, log, problems }: ServicesOptions): WatchHub {
  // Defer by a microtask, so that watch events go out with the write's response.
  const microtaskClock: Pick<Clock, 'after' | 'defer'> = {
    after: (ms, action) => clock.after(ms, action),
    defer: inMicrotask,
  };
  return new WatchHub({
    keyspace: () => state.machine.keyspace,
    clock: microtaskClock,
    log,
    loop: member.loop,
    onTooLarge: ({ from }, revision) =>
      problems.note('large-revision', {
        what: 'a watch was cancelled, because one revision has too many events for it',
        cause:
          'the events do not fit into the memory budget. The client is told that the revision is compacted',
        remedy: 'delete large ranges in parts, or give this member more memory',
        details: { key: from.slice(0, 200), revision },
      }),
  });
}

function createLeases(options: ServicesOptions) {
  const { member, host, clock } = options;
  const { machine, thresholds } = member;
  const leaseClock = new LeaseClock({
    clock,
    thresholds,
    leases: () => machine.leases,
    hasLeader: () => member.replica.leader !== null,
    allowanceMs: () => quorumWaitMs(member),
    roundTripMs: () => roundTripMs(member),
    submit: (expiry) =>
      proposeInternal(member, commandKinds.leaseExpire, leaseExpiry.encode(expiry)),
  });
  const sendToPeer = senderOn(options, channels.leases);
  const firstNumber = host.randomBytes(5).readUIntBE(0, 5);
  const leaseTimes = new LeaseTimes({ member, leaseClock, clock, sendToPeer, firstNumber });
  return { leaseClock, leaseTimes };
}

function startAutoCompaction({ member, flags, host, guard, clock, problems }: ServicesOptions) {
  if (flags.retention === null) return;
  const cluster = (): string | null => guard.cluster?.id ?? null;
  compactRegularly({
    retention: flags.retention,
    clock,
    compact: compactorOf(member),
    keyspace: () => member.machine.keys,
    isLeader: () => member.replica.leader === member.node,
    file: new SampleFile(flags.dataDir, cluster, host.files, (corruption) =>
      reportRepairedFile(problems, corruption),
    ),
  });
}

/** Creates the components that manage the quota and disk space. */
function createSpaceManagement(options: ServicesOptions) {
  const { member, state, disk, flags, guard, clock, log, problems } = options;
  const { quotaBytes } = flags;
  const garbageCollection: GarbageCollection = new GarbageCollection({
    machine: state.machine,
    clock,
    loop: member.loop,
    pause: () => space.holdCollector() ?? state.pause(),
    reclaim: async () => {
      admission.recheck();
      if (await state.reclaim()) member.renewSnapshot();
    },
  });
  const reports = new SpaceReports({ member, guard, clock });
  const compact = compactorOf(member);
  const history = flags.compactsForSpace
    ? new SpaceCompaction({
        member,
        garbageCollection,
        quotaBytes,
        disks: reports,
        clock,
        compact,
        log,
      })
    : null;
  const quota = new Quota(member, quotaBytes, reports, history);
  const admission = new Admission({ member, quota, reports, problems, clock });
  const spaceOptions = {
    ...disk,
    state,
    garbage: garbageCollection,
    reports,
    sendToPeer: senderOn(options, channels.space),
  };
  const space = new DiskSpace({ ...spaceOptions, member, clock, onReport: admission.recheck });
  return { garbage: garbageCollection, reports, quota, admission, space };
}

/** Creates the operational components: health, preferred leader, audit log, backups and doctor. */
function createOperations(
  options: ServicesOptions,
  { quota, space, reports }: ReturnType<typeof createSpaceManagement>,
  unscopedClock: Clock,
) {
  const { member, flags, host, guard, clock, log, problems, evidence, doctorInputs } = options;
  const shared = { member, flags, clock, log, problems };
  const stalls = new StallDetector({
    member,
    clock,
    peers: evidence.peers,
    logDisk: evidence.logDisk,
    intake: space.intake,
    notify: (node) => options.sendToPeer(node, Uint8Array.of(channels.stalls)),
  });
  const health = new Health({ ...shared, ...evidence, stalls, quota, space, reports });
  const preferredLeader = new PreferredLeader({
    ...shared,
    requestLeadership: (leader) => options.sendToPeer(leader, Uint8Array.of(channels.leadership)),
    isReady: () =>
      health.readinessBlockers.length === 0 &&
      space.volumes.every((it) => it.availableBytesFor('merges') >= 0),
  });
  // The audit log flushes after the services' timers have stopped, so its `after` timers use the unscoped clock.
  const auditClock = {
    now: () => clock.now(),
    every: clock.every.bind(clock),
    after: unscopedClock.after.bind(unscopedClock),
  };
  const file = options.auditFile;
  const auditLog = file && new AuditLog({ ...shared, file, clock: auditClock });
  watchRestoreClock(member, clock, problems);
  const backupOptions = {
    dataDir: flags.dataDir,
    budgetBytes: member.thresholds.budgetBytes,
    availableSpace: async (directory: string) => {
      const { device } = await host.statfs(directory);
      const memberVolumes = space.volumes.filter((volume) => volume.device === device);
      return Math.min(
        await availableOnDisk(directory),
        ...memberVolumes.map((it) => it.availableBytesFor('merges')),
      );
    },
  };
  const backups =
    flags.backups &&
    new BackupSchedule({
      flags: flags.backups,
      source: backupSourceOf({ member, clusterName: options.clusterName, guard, ...backupOptions }),
      availableSpace: backupOptions.availableSpace,
      clock: unscopedClock,
      loop: member.loop,
      timeOfDayMs,
      log,
      problems,
    });
  const syncs = evidence.logDisk;
  const reporter = new Reporter({ ...shared, ...doctorInputs, guard, backups, health, syncs });
  const doctor = new Doctor({
    member,
    reporter,
    clock,
    sendToPeer: senderOn(options, channels.doctor),
  });
  return { health, stalls, preferredLeader, auditLog, backupOptions, backups, doctor };
}

function createMethods(options: ServicesOptions, parts: Parts): Services['methods'] {
  const { member, flags, host, guard, clock, problems, signedTokens, drain } = options;
  const { hub, leaseTimes: times, admission, space, garbage, health, tokens } = parts;
  const { machine, thresholds, loop } = member;
  const reads = new ReadScheduler(thresholds, clock, loop);
  const isolation = new Isolation(member, clock);
  const checkLeases = leaseMemoryCheck(() => machine.leases, thresholds.leasesBytes, problems);
  const limits = { admission, checkLeases, ...flags };
  const randomLeaseId = (): bigint => newLeaseId(host.randomBytes);
  const passwords = new PasswordQueue({ host, clock, bcryptCost: flags.bcryptCost });
  const methods = {
    ...kvService(member, reads, limits, garbage),
    ...rangeStream(member, reads),
    ...watchService(member, {
      hub,
      clock,
      maxFragmentBytes: options.maxMessageBytes,
      progressIntervalMs: flags.progressIntervalMs,
    }),
    ...leaseService(member, times, limits, randomLeaseId),
    ...concurrencyServices(
      member,
      new Locks({ member, hub, times, clock, newLeaseId: randomLeaseId }),
      admission,
    ),
    ...browseService(member, clock),
    ...snapshotService(member, { clock, problems, ...parts.backupOptions }),
    ...clusterService(member, {
      clock,
      guard,
      randomBytes: host.randomBytes,
      isStrictReconfig: flags.isStrictReconfig,
      maxLearners: flags.maxLearners,
      isReady: () => health.readinessBlockers.length === 0,
    }),
    ...healthService(member, clock),
    ...parts.doctor.methods,
    ...maintenanceServices(member, {
      ...parts,
      compareKeys: () => parts.corruptionCheck.compareSoon(),
      clock,
      freeSpace: () => space.free(),
      drain,
      onMoved: () => parts.preferredLeader.recordManualTransfer(),
    }),
    ...authService({ member, host, passwords, isolation, tokens, signedTokens }),
  };
  // Authentication may wait for a leader, so it is the innermost wrapper and runs last.
  const checked = withAuthentication(methods, { member, tokens, signedTokens });
  const gated = new OutageGate(member, clock).guard(checked);
  const admitted = withRequiredLeader(gated, member, isolation);
  const audited = parts.auditLog?.intercept(admitted) ?? admitted;
  return withSlowRequests(audited, {
    member,
    problems,
    clock,
    slowMs: flags.slowMs,
    roundTripMs: () => requestRoundTripMs(member.replica),
  });
}

function onMachineEvent(
  { member, onMembers }: ServicesOptions,
  parts: Parts,
  event: MachineEvent,
): void {
  switch (event.kind) {
    case 'changed':
      return parts.hub.changed();
    case 'compacting':
      return parts.hub.beforeCompaction();
    case 'garbage':
      return parts.garbage.start();
    case 'members':
      return onMembers();
    case 'spaceDisarmed':
      return parts.quota.recordDisarmed();
    case 'leaseGranted':
      return parts.leaseClock.granted(event.lease);
    case 'leaseExpiry':
      return parts.leaseClock.ages.observeExpiry(event.expiry);
    case 'leaseEnding':
      return parts.auditLog?.onLeaseEnding(event);
    case 'leaseEnded':
      return parts.leaseClock.ended(event.lease);
    case 'token':
      // Ignore auth tokens during log replay, because they may have expired long ago.
      if (member.hasCaughtUp) parts.tokens.add(event.note, member.machine.access.revision);
  }
}

function receive(parts: Parts, from: string, bytes: Uint8Array): void {
  const body = bytes.subarray(1);
  if (bytes[0] === channels.leases) parts.leaseTimes.receive(from, body);
  else if (bytes[0] === channels.hashes) parts.corruptionCheck.receive(from, body);
  else if (bytes[0] === channels.leadership) parts.preferredLeader.receive(from);
  else if (bytes[0] === channels.space) parts.space.receive(from, body);
  else if (bytes[0] === channels.doctor) parts.doctor.receive(from, body);
  else if (bytes[0] === channels.stalls) parts.stalls.receive(from);
}

const senderOn =
  ({ sendToPeer }: ServicesOptions, channel: number): ServicesOptions['sendToPeer'] =>
  (to, bytes) =>
    sendToPeer(to, Buffer.concat([Uint8Array.of(channel), bytes]));

const compactorOf = (member: Member) => (revision: number) =>
  proposeInternal(member, commandKinds.ownCompact, compactionRequest.encode({ revision }));

/** Proposes a command that no client has asked for. Resolves to whether it was applied. */
function proposeInternal(member: Member, kind: CommandKind, request: Uint8Array): Promise<boolean> {
  return new Promise((resolve) => {
    const call = { timeoutMs: Number.POSITIVE_INFINITY, fail: () => resolve(false) };
    member.command(kind, request, call, () => resolve(true));
  });
}
