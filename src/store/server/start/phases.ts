/** The phases of a member's start, in the order in which running.ts calls them. */

import { join } from 'node:path';
import type { FileMonitor } from '../../../cluster/startup/file-monitor.ts';
import { type ReplicaConnection, startReplica } from '../../../cluster/startup/start-replica.ts';
import { messageOf } from '../../../common/message-of.ts';
import { version } from '../../../common/version.ts';
import {
  type Disk,
  type DiskObserver,
  type FileCorruption,
  FileStore,
  type LogStore,
} from '../../../persistence/index.ts';
import { withLoadMethods } from '../../../persistence/with-load-methods.ts';
import { joinObservers, type SessionCommand } from '../../../replica/index.ts';
import { waitUntilReady } from '../cluster/catch-up.ts';
import { Leadership } from '../cluster/leadership.ts';
import { Peers } from '../cluster/peers.ts';
import { publish } from '../cluster/publish.ts';
import { raftSettings } from '../config/raft-settings.ts';
import { logStoreDisk } from '../directory/log-directory.ts';
import type { SmallFiles } from '../directory/small-files.ts';
import { stateDirectory } from '../directory/state-directory.ts';
import { LogDiskMonitor } from '../health/log-disk-monitor.ts';
import { checkCommand } from '../machine/check-command.ts';
import { storedFormat, withSessions } from '../machine/sessions.ts';
import type { StoreQuery } from '../machine/store-machine.ts';
import { registerStoreMetrics, type StoreMetrics } from '../maintenance/metrics.ts';
import { Member } from '../member/member.ts';
import { Clients } from '../net/clients.ts';
import { descriptorsForClients, reservePartSize } from '../net/descriptors.ts';
import { createServices } from '../services.ts';
import { retryingDisk } from '../space/retrying-disk.ts';
import { openVolumes, type Volumes } from '../space/volume.ts';
import { MemberState } from '../state/member-state.ts';
import { withoutSync } from '../state/without-sync.ts';
import type { Lifetime } from './lifetime.ts';
import { createFileMonitor } from './scrubbing.ts';
import type { LateBoundServices, ServiceLayer, Setup } from './setup.ts';
import { stopGracefully, transferLeadership } from './stopping.ts';

/** What each startup phase returns. */
interface Parts {
  readonly monitors: {
    readonly metrics: StoreMetrics;
    readonly logDisk: LogDiskMonitor;
  };
  readonly storage: {
    readonly state: MemberState;
    readonly logStore: FileStore<SessionCommand<Uint8Array>>;
    /** The data directory. */
    readonly disk: Disk;
    readonly volumes: Volumes;
    readonly files: FileMonitor;
  };
  readonly network: {
    readonly clients: Clients;
    readonly peers: Peers;
    readonly leadership: Leadership;
  };
  readonly raft: {
    readonly replica: Member['replica'];
    /** Sends bytes to the services of another member. They may be lost. */
    readonly sendToPeer: (member: string, bytes: Uint8Array) => void;
    readonly snapshotBytes: () => number;
  };
  readonly serving: ServiceLayer;
}

/** Startup phase 1: creates the metrics and the WAL disk monitor. */
export function createMonitors({ host, registry }: Setup): Parts['monitors'] {
  return {
    logDisk: new LogDiskMonitor(host.clock),
    metrics: registerStoreMetrics(registry, version, host.clock),
  };
}

