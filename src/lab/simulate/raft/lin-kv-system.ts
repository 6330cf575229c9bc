/** Runs the `bin/lin-kv` node in the simulator, with its Maelstrom protocol layer and Maelstrom's lin-kv workload. */

import { EncodedSnapshots } from '../../../machine/encoded-snapshots.ts';
import { parseJson } from '../../../machine/json.ts';
import { bytesFormat } from '../../../machine/json-format.ts';
import { KeyValueMachine } from '../../../machine/key-value.ts';
import { type LoggedCommand, loggedCommandFormat } from '../../../maelstrom/lin-kv.ts';
import type { Body } from '../../../maelstrom/message.ts';
import { MaelstromNode } from '../../../maelstrom/node.ts';
import type { ServingReplica, ServingSessions } from '../../../maelstrom/observer.ts';
import { serveWorkload } from '../../../maelstrom/serve-workload.ts';
import { linKv } from '../../../maelstrom/workloads/lin-kv.ts';
import { checkHistory, describeResult } from '../../check/checker/index.ts';
import { asCheckerHistory } from '../../check/workloads/checker-history.ts';
import { LinKvWorkload, linKvProtocol, type Operation } from '../../check/workloads/lin-kv.ts';
import { History } from '../../model/history/history.ts';
import { Rng } from '../../model/rng.ts';
import type { Completion } from '../../model/workload/client-operation.ts';
import { mayArriveTwice } from './bundles.ts';
import { ObservedMachine } from './observed-machine.ts';
import { type Plan, settingsOf } from './plan.ts';
import type { Clients, HistoryVerdict, NodeContext, NodeProcess, System } from './system.ts';

/** The client that sends `init` to the nodes. Replies to it are dropped. */
const initClient = 'c0';

export const linKvSystem: System<LoggedCommand, Operation, Completion, Body> = {
  start: (context) => new LinKvProcess(context),
  commandFormat: loggedCommandFormat,
  createClients,
  // Commands have no unique ID, because clients often send identical ones.
  idOf: () => null,
  copy: (body) => parseJson(JSON.stringify(body)) as unknown as Body,
  // Some messages must not be duplicated: one copy could be rejected while the other takes effect. See `Transport`.
  mayDuplicate: mayArriveTwice,
};

class LinKvProcess implements NodeProcess<Body> {
  readonly #node: MaelstromNode;
  #replica: ServingReplica | null = null;
  readonly #machine = new KeyValueMachine();
  #sessions: ServingSessions | null = null;

  constructor(context: NodeContext<LoggedCommand, Body>) {
    const { name, nodes, plan, clock, onViolation } = context;
    const { maxSessions, maxResults, maxResultBytes } = plan;
    this.#node = new MaelstromNode({
      sink: {
        bufferedBytes: 0,
        push: (message) => {
          if (message.dest !== initClient) context.send(message);
        },
        flush: (taken) => taken?.(),
      },
      clock,
      // The observer reports the rest of what a node logs, with the node's name.
      log: (line) => !line.startsWith(`${name}: `) && onViolation('no handler fails', line),
    });
    const encoded = new EncodedSnapshots(this.#machine, linKv.machine.snapshots);
    const create = () => new ObservedMachine(encoded, context.onApplied);
    const machine = { ...linKv.machine, create, snapshots: bytesFormat };
    serveWorkload(
      this.#node,
      { name: linKv.name, requests: linKv.requests, machine },
      {
        createStore: () => context.store,
        seed: context.seed,
        requestTimeoutMs: plan.requestTimeoutMs,
        clock,
        settings: settingsOf(plan, nodes.indexOf(name)),
        sessionLimits: { maxSessions, maxResults, maxResultBytes },
        tickMs: plan.tickMs,
        relaying: plan.relaying !== 0,
        observer: {
          onStart: (replica, _machine, sessions) => {
            this.#replica = replica;
            this.#sessions = sessions;
          },
          onMalformedPeerMessage: (_from, fault) =>
            onViolation('nodes understand each other', fault),
          ...context.observer,
        },
      },
    );
    const body = { type: 'init', msg_id: 1, node_id: name, node_ids: nodes };
    this.#node.receive({ src: initClient, dest: name, body });
  }

  get replica(): ServingReplica | null {
    return this.#replica;
  }

  machineState(): string {
    const items = this.#machine.snapshot();
    const sessionState = Buffer.from(this.#sessions?.snapshot() ?? []).toString('latin1');
    return [...items.map((item) => JSON.stringify(item)), sessionState].join('\n');
  }

  receive(message: { readonly src: string; readonly dest: string; readonly body: Body }): void {
    this.#node.receive(message);
  }
}

function createClients(
  { seed, clientsPerNode }: Plan,
  nodes: readonly string[],
): Clients<Operation, Completion, Body> {
  const concurrency = 2 * nodes.length * clientsPerNode;
  const history = new History();
  let probes = 0;
  return {
    concurrency,
    workload: new LinKvWorkload(nodes.length, concurrency, new Rng(seed + 3)),
    protocol: linKvProtocol,
    history,
    probe: () => ({ f: 'write', key: 1_000_000, value: probes++ }),
    check: () => checkLinearizability(history),
  };
}

function checkLinearizability({ events }: History): HistoryVerdict {
  if (events.length === 0) return { verdict: 'valid' };
  const result = checkHistory(asCheckerHistory(events));
  if (result.verdict === 'valid') return { verdict: 'valid' };
  const rule = 'what clients saw is linearizable';
  return { verdict: result.verdict, rule, detail: describeResult(result) };
}
