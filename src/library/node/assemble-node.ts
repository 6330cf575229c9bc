/** Starts a node by wiring its state machine, log store and network to a Raft replica. */

import { randomInt } from 'node:crypto';
import { asNodeId } from '../../raft/index.ts';
import { type Clock, defaultClock } from '../../replica/clock.ts';
import { Controls } from '../admin/controls.ts';
import { Backups } from '../backup/backups.ts';
import { RestoreCheck } from '../divergence/restore-check.ts';
import { withDefaults } from '../formats.ts';
import { type Host, newIncarnation } from '../host.ts';
import { createInstruments } from '../instruments.ts';
import { InitialState } from '../machine/initial-state.ts';
import { newMachine } from '../machine/new-machine.ts';
import { type AnyTextMachine, TextMachine } from '../machine/text-machine.ts';
import {
  type CommonOptions,
  clusterOf,
  defaultMaxCommandBytes,
  type NodeOptions,
} from '../node-options.ts';
import { checkOptions } from '../option-checks.ts';
import { RaftNode } from '../raft-node.ts';
import { CorruptionReporter } from '../repair/corruption-reporter.ts';
import { Warnings } from '../warnings.ts';
import { CommandEvents } from './command-events.ts';
import { NodeDirectory } from './node-directory.ts';
import { NodeSupervisor } from './node-supervisor.ts';

/** Like `startNode`, on a real or simulated host. */
export async function startNodeOn<Command, Query, Result, Snapshot>(
  host: Host,
  options: NodeOptions<Command, Query, Result, Snapshot>,
): Promise<RaftNode<Command, Query, Result>> {
  checkOptions(options);
  const { id, clock = defaultClock(), observer = {}, storage, machineVersion = 0 } = options;
  const seed = options.seed ?? randomInt(2 ** 32);
  const formats = withDefaults(options.formats);
  const path = typeof storage === 'object' && 'directory' in storage ? storage.directory : null;
  if (path !== null) await checkNotInUse(host, path);
  const created = newMachine(options.machine, formats);
  const warnings = new Warnings((code, message) => host.warn(code, `node ${id}: ${message}`));
  const format = formats.snapshot;
  const hasVersion = machineVersion > 0;
  const restoreCheck =
    options.compareStates === false
      ? null
      : new RestoreCheck({
          machine: created.machine,
          createMachine: options.machine,
          format,
          hasVersion,
        });
  const initialState = new InitialState({
    ...created,
    node: options,
    format,
    warnings,
    restoreCheck,
  });
  const events = new CommandEvents(observer, formats);
  const machine = new TextMachine({
    machine: created.machine,
    formats,
    hasVersion,
    restoreCheck,
    onApplied: observer.onCommand
      ? (command, result) => {
          if (supervisor.incarnation?.checks?.wrongState) return;
          events.onCommand(command, result, supervisor.appliedIndex);
        }
      : null,
  });
  const reports = new CorruptionReporter(path ?? '', (event) => observer.onDamage?.(event));
  const instruments = createInstruments(options.metrics, clock, {
    hasDirectory: path !== null,
    isCorrupt: () => reports.current !== null && reports.current.kind !== 'unreadable',
    readiness: () => supervisor.readiness,
  });
  const directory =
    path === null ? null : new NodeDirectory(host, host.disk(path, instruments.wal), machine.files);
  let admin: AdminServices<Query> | null = null;
  const supervisor: NodeSupervisor<Query> = new NodeSupervisor({
    host,
    node: options,
    machine,
    formats,
    initialState,
    restoreCheck,
    onSnapshotRestored: (index) => events.onSnapshotRestored(index),
    warnings,
    directory,
    reports,
    instruments,
    clock,
    seed,
    resetMachine: () => machine.restore(Uint8Array.from(created.firstSnapshot)),
    onControlMessage: (from, bytes) => admin?.controls.receive(from, bytes),
    onShutdown() {
      admin?.controls.stop();
      return admin?.backups.stop();
    },
  });
  await supervisor.start();
  instruments.attach({
    status: () => supervisor.replica.status(),
    measures: (node) => supervisor.replica.measures(node),
    get hasCaughtUp() {
      return supervisor.hasCaughtUp;
    },
    get isStalled() {
      return supervisor.replica.replica?.isStalled ?? false;
    },
  });
  admin = createAdminServices(host, options, machine, supervisor, clock);
  return new RaftNode<Command, Query, Result>(id, {
    ...admin,
    lifecycle: supervisor,
    formats,
    answer: (query) => machine.queryLocal(query),
    warnings: () => warnings.messages,
    rejections: () => supervisor.incarnation?.connection?.rejections() ?? [],
    corruption: () => reports.current,
    timeoutMs: options.timeoutMs,
    maxCommandBytes: options.maxCommandBytes ?? defaultMaxCommandBytes,
  });
}

/**
 * Checks that no process has locked the directory. Call this before creating the state machine, whose constructor may
 * clear a file that a running node still uses.
 *
 * @throws StoreRefusal
 */
async function checkNotInUse(host: Host, path: string): Promise<void> {
  if ((await host.lockHolderOf(path)) === null) return;
  const disk = host.disk(path);
  await disk.acquire();
  await disk.release();
}

/** The administrative services of a node. */
interface AdminServices<Query> {
  readonly controls: Controls;
  readonly backups: Backups<Query>;
}

function createAdminServices<Query>(
  host: Host,
  options: CommonOptions,
  machine: AnyTextMachine<Query>,
  supervisor: NodeSupervisor<Query>,
  clock: Clock,
): AdminServices<Query> {
  const { id, timeoutMs, machineVersion = 0 } = options;
  const { replica, ending } = supervisor;
  const connection = () => supervisor.incarnation?.connection;
  return {
    controls: new Controls({
      id,
      replica,
      clock,
      timeoutMs,
      incarnation: newIncarnation(host),
      isStopped: () => ending.hasBegun,
      haltReason: () => ending.reason,
      changeMembership: (...change) =>
        (supervisor.incarnation?.guard ?? replica).changeMembership(...change),
      rejections: () => connection()?.rejections() ?? [],
      hasAddress: (node) => connection()?.hasAddress(node) ?? false,
      reaches: (node) => connection()?.transport.reaches(asNodeId(node)) ?? false,
      sendBytes: (to, bytes) => connection()?.sendOutOfBand(to, bytes),
    }),
    backups: new Backups({
      host,
      operations: supervisor.operations,
      localMachine: () => (supervisor.hasState ? machine : null),
      machineVersion,
      cluster: clusterOf(options),
      appliedIndex: () => supervisor.appliedIndex,
    }),
  };
}
