/**
 * One run of the harness: nodes as processes, a network with faults, clients, and a verdict.
 *
 * Nodes see the same behaviour as under Maelstrom, so a node program runs under either. The
 * results are written to a directory: history, traces, stderr of each node, verdict and report.
 */

import { randomUUID } from 'node:crypto';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { messageOf } from '../../../common/message-of.ts';
import type { Body } from '../../../maelstrom/message.ts';
import { directoryOfProcess, removeRun } from '../../../maelstrom/quirks/run-data.ts';
import { samplesFolder } from '../../../observe/samples/sample.ts';
import { harnessTraceName, nodeTracesName, type TraceEvent } from '../../../observe/trace/index.ts';
import { type Cancel, realClock } from '../../../replica/index.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import type { WorkloadSetup } from '../../check/workloads/workload-definition.ts';
import { startLeaderIsolation } from '../../model/faults/leader-isolation.ts';
import { type FaultEvent, faultKinds, startNemesis } from '../../model/faults/nemesis.ts';
import { History } from '../../model/history/history.ts';
import {
  type Envelope,
  MaelstromNetwork,
  type NetworkEvent,
} from '../../model/network/maelstrom-network.ts';
import { Rng } from '../../model/rng.ts';
import type { ClientOperation, Completion } from '../../model/workload/client-operation.ts';
import { Load } from '../../model/workload/load.ts';
import type { Workload } from '../../model/workload/workload.ts';
import { maxDrawnNodes, TracedCluster } from '../../show/runs/traced-cluster.ts';
import { ActiveFaults } from './active-faults.ts';
import { Cluster, ClusterFailure } from './cluster.ts';
import { textOf } from './envelope-text.ts';
import { describeFailover, inferLeaders, readLeaders, type TimedLeader } from './failover.ts';
import {
  type HarnessOptions,
  type HarnessResult,
  replacesClients,
  timeoutOf,
  verdictLine,
} from './harness-options.ts';
import { showProgress } from './harness-progress.ts';
import {
  concludeAbortedRun,
  concludeRun,
  type EndedRun,
  writeMergedTrace,
} from './harness-results.ts';
import { traceSettingsOf } from './harness-settings.ts';
import { HarnessTrace } from './harness-trace.ts';
import { MessageCost } from './message-cost.ts';
import { NodeProblems } from './node-problems.ts';
import { Play } from './play/play.ts';
import { RunDirectory } from './run-directory.ts';
import { addServices } from './services.ts';
import { setUpNodes } from './set-up.ts';

/**
 * Runs one test: starts the nodes, applies the workload and faults, and checks the history.
 *
 * @throws AbortedRun when a node exits unexpectedly or does not answer `init`
 */
export async function runHarness(options: HarnessOptions): Promise<HarnessResult> {
  return await new Harness(options).run();
}

/** A `ClusterFailure` of a run whose results up to the failure are in `directory`. */
export class AbortedRun extends ClusterFailure {
  readonly directory: string;

  constructor(message: string, directory: string) {
    super(message);
    this.directory = directory;
  }
}

type HarnessLoad = Load<ClientOperation, Completion, Body>;

class Harness {
  readonly #options: HarnessOptions;
  readonly #clock = new TimerScope(realClock);
  readonly #directory: RunDirectory;
  /** The run's directory in the temporary directory, in which this project's nodes keep their data. */
  readonly #nodeData: string;
  readonly #network: MaelstromNetwork;
  readonly #cluster: Cluster;
  readonly #messageCost: MessageCost | null;
  readonly #history = new History();
  readonly #problems: NodeProblems;
  readonly #trace: HarnessTrace;
  /** The start of the run; times are relative to it. */
  #originMs: number;
  readonly #activeFaults: ActiveFaults;
  #isolatedLeader: TimedLeader | null = null;
  #hasStartedNemesis = false;
  /** Infers the nodes' states from their messages while the test runs. Used only with `play` and `isolateLeader`. */
  readonly #traced: TracedCluster;
  #play: Play | null = null;
  #loadSeconds = 0;

