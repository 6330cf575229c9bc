/**
 * One run: a cluster and its clients, on virtual time, in this process. Everything is checked
 * after every step. After a while the faults end, and the cluster must recover: a leader is
 * elected, every node serves its clients, every request ends, and all state machines are equal.
 */

import type { Observer } from '../../../replica/index.ts';
import { ClusterInvariants, type OnViolation } from '../../check/invariants/cluster-invariants.ts';
import { SpecificationChecker } from '../../check/invariants/specification-checker.ts';
import {
  type AnyBody,
  MaelstromNetwork,
  type NetworkMessage,
} from '../../model/network/maelstrom-network.ts';
import { Rng } from '../../model/rng.ts';
import { settled, VirtualClock } from '../../model/time/virtual-clock.ts';
import { Load } from '../../model/workload/load.ts';
import type { CompletionBase } from '../../model/workload/workload.ts';
import { FaultInjector } from './fault-injector.ts';
import { disturbanceOf, noFaults } from './faults.ts';
import { MachineComparison } from './machine-comparison.ts';
import { OverloadCheck } from './overload-check.ts';
import { latencyOf, nodesOf, type Plan } from './plan.ts';
import { PromiseClock } from './promise-clock.ts';
import { Recovery } from './recovery.ts';
import { writeFailure } from './simulated-log-store.ts';
import { createNodeStore, SimulatedNode } from './simulated-node.ts';
import type { SimulationCounts, SimulationOptions, SimulationResult } from './simulation-result.ts';
import { StallCheck } from './stall-check.ts';
import type { Clients, System } from './system.ts';
import { TimeoutChecker } from './timeout-checker.ts';
import { RunTrace } from './trace.ts';
import { hashStep, TraceHash } from './trace-hash.ts';
import { allDetectors, invariantRule, type Net, type Violation } from './violation.ts';

export type { SimulationCounts, SimulationOptions, SimulationResult };

/**
 * The number of microtask turns to run before the next event. No promise chain in the simulation is longer.
 */
const microtaskTurns = 8;

const resolved = Promise.resolve();

/** A node that drains its effects more often than this at one virtual instant is in an infinite loop. */
const maxDrainsAtOnce = 10_000;

/** The time limit for recovery, in units of the longest election timeout. */
const recoveryTimeouts = 20;