/** Startup phase 2: creates the state storage and the log store, without loading them yet. */
export async function createStorage(
  setup: Setup,
  lifetime: Lifetime,
  lateBound: LateBoundServices,
  { metrics, logDisk }: Parts['monitors'],
): Promise<Parts['storage']> {
  const { flags, host, bootstrap } = setup;
  const { dataDir, thresholds } = flags;
  const files = createFileMonitor(setup, lifetime, lateBound);
  const onDamage = (corruption: FileCorruption): void => files.reportCorruption(corruption);
  const volumes = await openVolumes(flags, host, () => lateBound()?.services.space);
  const tablesDir = join(dataDir, stateDirectory);
  const diskOf = (path: string, observer?: DiskObserver, neverWaits = true): Disk => {
    const disk = host.disk(path, observer, neverWaits);
    const volume = path === dataDir || path === tablesDir ? volumes.data : volumes.log;
    return retryingDisk(flags.skipsFsync ? withoutSync(disk) : disk, volume);
  };
  // Allow SSTable reads from the page cache on this thread. The storage engine always fsyncs on other threads.
  const state = new MemberState(diskOf(tablesDir, metrics.tables, false), {
    ...thresholds,
    loop: host.loop,
    space: volumes.data,
    announce: (event) => lateBound()?.services.onMachineEvent(event),
    onDamage,
    onReadFailure: (error) => files.reportFailure(error),
  });
  lifetime.onShutdown('state', () => state.close());
  const logObserver = logDisk.wrapObserver(metrics.wal);
  const logStore = new FileStore({
    disk: logStoreDisk(dataDir, (path) => diskOf(path, logObserver), host.files),
    node: bootstrap.node,
    cluster: bootstrap.cluster,
    format: storedFormat.command,
    segmentBytes: thresholds.segmentBytes,
    segmentLimit: () => volumes.log.fileBytes,
    createId: () => host.randomBytes(16).toString('hex'),
    onDamage,
  });
  lifetime.onShutdown('logStore', () => logStore.close());
  metrics.wal.onOpen?.(() => logStore.logUsage);
  return { state, logStore, disk: diskOf(dataDir), volumes, files };
}

/** Startup phase 3: sets up the tracking of client and peer connections. No socket is open yet. */
export function createNetwork(
  setup: Setup,
  lifetime: Lifetime,
  lateBound: LateBoundServices,
  { state, disk, files }: Parts['storage'],
): Parts['network'] {
  const { flags, log, maxFiles } = setup;
  const { timers, problems } = lifetime;
  const clients = new Clients({
    thresholds: flags.thresholds,
    keepalive: flags.keepalive,
    descriptors: () => descriptorsForClients(maxFiles, state.tableCount),
    reservePartSize: reservePartSize(maxFiles),
    clock: timers,
    problems,
  });
  const peers = new Peers({
    ...setup,
    version,
    clock: lifetime.tasks,
    disk,
    machine: state.machine,
    problems,
    checkFiles: () => files.scrub.checkNow(),
    member: () => lateBound()?.member ?? null,
    leave: () => void lateBound()?.stop(),
    fail: (error) => {
      lifetime.reportFailure(messageOf(error), error);
      lifetime.stopReplica();
    },
    rebootstrap: (url, next) => {
      if (next === undefined) {
        log('warn', 'this member resets its unused data directory to join the existing cluster', {
          url,
        });
      } else
        log(
          'warn',
          'the majority migrated from an etcd log that ends at a different entry, so this member adopts their state',
        );
      lifetime.wrongCluster = { callers: url === null ? [] : [url], next };
      lifetime.stopReplica();
    },
  });
  lifetime.onShutdown('peers', () => peers.stop());
  lifetime.onShutdown('guard', () => peers.guard.close());
  return { clients, peers, leadership: new Leadership({ clock: timers, log, peers }) };
}

