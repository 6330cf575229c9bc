/**
 * Runs Raft on a Maelstrom node. Once `init` has listed the cluster's nodes, this module starts a `Replica` with the
 * workload's state machine, a log store and a transport. Each chunk of input is then one turn of that replica.
 */

import { randomInt } from 'node:crypto';
import { messageOf } from '../common/message-of.ts';
import { batchWireFormat, inBatches } from '../machine/batches.ts';
import { jsonFormat } from '../machine/json-format.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import { sessionWireFormat } from '../machine/session-wire.ts';
import { resultOverheadBytes, SessionMachine } from '../machine/sessions.ts';
import { incarnations, randomIncarnation } from '../raft/incarnation.ts';
import { asNodeId, createRandom, membershipOf } from '../raft/index.ts';
import { realClock } from '../replica/clock.ts';
import { loadCore } from '../replica/load-core.ts';
import { jsonPeerFormat, peerMessageKinds } from '../replica/parse-peer-message.ts';
import { Replica } from '../replica/replica.ts';
import { defaultTickMs, type ReplicaOptions } from '../replica/replica-options.ts';
import { sizeOf } from './command-size.ts';
import { errorCodes, RpcError } from './errors.ts';
import { joinHooks } from './join-hooks.ts';
import type { MaelstromNode } from './node.ts';
import type { Watchers } from './observer.ts';
import type { Environment } from './quirks/environment.ts';
import { ClientRequests, type Items, type Started } from './requests.ts';
import { type MergedOptions, settingsOf } from './serve-options.ts';
import { packetTypes } from './transport/envelope.ts';
import { Peers } from './transport/peers.ts';
import type { AnyWorkload } from './workload.ts';

interface Options extends Omit<MergedOptions<never, unknown>, 'createStore'> {
  readonly environment: Environment;
  /** Sets up logs and metrics. */
  readonly watch: () => Promise<Watchers>;
}

interface Running extends Started {
  readonly peers: Peers<SessionCommand<Items>, SessionResult<Items>>;
}

/** The leader does not send larger results back to a follower, which takes them from its own state machine. */
const maxResponseBytes = 1024 * 1024;

/** Makes `node` serve a workload. Call this before `node.run()`. */
export function replicate(node: MaelstromNode, workload: AnyWorkload, options: Options): void {
  const { environment, clock = realClock } = options;
  let running: Running | null = null;
  // The node calls its listeners only after `init`.
  const started = (): Running => running as Running;

  const { deadlines } = environment;
  const { staleReads } = options.experiments;
  const requests = new ClientRequests(node, workload, { deadlines, clock, staleReads, started });
  for (const type of [...peerMessageKinds, ...packetTypes]) {
    node.listen(type, ({ src, body }) => {
      try {
        return void started().peers.receive(asNodeId(src), body);
      } catch (error) {
        started().observer.onMalformedPeerMessage?.(src, messageOf(error));
        throw error;
      }
    });
  }
  node.aroundInput((handleLines) =>
    running ? running.replica.turn.run(handleLines) : handleLines(),
  );

  node.onInit(async () => {
    running = await start(node, workload, options, () => requests.submitWaiting());
  });
  node.onEnd(() => running?.replica.stop());
  environment.attach(node, () => running?.replica ?? null, options.tickMs ?? defaultTickMs);
}

async function start(
  node: MaelstromNode,
  { machine: kit }: AnyWorkload,
  options: Options,
  submitWaiting: () => void,
): Promise<Running> {
  const { environment, clock = realClock, tickMs = defaultTickMs } = options;
  const watchers = await options.watch();
  const observer = joinHooks(watchers.observer, options.observer ?? {});
  const id = asNodeId(node.id);
  const nodes = node.nodeIds.map(asNodeId);
  const store = await environment.openStore(node, watchers.wal);
  const seed = options.seed + nodes.indexOf(id);
  const incarnation = environment.isSimulated(node) ? undefined : randomInt(incarnations);
  const settings = settingsOf(nodes.length, options);
  const format = batchWireFormat(kit);

  // The injected state machine. Sessions deduplicate commands, so that the replica can retry them. (Dissertation 6.3)
  const machine = kit.create();
  if (machine.files ?? machine.prepare ?? machine.prepareQuery)
    throw new TypeError('a machine with files, prepare or prepareQuery needs startNode');
  const sizeOfResults = ({ $batch: results }: Items): number =>
    results.reduce<number>(
      (bytes, result) => bytes + resultOverheadBytes + kit.sizeOfResult(result),
      -resultOverheadBytes,
    );
  const sessions = new SessionMachine(inBatches(machine, kit.snapshots), {
    sizeOf: sizeOfResults,
    results: jsonFormat(format.parseResult),
    limits: options.sessionLimits ?? {},
  });

  const peers: Running['peers'] = new Peers({
    id,
    nodes,
    clock,
    incarnation: incarnation ?? randomIncarnation(createRandom(seed)),
    isRelaying: options.relaying ?? true,
    format: jsonPeerFormat(sessionWireFormat(format)),
    sendLine: (to, body) => node.send(to, body),
    onMessage: (message) => replica.receive(message),
    onLost: (peer) => replica.notePeerLost(peer),
    electionTimeoutMs: () => replica.responseTimeoutMs(),
  });

  const parts: ReplicaOptions<Items, Items, Items> = {
    id,
    membership: membershipOf(nodes),
    machine: sessions,
    store,
    transport: peers,
    readConsistency: settings.leaseReads ? 'linearizableByLease' : 'linearizable',
    seed,
    incarnation,
    settings,
    sizeOf,
    isLargeResult: (results) => sizeOfResults(results) > maxResponseBytes,
    submitWaiting,
    timesRequests: observer.onStages !== undefined,
    clock,
    tickMs,
    observer,
  };
  const core = await loadCore(parts).catch((error) => {
    // The store is corrupt or unreadable.
    observer.onHalted?.(messageOf(error), null);
    throw new RpcError(errorCodes.crash, messageOf(error));
  });
  const replica = new Replica(parts, core, {
    onResult({ index, command }, { kind }) {
      const ids = command.kind === 'command' ? command.command.$ids : undefined;
      if (ids !== undefined && kind === 'applied') observer.onOperations?.(index, ids);
    },
  });
  observer.onStart?.(replica, machine, sessions);
  return { replica, machine, observer, peers };
}
