/** Starts a node: connects a machine, a store and a network with a replica. */

import { randomInt } from 'node:crypto';
import { Ending } from '../common/ending.ts';
import { asNodeId, createRandom } from '../raft/index.ts';
import { drawLife } from '../raft/life.ts';
import {
  type Clock,
  joinObservers,
  type Observer,
  type Replica,
  realClock,
} from '../replica/index.ts';
import { startReplica } from '../startup/start-replica.ts';
import type { Connection } from '../transport/index.ts';
import { Backups, type BackupsOptions } from './backups.ts';
import { Controls, type ControlsOptions } from './controls.ts';
import { type Formats, withDefaults } from './formats.ts';
import { createInstruments } from './instruments.ts';
import { LedgerMachine } from './ledger-machine.ts';
import { type ClosableLogStore, checkedWhenLoaded, createLogStore } from './log-store.ts';
import {
  inSessions,
  type LoggedCommand,
  type LoggedResult,
  loggedFormat,
} from './logged-command.ts';
import { settingsWithin } from './message-sizes.ts';
import { newMachine } from './new-machine.ts';
import { createGuard, exclusionOf } from './node-guard.ts';
import {
  clusterOf,
  clusterOnNetwork,
  defaultMaxCommandBytes,
  type NodeObserver,
  type NodeOptions,
} from './node-options.ts';
import { checkOptions } from './option-checks.ts';
import { RaftNode } from './raft-node.ts';
import { withStartingState } from './starting-state.ts';
import { bytesOf, faultOf, type Text, textBytes } from './text.ts';
import { noted, type Question, TextMachine } from './text-machine.ts';
import { Upkeep } from './upkeep.ts';

/**
 * Starts a node of a cluster that replicates `machine`. Resolves when the stored data is loaded and
 * the node takes part. There may be no leader yet.
 *
 * @throws TypeError when the options or the machine are not valid
 * @throws StoreRefusal when the directory is in use, damaged, or belongs to another node
 * @throws Error when the node's name or address is in use, the directory cannot be used, or the
 * backup cannot be read
 */
export async function startNode<Command, Query, Result, Snapshot>(
  options: NodeOptions<Command, Query, Result, Snapshot>,
): Promise<RaftNode<Command, Query, Result>> {
  checkOptions(options);
  const { id, clock = realClock, observer = {}, maxOpenRequests } = options;
  const { leaseReads = options.settings?.leaseReads ?? false, relaying = true } = options;
  const seed = options.seed ?? randomInt(2 ** 32);
  const cluster = clusterOf(options);
  const formats = withDefaults(options.formats);
  const prepared = prepareMachine(options, formats, clock, () => instruments.onDiverged());
  const { machine, ledger, upkeep } = prepared;
  const { storage } = options;
  const hasLog = typeof storage === 'object' && 'directory' in storage;
  const instruments = createInstruments(options.metrics, clock, hasLog);
  let store: ClosableLogStore | null = null;
  const ending = new Ending();
  let replica: Replica<Text, Question<Query>, Text> | null = null;
  let connection: Connection<LoggedCommand, LoggedResult> | null = null;
  let tools: OperatorTools<Query> | null = null;
  const guard = createGuard(options, clock, (reason) => {
    ending.note(reason);
    replica?.stop(reason);
  });
  const end = (): Promise<string | null> =>
    ending.end([
      async () => upkeep.stop(),
      async () => tools?.controls.stop(),
      async () => tools?.backups.stop(),
      async () => connection?.close(),
      () => guard?.close(),
      () => store?.close?.(),
      async () => instruments.end(),
    ]);
  try {
    store = createLogStore(options, cluster, instruments.wal);
    const { backup = null, nodes, machineVersion = 0 } = options;
    const starting = { id, backup, nodes, machineVersion, machine, ledger };
    replica = await startReplica<Text, Question<Query>, Text>({
      node: id,
      first: nodes,
      guard,
      seed,
      clock,
      settings: { ...settingsWithin(options.network, options.settings), leaseReads },
      machine: ledger,
      sizeOf: textBytes,
      store: checkedWhenLoaded(withStartingState(store, starting), storage, (stored) =>
        ledger.checkStored(stored),
      ),
      links: {
        ...(options.network && { network: options.network }),
        isDurable: storage !== 'memory',
        format: loggedFormat,
        cluster: clusterOnNetwork(cluster, leaseReads, relaying),
        relaying,
        checkCommand(command) {
          if (command.kind === 'command') ledger.checkCommand(command.command, formats.command);
        },
        onTold: (from, bytes) => tools?.controls.receive(from, bytes),
        onMalformed(from, fault) {
          instruments.onMalformedMessage();
          observer.onMalformedMessage?.(from, fault);
        },
      },
      onConnected(opened) {
        connection = opened;
      },
      onStopped: () => void end(),
      observer: joinObservers(withoutNotes(joinObservers(instruments.observer, observer)), {
        onDrain: (effects) => ledger.expect(effects),
        onRoleChange: () => upkeep.checkSoon(),
        onHalted: (reason) => ending.note(reason),
      }),
      readConsistency: leaseReads ? 'linearizableByLease' : 'linearizable',
      ...(maxOpenRequests === undefined ? {} : { maxOpenRequests }),
    });
  } catch (error) {
    await end();
    throw error;
  }
  instruments.attach(replica);
  upkeep.begin(replica);
  const { timeoutMs } = options;
  const isStopped = (): boolean => ending.hasBegun;
  const haltReason = (): string | null => ending.reason;
  const { controls, backups } = createTools({
    id,
    replica,
    clock,
    seed,
    timeoutMs,
    cluster,
    ledger,
    isStopped,
    haltReason,
    machineVersion: options.machineVersion ?? 0,
    connection: () => connection,
  });
  tools = { controls, backups };
  return new RaftNode<Command, Query, Result>(id, {
    replica,
    formats,
    answer: (query) => machine.answer(query),
    timeoutMs,
    maxCommandBytes: options.maxCommandBytes ?? defaultMaxCommandBytes,
    backups,
    control: (request) => controls.ask(request),
    commandVersion: () => upkeep.commandVersion,
    stopped: ending.ended,
    exclusion: () => exclusionOf(guard),
    isStopped,
    haltReason,
  });
}

