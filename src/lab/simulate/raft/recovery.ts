/**
 * Checks recovery after the faults: a leader is elected, every node serves its clients, every
 * request ends, every node catches up, and all state machines are equal.
 */

import { asNodeId } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { AnyBody, MaelstromNetwork } from '../../model/network/maelstrom-network.ts';
import { Client } from '../../model/workload/client.ts';
import type { CompletionBase } from '../../model/workload/workload.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { Clients } from './system.ts';
import type { Violation } from './violation.ts';

export interface RecoveryOptions<
  Command,
  Operation,
  Completion extends CompletionBase,
  B extends AnyBody,
> {
  readonly clock: Clock;
  readonly network: MaelstromNetwork<B>;
  readonly nodes: readonly SimulatedNode<Command, B>[];
  readonly clients: Clients<Operation, Completion, B>;
  readonly clientTimeoutMs: number;
  readonly onCompletion: (completion: Completion) => void;
}

type RecoveryFailure = Pick<Violation, 'net' | 'rule' | 'detail'>;

/** The first process number of the clients that probe each node after the faults have ended. */
const firstProbeProcess = 1_000_000;

export class Recovery<Command, Operation, Completion extends CompletionBase, B extends AnyBody> {
  readonly #options: RecoveryOptions<Command, Operation, Completion, B>;
  readonly #served = new Set<string>();
  #isLoadOver = false;

  constructor(options: RecoveryOptions<Command, Operation, Completion, B>) {
    this.#options = options;
  }

  /** The nodes that must recover. Nodes that were lost to disk corruption are excluded, and are not replaced. */
  get #nodes(): readonly SimulatedNode<Command, B>[] {
    return this.#options.nodes.filter(({ isLost }) => !isLost);
  }

  /** Starts probing the nodes. `load` resolves when all requests from the fault phase have completed. */
  start(load: Promise<void>): void {
    void load.then(() => {
      this.#isLoadOver = true;
    });
    this.#options.clock.every(100, () => this.#restoreMembership());
    this.#nodes.forEach(({ name }, position) => void this.#probe(name, position));
  }

  /** Whether every node has successfully answered a client request since the faults ended. */
  get isServing(): boolean {
    return this.#served.size === this.#nodes.length;
  }

  get isOver(): boolean {
    return this.#isLoadOver && this.isServing && this.#hasConverged();
  }

  /** Makes every node a voter again, as an operator would, except for nodes that were lost to disk corruption. */
  #restoreMembership(): void {
    const voters = this.#nodes.map(({ name }) => asNodeId(name));
    for (const node of this.#nodes) {
      if (node.view?.role.kind !== 'leader' || this.#hasAllVoters(node)) continue;
      void node.process?.replica?.changeMembership(voters);
    }
  }

  #hasAllVoters({ view }: SimulatedNode<Command, B>): boolean {
    const { voters = [], outgoing = [] } = view?.memberships.at(-1)?.membership ?? {};
    return voters.length === this.#nodes.length && outgoing.length === 0;
  }

  /** Sends requests to one node until a request succeeds. */
  async #probe(node: string, position: number): Promise<void> {
    const { clock, network, clients, clientTimeoutMs, onCompletion } = this.#options;
    const { protocol, history } = clients;
    const client = new Client(network, clock, `p${position}`);
    for (let process = firstProbeProcess + position; ; process += this.#nodes.length) {
      const operation = clients.probe();
      history.invoke(clock.now(), process, operation, client.name);
      const reply = await client.call(node, protocol.toRequest(operation), clientTimeoutMs);
      const completion =
        reply === null
          ? protocol.unanswered(operation, 'net-timeout')
          : protocol.toCompletion(operation, reply);
      onCompletion(completion);
      history.complete(clock.now(), process, operation, completion);
      if (completion.type === 'ok') break;
      await new Promise<void>((resolve) => clock.after(20, resolve));
    }
    this.#served.add(node);
  }

  /** Whether all nodes are voters, have applied the log up to the same commit index, and have no pending requests. */
  #hasConverged(): boolean {
    const nodes = this.#nodes;
    const commitIndex = nodes[0]?.view?.commitIndex;
    return nodes.every(
      (node) =>
        node.view?.commitIndex === commitIndex &&
        node.view?.appliedIndex === commitIndex &&
        node.process?.replica?.openRequests === 0 &&
        this.#hasAllVoters(node),
    );
  }

  /** Returns a violation for each recovery condition that the cluster does not meet. */
  failures(): RecoveryFailure[] {
    const nodes = this.#nodes;
    const failures: RecoveryFailure[] = [];
    const fail = (rule: string): void =>
      void failures.push({ net: 'liveness', rule, detail: this.describeNodes() });
    const { isServing } = this;
    const isLeaderless = nodes.every(({ view }) => view?.role.kind !== 'leader');
    if (isLeaderless && !isServing) fail('a leader is elected');
    if (!isServing) fail('every node serves its clients');
    const isAnswered = nodes.every(({ openRequests }) => openRequests.size === 0);
    if (!this.#isLoadOver || !isAnswered) fail('every request is answered');
    if (!this.#hasConverged()) fail('every node catches up, and no request is left open');
    const machines = new Set(nodes.map(({ process }) => process?.machineState()));
    if (failures.length === 0 && machines.size > 1) {
      const detail = [...machines].map((state) => String(state).slice(0, 500)).join('\n\n');
      failures.push({ net: 'machine', rule: 'state machines at the same index are equal', detail });
    }
    return failures;
  }

  describeNodes(): string {
    return this.#nodes
      .map(({ name, process }) => `${name}: ${process?.replica?.explain() ?? 'is down'}`)
      .join('\n');
  }
}