export class Simulation<Command, Operation, Completion extends CompletionBase, B extends AnyBody> {
  readonly #plan: Plan;
  readonly #system: System<Command, Operation, Completion, B>;
  readonly #clock = new VirtualClock();
  /** The clock of clients and operators, whose code uses promises. */
  readonly #clientClock = new PromiseClock(this.#clock, () => {
    this.#hasPendingMicrotasks = true;
  });
  readonly #network: MaelstromNetwork<B>;
  readonly #nodes: SimulatedNode<Command, B>[];
  readonly #clients: Clients<Operation, Completion, B>;
  readonly #load: Load<Operation, Completion, B>;
  readonly #injector: FaultInjector<Command, B>;
  readonly #invariants: ClusterInvariants;
  readonly #timeoutChecker: TimeoutChecker;
  readonly #overload: OverloadCheck;
  readonly #specification: SpecificationChecker | null;
  readonly #machines: MachineComparison;
  readonly #hash = new TraceHash();
  readonly #trace: RunTrace | null;
  readonly #detectors: readonly Net[];
  #violation: Violation | null = null;
  /** Whether promise callbacks may be pending. If so, they must run before the next simulated event. */
  #hasPendingMicrotasks = true;
  #steps = 0;
  #messages = 0;
  #crashes = 0;

  constructor(
    plan: Plan,
    system: System<Command, Operation, Completion, B>,
    { onEvent, hasSpecification = true, nets = allDetectors }: SimulationOptions = {},
  ) {
    this.#plan = plan;
    this.#system = system;
    this.#detectors = nets;
    const names = nodesOf(plan);
    this.#trace = onEvent === undefined ? null : new RunTrace(onEvent, this.#clock, names);
    const broken =
      (net: Net): OnViolation =>
      (rule, node, detail) =>
        this.#reportViolation(net, rule, node, detail);
    this.#invariants = new ClusterInvariants(names, broken('invariants'));
    this.#machines = new MachineComparison(broken('machine'), (command) => system.idOf(command));
    this.#timeoutChecker = new TimeoutChecker(plan.settings, broken('invariants'));
    this.#specification = hasSpecification
      ? new SpecificationChecker(names, plan.settings, broken('specification'))
      : null;
    this.#network = new MaelstromNetwork({
      clock: this.#clock,
      rng: new Rng(plan.seed + 1),
      latency: latencyOf(plan),
      onEvent: (kind, envelope) => this.#trace?.message(kind, envelope),
      mayDuplicate: (body) => system.mayDuplicate(body),
    });
    this.#network.setFaults(latencyOf(plan), disturbanceOf(plan.faults));
    this.#nodes = names.map((name, position) => this.#createNode(name, names, position));
    this.#clients = system.createClients(plan, names);
    this.#injector = new FaultInjector({
      clock: this.#clock,
      rng: new Rng(plan.seed + 4),
      faults: plan.faults,
      network: this.#network,
      nodes: this.#nodes,
      onFault: (event) => {
        this.#hash.addText(event.fault);
        this.#trace?.fault(event);
      },
    });
    this.#load = this.#createLoad(names);
    const parts = { clock: this.#clock, network: this.#network, nodes: this.#nodes };
    this.#overload = new OverloadCheck(plan, parts, broken('liveness'));
  }

  #createNode(name: string, nodes: readonly string[], position: number): SimulatedNode<Command, B> {
    const { faults, seed } = this.#plan;
    const store = createNodeStore<Command>({
      node: name,
      clock: this.#clock,
      rng: new Rng(seed + 100 + position),
      faults,
      format: this.#system.commandFormat,
      observer: {
        onDurable: (write) => {
          this.#trace?.emit({ kind: 'durable', node: name, write });
          this.#invariants.durable(name, write);
        },
        onSnapshot: (index, bytes) =>
          this.#trace?.emit({ kind: 'snapshot', node: name, index, bytes }),
      },
      onBroken: (rule, detail) => this.#reportViolation('node', rule, name, detail),
      onFailedStart: () => node.crash(),
      onTurn: () => {
        this.#hasPendingMicrotasks = true;
      },
    });
    const node = new SimulatedNode<Command, B>({
      name,
      nodes,
      plan: this.#plan,
      clock: this.#clock,
      store,
      start: (context) => {
        this.#hasPendingMicrotasks = true;
        return this.#system.start(context);
      },
      send: (message) => this.#send(node, message),
      listener: {
        observer: () => this.#observe(name, position),
        onApplied: (...applied) => this.#machines.record(...applied),
        onViolation: (_node, rule, detail) => {
          // A node that refuses to start on a corrupted disk behaves correctly.
          const net = rule === invariantRule ? 'machine' : 'node';
          if (!node.isLost) this.#reportViolation(net, rule, name, detail);
        },
        onCrashed: () => {
          this.#crashes++;
          this.#trace?.crash(name);
          this.#hasPendingMicrotasks = true;
          this.#invariants.crashed(name);
          this.#specification?.crashed(name);
          this.#injector.startLater(node);
        },
      },
    });
    this.#network.add(name, 'server', ({ message }) => {
      if (this.#network.kindOf(message.src) === 'client') {
        this.#hasPendingMicrotasks = true;
        if (node.isUp) node.openRequests.received(message);
      }
      node.receive(message);
    });
    return node;
  }

  #createLoad(names: readonly string[]): Load<Operation, Completion, B> {
    const { rate, seed, clientTimeoutMs } = this.#plan;
    const { concurrency, workload, protocol, history } = this.#clients;
    const clientTrace = this.#trace?.clients<Operation, Completion>(concurrency) ?? null;
    return new Load({
      clock: this.#clientClock,
      network: this.#network,
      rng: new Rng(seed + 2),
      nodes: names,
      concurrency,
      rate,
      clientTimeoutMs,
      workload,
      protocol,
      history: {
        invoke: (...event) => {
          clientTrace?.invoke(...event);
          history.invoke(...event);
        },
        complete: (...event) => {
          this.#hashCompletion(event[3]);
          clientTrace?.complete(...event);
          history.complete(...event);
        },
      },
      onMalformedReply: (node, fault) =>
        this.#reportViolation('node', 'a reply matches its request', node, fault),
    });
  }

  #hashCompletion(completion: Completion): void {
    this.#hash.add(Math.round(this.#clock.now() * 1000));
    this.#hash.addValue(completion);
  }

  async run(): Promise<SimulationResult> {
    for (const node of this.#nodes) this.#injector.startNode(node);
    await settled();
    this.#injector.start(this.#plan.faultyMs);
    await this.#runUntil(this.#plan.faultyMs);
    if (this.#violation === null) await this.#recover();
    return this.#result();
  }

  /** Ends the faults and waits for the cluster to recover. */
  async #recover(): Promise<void> {
    const { settings, tickMs } = this.#plan;
    this.#trace?.faultsEnd();
    this.#network.setFaults({ meanMs: 1, distribution: 'constant' }, null);
    for (const node of this.#nodes) node.disk = noFaults;
    this.#injector.end();
    const recovery = new Recovery({
      clock: this.#clientClock,
      network: this.#network,
      nodes: this.#nodes,
      clients: this.#clients,
      clientTimeoutMs: this.#plan.clientTimeoutMs,
      onCompletion: (completion) => this.#hashCompletion(completion),
    });
    recovery.start(this.#load.finish());
    this.#overload.startRecoveryDeadline(recovery);
    const limitMs =
      this.#clock.now() + recoveryTimeouts * settings.electionTimeoutTicks.max * tickMs;
    await this.#runUntil(limitMs, () => recovery.isOver);
    if (this.#violation !== null) return;
    // The last responses may still be waiting in promise callbacks.
    await this.#runMicrotasks();
    for (const { net, rule, detail } of recovery.failures())
      this.#reportViolation(net, rule, '', detail);
    if (!this.#plan.faults.capacity || !recovery.isOver) return;
    await this.#runUntil(Number.POSITIVE_INFINITY, () => this.#overload.isIdle);
    if (this.#overload.isIdle && this.#violation === null) await this.#stall(recovery);
  }

  /** Stalls the network of an idle cluster, and waits for the cluster to recover again. */
  async #stall(recovery: Recovery<Command, Operation, Completion, B>): Promise<void> {
    const { stallMs, capacityAfterStall, capacity = 0 } = this.#plan.faults;
    if (!stallMs) return;
    this.#injector.setCapacity('overload', 0);
    await this.#runUntil(this.#clock.now() + stallMs);
    if (this.#violation !== null) return;
    this.#injector.setCapacity('relief', capacityAfterStall || capacity);
    const parts = {
      clock: this.#clock,
      network: this.#network,
      nodes: this.#nodes.filter(({ isLost }) => !isLost),
      describeNodes: () => recovery.describeNodes(),
    };
    const check = new StallCheck(this.#plan, parts, (...rule) =>
      this.#reportViolation('liveness', ...rule),
    );
    await this.#runUntil(Number.POSITIVE_INFINITY, () => check.isOver);
  }

  async #runUntil(untilMs: number, isDone: () => boolean = () => false): Promise<void> {
    while (this.#violation === null) {
      if (this.#hasPendingMicrotasks) {
        this.#hasPendingMicrotasks = false;
        await this.#runMicrotasks();
      }
      if (!this.#runEvents(untilMs, isDone)) return;
    }
  }

  /** Runs events until promise callbacks are due. Returns false if the current phase must end. */
  #runEvents(untilMs: number, isDone: () => boolean): boolean {
    do {
      if (!this.#clock.runNext(untilMs) || isDone() || this.#overload.hasFailed) return false;
    } while (!this.#hasPendingMicrotasks && this.#violation === null);
    return true;
  }

  async #runMicrotasks(): Promise<void> {
    for (let turn = 0; turn < microtaskTurns; turn++) await resolved;
  }

  #send(node: SimulatedNode<Command, B>, message: NetworkMessage<B>): void {
    this.#messages++;
    const { dest, body } = message;
    const receiver = this.#network.kindOf(dest);
    if (receiver === null) return;
    if (receiver === 'client') {
      this.#hasPendingMicrotasks = true;
      if (!node.openRequests.answered(message)) {
        const rule = 'a node answers each request once';
        this.#reportViolation('node', rule, node.name, `${body.type} to ${dest}`);
      }
    }
    const isText = this.#plan.faults.textWire === 1;
    this.#network.send(isText ? { ...message, body: this.#system.copy(body) } : message);
  }

  /** Checks a node after each of its steps. */
  #observe(name: string, position: number): Observer {
    const invariants = this.#invariants;
    const trace = this.#trace;
    const specification = this.#specification;
    let drainedMs = 0;
    let drains = 0;
    return {
      onLoaded: (core, beginning) => {
        trace?.started(name, core, beginning);
        invariants.loaded(name, core);
        this.#timeoutChecker.loaded(name, core);
        specification?.started(name, core);
      },
      onStep: (input, core) => {
        this.#steps++;
        hashStep(this.#hash, this.#clock.now(), position, input, core);
        trace?.stepped(name, input, core);
        invariants.stepped(name, input, core);
        this.#timeoutChecker.stepped(name, input, core);
        specification?.stepped(name, input, core);
      },
      onDrain: (effects, core) => {
        const nowMs = this.#clock.now();
        drains = nowMs === drainedMs ? drains + 1 : 1;
        drainedMs = nowMs;
        if (drains > maxDrainsAtOnce) {
          this.#reportViolation('liveness', 'a node does not loop forever', name, '');
          // Throwing halts the replica, which ends the loop.
          throw new Error(`${name} drained its effects ${drains} times without time advancing`);
        }
        trace?.emit({ kind: 'drain', node: name, effects });
        invariants.drained(name, effects, core);
        specification?.drained(name, effects, core);
      },
      ...(trace === null ? {} : { onIdle: () => trace.idle(name) }),
      onSent: (message) => invariants.sent(message),
      onAnswered: () => {
        this.#hasPendingMicrotasks = true;
      },
      onHalted: (reason, input) => {
        trace?.emit({ kind: 'halt', node: name, reason, input });
        this.#handleHalt(name, reason);
      },
    };
  }

  /** Handles a halted node. After an injected write failure, it is restarted. An unexpected halt is a violation. */
  #handleHalt(name: string, reason: string): void {
    const node = this.#nodes.find((it) => it.name === name);
    if (reason === writeFailure) return this.#clock.defer(() => node?.crash());
    // A node that refuses to run on a corrupted disk behaves correctly.
    if (node?.isLost) return;
    this.#reportViolation('node', 'no node stops by itself', name, reason);
  }

  #reportViolation(net: Net, rule: string, node: string, text: string): void {
    if (!this.#detectors.includes(net)) return;
    // A stack has paths of this host, so it stays out of the detail and the trace, which a seed determines.
    const [detail = '', frames] = text.split(/\n(?= +at )/);
    if (this.#violation === null) this.#trace?.broken(rule, node, detail);
    this.#violation ??= {
      net,
      rule,
      detail,
      ...(frames !== undefined && { stack: text }),
      node: node === '' ? null : node,
      timeMs: this.#clock.now(),
    };
  }

  #result(): SimulationResult {
    let verdict: SimulationResult['verdict'] = 'valid';
    if (this.#violation === null && this.#detectors.includes('linearizability')) {
      const historyVerdict = this.#clients.check(this.#invariants.committed);
      verdict = historyVerdict.verdict;
      if (historyVerdict.verdict === 'invalid') {
        this.#reportViolation('linearizability', historyVerdict.rule, '', historyVerdict.detail);
      }
    }
    if (this.#violation !== null) verdict = 'invalid';
    const { ok, fail, info } = this.#load.counts;
    return {
      plan: this.#plan,
      verdict,
      violation: this.#violation,
      traceHash: this.#hash.digest,
      simulatedMs: Math.round(this.#clock.now()),
      counts: {
        steps: this.#steps,
        messages: this.#messages,
        elections: this.#invariants.leadersSeen,
        crashes: this.#crashes,
        committed: this.#invariants.committed.length,
        ok,
        fail,
        info,
      },
    };
  }
}