/** Startup phase 4: loads the log and the state, opens the peer port, and starts the replica. */
export async function startRaft(
  { flags, bootstrap, host, observer = {}, wrapNetwork }: Setup,
  lifetime: Lifetime,
  lateBound: LateBoundServices,
  { monitors, storage, network }: Pick<Parts, 'monitors' | 'storage' | 'network'>,
): Promise<Parts['raft']> {
  const { thresholds } = flags;
  const { metrics } = monitors;
  const { peers, leadership } = network;
  let snapshotBytes = 0;
  const recordSnapshotSize = (bytes: number): void => {
    snapshotBytes = bytes;
  };
  const seed = host.randomBytes(4).readUInt32BE();
  let links: ReplicaConnection<Uint8Array, Uint8Array> | undefined;
  lifetime.onShutdown('links', () => links?.close());
  const replica = await startReplica<Uint8Array, StoreQuery, Uint8Array>({
    node: bootstrap.node,
    first: bootstrap.first,
    guard: peers.guard,
    seed,
    clock: host.clock,
    settings: raftSettings(flags, seed),
    isPreferredLeader: flags.preferredLeader === flags.name,
    machine: withSessions(storage.state.machine),
    store: withSnapshotSizeCheck(storage),
    sizeOf: ({ length }) => length,
    isLargeResult: ({ length }) => {
      const isLarge = length > thresholds.sentResultBytes;
      if (isLarge) thresholds.onMode?.('a result is too large to be sent');
      return isLarge;
    },
    maxUnappliedBytes: 2 * thresholds.logBytes,
    hasRoomFor: (message) => lateBound()?.services.space.intake.hasSpaceFor(message) ?? true,
    links: {
      cluster: bootstrap.cluster,
      isDurable: true,
      network: metrics.instrument(wrapNetwork?.(peers.network) ?? peers.network),
      relaying: true,
      format: storedFormat,
      checkCommand: (command) => command.kind === 'command' && checkCommand(command.command),
      onOutOfBand: (from, bytes) => lateBound()?.services.receive(from, bytes),
      onMalformed: (from, fault) => peers.reportMalformed(from, fault),
    },
    observer: joinObservers(metrics.observer, observer, {
      onRoleChange: ({ role, leader, term }) => {
        leadership.recordChange(leader, term);
        lateBound()?.member.setLeader(leader, term);
        lateBound()?.services.leaseClock.lead(role === 'leader' ? term : null);
      },
      onSnapshotLoaded: recordSnapshotSize,
      onSnapshotTaken: recordSnapshotSize,
      onHalted: (reason, _, cause) => {
        if (lifetime.next.kind === 'stop') lifetime.next = storage.files.stepAfter(cause);
        lifetime.reportFailure(reason, cause);
      },
    }),
    onConnected: (connection) => {
      links = connection;
    },
    onStopped: () => void lifetime.end(),
  });
  lifetime.onShutdown('replica', () => replica.stop());
  return {
    replica,
    snapshotBytes: () => snapshotBytes,
    sendToPeer: (to, bytes) => links?.sendOutOfBand(to, bytes),
  };
}

const withSnapshotSizeCheck = ({
  logStore,
  volumes,
}: Parts['storage']): LogStore<SessionCommand<Uint8Array>> => ({
  ...withLoadMethods(logStore, { load: () => logStore.load(), loadLog: () => logStore.loadLog() }),
  saveSnapshotParts: (meta, parts, done) =>
    logStore.saveSnapshotParts(meta, volumes.data.checkSnapshotFits(parts), done),
});