  constructor(options: HarnessOptions) {
    this.#options = options;
    this.#originMs = this.#clock.now();
    this.#activeFaults = new ActiveFaults(options.nodes);
    this.#directory = new RunDirectory(options.store, options.workload.name, new Date());
    this.#nodeData = directoryOfProcess(process.pid, randomUUID());
    this.#problems = new NodeProblems(options.print, (event) => this.#recordFaultEvent(event));
    this.#traced = new TracedCluster(options.nodes);
    const onEvent = (event: TraceEvent): void => {
      this.#traced.record(event);
      this.#play?.record(event);
    };
    const infersStatesLive =
      (options.play || options.isolateLeader) && options.nodes.length <= maxDrawnNodes;
    this.#trace = new HarnessTrace({
      file: this.#directory.openJsonLines(harnessTraceName),
      nodes: options.nodes,
      about: traceSettingsOf(options),
      nowMs: () => this.#clock.now(),
      isClient: (name) => this.#network.kindOf(name) === 'client',
      onEvent: infersStatesLive ? onEvent : undefined,
    });
    const { messageCostMs, nodes } = options;
    this.#messageCost =
      messageCostMs > 0 ? new MessageCost(messageCostMs, nodes.length, this.#clock) : null;
    this.#network = new MaelstromNetwork({
      clock: this.#clock,
      rng: new Rng(options.seed),
      latency: options.latency,
      onEvent: (event, envelope) => this.#recordMessage(event, envelope),
    });
    this.#cluster = new Cluster({
      ...options,
      env: {
        // A node resolves the path of its workload against this.
        PWD: process.cwd(),
        ...options.workload.nodeEnv?.(this.#directory.path),
        RAFTWRIGHT_RUN: this.#directory.runName,
        RAFTWRIGHT_HARNESS: this.#nodeData,
        RAFTWRIGHT_METRICS_SAMPLES: resolve(this.#directory.file(samplesFolder)),
        RAFTWRIGHT_TRACE: `${resolve(this.#directory.file(nodeTracesName))}/`,
        RAFTWRIGHT_TRACE_LEVEL: options.trace === null ? 'roles' : 'full',
      },
      logDirectory: this.#directory.nodeLogs,
      network: this.#network,
      clock: this.#clock,
      onBadLine: (badLine) => this.#problems.reportBadLine(badLine),
      onTrailingText: (node, text) => this.#problems.reportTrailingText(node, text),
      onStderrLine: (node, line) => {
        if (options.logStderr) options.print(`${node}: ${line}`);
        this.#problems.readLogLine(node, line);
      },
      onRestarted: (node, tookMs) => this.#recordFaultEvent({ f: 'restarted', node, tookMs }),
      onOverflow: () => this.#trace.countOverflow(),
      onRead: this.#messageCost?.onRead,
    });
  }

  async run(): Promise<HarnessResult> {
    const reportUrl = pathToFileURL(this.#directory.file('report.html')).href;
    try {
      const result = await this.#runAndCheck();
      await this.#play?.close({
        verdict: result.verdict,
        text:
          result.verdict === 'unknown'
            ? `UNKNOWN: ${result.reasons[0]}`
            : verdictLine(result, 'the report'),
        reportUrl,
      });
      return result;
    } catch (error) {
      await this.#play?.close({
        verdict: 'unknown',
        text: `The run was aborted: ${messageOf(error)}`,
        reportUrl: error instanceof AbortedRun ? reportUrl : null,
      });
      throw error;
    }
  }

  async #runAndCheck(): Promise<HarnessResult> {
    addServices(this.#network, new Rng(this.#options.seed + 1), (service, client, type) =>
      this.#problems.reportUnknownType(service, client, type),
    );
    try {
      await this.#cluster.start();
      await Promise.race([this.#runLoad(), this.#cluster.failed]);
    } catch (error) {
      if (!(error instanceof ClusterFailure)) throw error;
      concludeAbortedRun(this.#ended, error.message);
      throw new AbortedRun(error.message, this.#directory.path);
    } finally {
      this.#clock.end();
      await this.#messageCost?.end();
      await this.#cluster.stop();
      removeRun(this.#nodeData);
      await this.#trace.close();
      writeMergedTrace(this.#ended);
    }
    const result = concludeRun(this.#ended, {
      events: this.#history.events,
      messages: this.#trace.counts,
      protocolViolations: this.#problems.violations,
      halts: this.#problems.halts,
    });
    return { ...result, failover: this.#describeFailover() };
  }

  async #runLoad(): Promise<void> {
    const { workload, timeLimitSeconds, print } = this.#options;
    await this.#setUpNodes();
    this.#originMs = this.#clock.now();
    this.#trace.begin(this.#originMs);
    const generator = workload.create(this.#setupWith(3));
    const load = this.#createLoad(generator);
    const timeLimit = this.#wait(timeLimitSeconds * 1000);
    if (this.#options.play === true) {
      await this.#startPlay(load).run(timeLimit);
      return await this.#finishLoad(load);
    }
    const stopFaults = this.#startFaults(load);
    const faults = this.#activeFaults;
    const stopProgress = showProgress({ clock: this.#clock, counts: load.counts, faults, print });
    await timeLimit;
    stopFaults();
    await this.#finishLoad(load);
    stopProgress();
    if (workload.final === undefined || this.#options.interrupt?.aborted === true) return;
    await this.#recover();
    const finalOperations = workload.final(this.#setupWith(8), generator);
    await load.runOnAllClients((client) => asFinal(finalOperations(client)));
  }

  #finishLoad(load: HarnessLoad): Promise<void> {
    this.#loadSeconds = Math.min(
      this.#options.timeLimitSeconds,
      Math.ceil(this.#elapsedMs / 100) / 10,
    );
    return load.finish();
  }

  #startPlay(load: HarnessLoad): Play {
    this.#play = new Play({
      ...this.#options,
      clock: this.#clock,
      originMs: this.#originMs,
      directory: this.#directory.path,
      network: this.#network,
      cluster: this.#cluster,
      traced: this.#traced,
      events: this.#history.events,
      protocolViolations: this.#problems.violations,
      sendRequest: (node, operation) => load.sendManual(node, operation),
      onFault: (event) => this.#recordFaultEvent(event),
      onLatency: (meanMs) => this.#trace.latency(meanMs),
    });
    return this.#play;
  }

  async #setUpNodes(): Promise<void> {
    const { workload, nodes } = this.#options;
    if (workload.setUp === undefined) return;
    await setUpNodes({
      network: this.#network,
      clock: this.#clock,
      nodes,
      requestFor: workload.setUp(this.#setupWith(7)),
      explainMissingReply: (node, asked) => this.#cluster.explainMissingReply(node, asked),
    });
  }

  /**
   * Returns the workload's setup parameters. `stream` is added to the seed, so that each caller gets its own random
   * sequence.
   */
  #setupWith(stream: number): WorkloadSetup {
    const { nodes, concurrency, seed, workloadOptions: options } = this.#options;
    return { nodes, concurrency, rng: new Rng(seed + stream), options };
  }

  #createLoad(generator: Workload<ClientOperation, Completion>): HarnessLoad {
    const { workload, concurrency, seed } = this.#options;
    const clientTrace = this.#trace.clients<ClientOperation, Completion>(concurrency);
    return new Load({
      ...this.#options,
      clock: this.#clock,
      network: this.#network,
      rng: new Rng(seed + 2),
      clientTimeoutMs: timeoutOf(this.#options),
      beforeStart: this.#messageCost?.beforeStart,
      workload: generator,
      replacesClients: replacesClients(this.#options),
      protocol: workload.protocol,
      // Ignore the load generator's timestamps, whose clock starts slightly later, and use the same clock as faults and
      // traces.
      history: {
        invoke: (_loadMs, process, operation, client) => {
          clientTrace.invoke(this.#elapsedMs, process, operation, client);
          this.#history.invoke(this.#elapsedMs, process, operation);
        },
        complete: (_loadMs, ...event) => {
          clientTrace.complete(this.#elapsedMs, ...event);
          this.#history.complete(this.#elapsedMs, ...event);
        },
      },
      onMalformedReply: (node, problem) => this.#problems.reportMalformedReply(node, problem),
    });
  }

  #startFaults({ counts }: HarnessLoad): Cancel {
    if (this.#options.isolateLeader !== true) return this.#startNemesis();
    return startLeaderIsolation({
      clock: this.#clock,
      network: this.#network,
      nodes: this.#options.nodes,
      leaders: () =>
        readLeaders(this.#directory.file(nodeTracesName)) ??
        inferLeaders(this.#traced) ??
        // Nodes that have neither sent a message nor served a request may be waiting for their first election.
        (this.#trace.counts.servers === 0 && counts.ok === 0 ? [] : null),
      onEvent: (event) => this.#recordFaultEvent(event),
      onIsolated: ({ node, term }) => {
        this.#isolatedLeader = { node, term, fromMs: this.#elapsedMs };
      },
      startNext: () => this.#startNemesis(),
    });
  }

  #startNemesis(): Cancel {
    const { nodes, faults, nemesisIntervalSeconds, seed } = this.#options;
    this.#hasStartedNemesis = true;
    return startNemesis({
      clock: this.#clock,
      kinds: faults,
      rngOf: (kind) => new Rng(seed + 4 + faultKinds.indexOf(kind)),
      network: this.#network,
      processes: this.#cluster,
      nodes,
      intervalMs: nemesisIntervalSeconds * 1000,
      onEvent: (event) => this.#recordFaultEvent(event),
    });
  }

  /** Ends all active faults, and gives the nodes `quietSeconds` to converge before the final reads. */
  async #recover(): Promise<void> {
    const { quietSeconds, print } = this.#options;
    if (this.#network.isPartitioned) {
      this.#network.heal();
      this.#recordFaultEvent({ f: 'stop-partition' });
    }
    const nodes = this.#cluster.startAll();
    if (nodes.length > 0) this.#recordFaultEvent({ f: 'start', nodes });
    await this.#cluster.whenRestarted();
    print(`all faults healed; waiting ${quietSeconds} s before the final reads`);
    await this.#wait(quietSeconds * 1000);
  }

  #recordFaultEvent(event: FaultEvent): void {
    this.#history.fault(this.#elapsedMs, event);
    this.#trace.fault(event);
    this.#activeFaults.record(event);
  }

  /** Resolves after a time, or when the run is interrupted. */
  #wait(ms: number): Promise<void> {
    const { interrupt } = this.#options;
    if (interrupt?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.#clock.after(ms, resolve);
      interrupt?.addEventListener('abort', () => {
        cancel();
        resolve();
      });
    });
  }

  get #elapsedMs(): number {
    return this.#clock.now() - this.#originMs;
  }

  #recordMessage(event: NetworkEvent, envelope: Envelope): void {
    const { print, logNetSend, logNetRecv } = this.#options;
    this.#trace.message(event, envelope);
    if (event === 'send' && logNetSend) print(`send {${textOf(envelope)}`);
    if (event === 'receive' && logNetRecv) print(`recv {${textOf(envelope)}`);
  }

  #describeFailover(): string | null {
    if (this.#options.isolateLeader !== true) return null;
    return describeFailover(
      this.#isolatedLeader,
      readLeaders(this.#directory.path) ?? inferLeaders(this.#traced),
      this.#options.faults.length > 0 && !this.#hasStartedNemesis,
    );
  }

  get #ended(): EndedRun {
    return { options: this.#options, directory: this.#directory, loadSeconds: this.#loadSeconds };
  }
}

/** Lazily marks each operation as belonging to the test's final phase. */
function* asFinal(operations: Iterable<ClientOperation>): Generator<ClientOperation> {
  for (const operation of operations) yield { ...operation, final: true };
}