/** What operators use besides operations. */
interface OperatorTools<Query> {
  readonly controls: Controls;
  readonly backups: Backups<Query>;
}

type ToolsOptions<Query> = Omit<ControlsOptions, 'life' | 'knows' | 'reaches' | 'tell'> &
  Omit<BackupsOptions<Query>, 'appliedIndex'> & {
    readonly seed: number;
    readonly ledger: LedgerMachine<Query>;
    readonly connection: () => Connection<LoggedCommand, LoggedResult> | null;
  };

function createTools<Query>(options: ToolsOptions<Query>): OperatorTools<Query> {
  const { seed, ledger, connection } = options;
  return {
    controls: new Controls({
      ...options,
      life: drawLife(createRandom(seed)),
      knows: (node) => connection()?.knows(node) ?? false,
      reaches: (node) => connection()?.transport.reaches(asNodeId(node)) ?? false,
      tell: (to, bytes) => connection()?.tell(to, bytes),
    }),
    backups: new Backups({ ...options, appliedIndex: () => ledger.appliedIndex }),
  };
}

/** Creates the machine for a replica, and its automatic tasks. */
function prepareMachine<Command, Query, Result, Snapshot>(
  options: NodeOptions<Command, Query, Result, Snapshot>,
  formats: Formats<Command, Result, Snapshot>,
  clock: Clock,
  onDiverged: () => void,
) {
  const { id, machineVersion: version = 0, compareStates = true, observer } = options;
  const machine = new TextMachine(
    newMachine(options.machine, formats),
    formats,
    version > 0,
    observer === undefined
      ? null
      : commandEvents(observer, formats, (): number => ledger.appliedIndex),
  );
  const ledger: LedgerMachine<Query> = new LedgerMachine({
    id,
    machine: inSessions(machine),
    version,
    clock,
    onDiverged: (divergence) => {
      onDiverged();
      observer?.onDiverged?.(divergence);
    },
  });
  const upkeep = new Upkeep({ id, machine: ledger, version, compareStates, clock });
  return { machine, ledger, upkeep };
}

/** Hides the notes that nodes write for themselves from `onAnswered`. */
function withoutNotes(observer: Observer): Observer {
  const { onAnswered } = observer;
  if (onAnswered === undefined) return observer;
  return {
    ...observer,
    onAnswered(kind, outcome, durationMs) {
      if (outcome.kind !== 'done' || outcome.result !== noted)
        onAnswered(kind, outcome, durationMs);
    },
  };
}

/**
 * Returns what to call after each command, or null if the observer does not want to know.
 *
 * @param indexOf returns the index of that command in the log
 */
function commandEvents<Command, Result>(
  observer: NodeObserver<Command, Result>,
  formats: Pick<Formats<Command, Result, unknown>, 'command' | 'result'>,
  indexOf: () => number,
): ((command: Text, result: Text) => void) | null {
  if (observer.onCommand === undefined) return null;
  // Both are decoded again, because the machine may keep the command and a part of its result.
  return (command, result) =>
    observer.onCommand?.(
      formats.command.decode(bytesOf(command)),
      resultIn(result, formats),
      indexOf(),
    );
}

/** Undefined if the result cannot be written or read. That is no reason to stop the node. */
function resultIn<Result>(
  text: Text,
  { result }: Pick<Formats<unknown, Result, unknown>, 'result'>,
): Result {
  const none = undefined as Result;
  if (faultOf(text) !== null) return none;
  try {
    return result.decode(bytesOf(text));
  } catch {
    return none;
  }
}