/** Startup phase 5: creates the gRPC services and their background tasks. */
export function buildServices(
  setup: Setup,
  lifetime: Lifetime,
  lateBound: LateBoundServices,
  { monitors, storage, network, raft }: Omit<Parts, 'serving'>,
): Parts['serving'] {
  const { flags, log, bootstrap, host, frontend, auditFile } = setup;
  const { state, logStore, volumes, files } = storage;
  const { peers } = network;
  const member = new Member({
    ...bootstrap,
    replica: raft.replica,
    machine: state.machine,
    firstPeerURLs: new Map(bootstrap.etcdPeerURLs ?? flags.initialCluster),
    clock: host.clock,
    loop: host.loop,
    corruptionOf: (node) => peers.guard.corruptionOf(node),
    onCommand: auditFile
      ? (...command) => lateBound()?.services.auditLog?.onCommand(...command) ?? null
      : undefined,
  });
  const maxMessageBytes = flags.maxRequestBytes + flags.thresholds.messageOverheadBytes;
  let isDrained = false;
  const services = createServices({
    ...setup,
    member,
    maxMessageBytes,
    clock: lifetime.tasks,
    state,
    disk: {
      volumes,
      logStore,
      snapshotBytes: raft.snapshotBytes,
      deleteQuarantined: async () => {
        const isAdmitted = peers.guard.admissionStatus.kind === 'admitted';
        const hasDeleted = isAdmitted && (await host.corruptFiles(flags).deleteAllExcept(0));
        if (hasDeleted) log('warn', 'deleted the quarantined files to free disk space');
      },
    },
    problems: lifetime.problems,
    doctorInputs: { version, levels: peers.levels, isDrained: () => isDrained },
    evidence: { peers, leadership: network.leadership, files, logDisk: monitors.logDisk },
    guard: peers.guard,
    onMembers: () => peers.syncFromRoster(),
    clusterName: bootstrap.cluster,
    sendToPeer: raft.sendToPeer,
    // Draining disconnects clients, but the member keeps voting and replicating.
    drain: async () => {
      log('info', 'this member is drained: it transfers leadership, and disconnects its clients');
      isDrained = true;
      await transferLeadership(member, services);
      // Do not await: the frontend waits for its open calls, which include the drain request itself.
      void frontend.close();
    },
  });
  const { auditLog, backups, space } = services;
  lifetime.onShutdown('space', () => space.close());
  lifetime.onShutdown('services', services.stop);
  if (backups !== null) lifetime.onShutdown('backups', () => backups.stop());
  if (auditLog !== null) lifetime.onShutdown('auditLog', () => auditLog.close());
  const parts = { member, services, frontend, lifetime };
  return { member, services, maxMessageBytes, stop: (waitMs) => stopGracefully(parts, waitMs) };
}

/** Starts the background work that cannot begin until the state machine and the replica have access to the services. */
export function startServices(
  { flags }: Setup,
  { problems }: Lifetime,
  { monitors, storage: { state }, network: { peers }, serving }: Omit<Parts, 'raft'>,
): void {
  const { member, services } = serving;
  const { space, garbage, leaseClock } = services;
  space.begin();
  // Garbage collection may not have finished before the restart.
  garbage.start();
  const { role, currentTerm } = member.replica.status();
  if (role === 'leader') leaseClock.lead(currentTerm);
  monitors.metrics.attach({ member, services, peers, state, flags, problems });
  peers.start(member);
}

/**
 * Starts the scrubber. The scrubber checks the Raft log before the other files, so that it never recreates files in a
 * directory that was wiped.
 */
export function watchFiles(
  smallFiles: SmallFiles,
  { storage, network: { peers }, serving }: Pick<Parts, 'storage' | 'network' | 'serving'>,
): void {
  const owners = [storage.logStore, peers.guard, smallFiles, storage.state];
  storage.files.begin({
    guard: peers.guard,
    replica: serving.member.replica,
    checks: owners.map((owner) => (stepBytes) => owner.scrub(stepBytes)),
    otherCorruption: () => peers.keyDivergence(),
    onPoll: () => serving.services.health.evaluate(),
  });
}

/** Startup phase 6: accepts clients, and publishes the member's addresses to the cluster. */
export async function openFrontend(
  { flags, log, host, frontend, onReady }: Setup,
  lifetime: Lifetime,
  { monitors, storage, network, serving }: Omit<Parts, 'raft'>,
): Promise<void> {
  const { member } = serving;
  const isStopped = (): boolean => lifetime.isEnding;
  lifetime.onShutdown('frontend', () => frontend.close());
  const advertiseClientUrls = await frontend.open({
    ...serving,
    machine: storage.state.machine,
    clients: network.clients,
    ready: waitUntilReady(member, host.clock),
    metrics: monitors.metrics,
    peers: network.peers,
    problems: lifetime.problems,
    clock: lifetime.timers,
    hasFailed: () => lifetime.hasFailed,
  });
  const published = { ...flags, advertiseClientUrls };
  const { whenReady } = serving.services;
  publish({ member, flags: published, clock: lifetime.tasks, log, isStopped, whenReady, onReady });
}
