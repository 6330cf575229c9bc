/** `raftwright test --play`: connects the page in the user's browser to a run of the test harness. */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { TraceEvent } from '../../../../observe/trace/format.ts';
import { type Clock, realClock } from '../../../../replica/index.ts';
import type { HistoryEvent } from '../../../model/history/history.ts';
import type { ClientOperation } from '../../../model/workload/client-operation.ts';
import { renderPlayPage } from '../../../show/pages/play/page.ts';
import {
  type Action,
  type InFlightMessage,
  type PlayResult,
  type PlayState,
  pollIntervalMs,
  type RequestAction,
} from '../../../show/pages/play/protocol.ts';
import { entriesIn } from '../../../show/runs/manual-requests.ts';
import type { TracedCluster } from '../../../show/runs/traced-cluster.ts';
import type { HarnessOptions } from '../harness-options.ts';
import { parseActions, RejectedAction } from './actions.ts';
import { LiveCheck } from './live-check.ts';
import { liveView } from './live-view.ts';
import { ManualNemesis, type ManualNemesisOptions } from './manual-nemesis.ts';
import { SampleTail } from './sample-tail.ts';
import { type PlayServer, servePlay } from './server.ts';

export interface PlayOptions
  extends ManualNemesisOptions,
    Pick<HarnessOptions, 'args' | 'latency' | 'print'> {
  readonly clock: Clock;
  /** The start of the run, on `clock`. */
  readonly originMs: number;
  readonly directory: string;
  readonly traced: TracedCluster;
  /** The history and the nodes' protocol errors. Both grow during the run. */
  readonly events: readonly HistoryEvent[];
  readonly protocolViolations: readonly string[];
  readonly sendRequest: (node: string, operation: ClientOperation) => Promise<void>;
  readonly onLatency: (meanMs: number) => void;
}

/** The run ends when its files reach this size. That also bounds the memory, which grows with the trace. */
const maxRunMiB = 128;
const maxActions = 2000;
const maxOpenRequests = 20;
const maxInFlightMessages = 400;
const checkIntervalMs = 1000;

export class Play {
  readonly #options: PlayOptions;
  readonly #nemesis: ManualNemesis;
  readonly #samples: SampleTail;
  readonly #check: LiveCheck;
  readonly #openRequests = new Set<Promise<void>>();
  readonly #inFlightMessages: InFlightMessage[] = [];
  #server: PlayServer | null = null;
  #latencyMs: number;
  #actionCount = 0;
  #stop: () => void = () => {};
  /** When the run stopped accepting actions from the page, or null while it still does. */
  #endMs: number | null = null;
  #result: PlayResult | null = null;

  constructor(options: PlayOptions) {
    this.#options = options;
    this.#nemesis = new ManualNemesis(options);
    this.#samples = new SampleTail(options.directory, options.nodes);
    this.#check = new LiveCheck(options.nodes.length);
    this.#latencyMs = options.latency.meanMs;
  }

  /** Serves the page. Resolves when the user, the size limit or `timeLimit` has ended the run, and no request is open. */
  async run(timeLimit: Promise<void>): Promise<void> {
    const { nodes, clock, print } = this.#options;
    const stopped = new Promise<void>((resolve) => {
      this.#stop = resolve;
    });
    this.#server = await servePlay({
      page: renderPlayPage(nodes),
      state: (atMs) => this.#state(atMs),
      perform: (body) => this.#performAll(parseActions(body, nodes)),
    });
    print(`\nOpen ${this.#server.url} to inject faults and send requests.`);
    print(
      'To get the verdict and the report, click “Stop and check” on the page, or press Ctrl-C here.',
    );
    const cancelChecks = clock.every(checkIntervalMs, () => this.#runChecks());
    await Promise.race([stopped, timeLimit]);
    cancelChecks();
    this.#endMs = this.#nowMs;
    for (const node of nodes) this.#nemesis.perform('resume', node);
    await Promise.all(this.#openRequests);
  }

  /** Publishes the run's result, waits briefly so that open browser tabs can fetch it, and closes the server. */
  async close(result: PlayResult): Promise<void> {
    this.#endMs ??= this.#nowMs;
    this.#result = result;
    await new Promise<void>((resolve) => realClock.after(5 * pollIntervalMs, resolve));
    this.#server?.close();
  }

  /** Collects the messages that the page animates. */
  record(event: TraceEvent): void {
    if (event.kind !== 'send' || this.#latencyMs === 0) return;
    const { nodes } = this.#options;
    const [sender, receiver] = [nodes.indexOf(event.from), nodes.indexOf(event.to)];
    if (sender < 0 || receiver < 0) return;
    const hasEntries = entriesIn(event.body).next().done !== true;
    const kind = hasEntries ? 'entries' : /vote/i.test(event.body.type) ? 'vote' : 'other';
    const flight = {
      sender,
      receiver,
      kind,
      fromMs: event.timeMs,
      toMs: event.timeMs + this.#latencyMs,
    } as const;
    if (this.#inFlightMessages.push(flight) > maxInFlightMessages) this.#inFlightMessages.shift();
  }

  get #nowMs(): number {
    return this.#endMs ?? Math.ceil(this.#options.clock.now() - this.#options.originMs);
  }

  #runChecks(): void {
    const { events, directory, print } = this.#options;
    this.#check.update(events);
    if (directoryBytes(directory) < maxRunMiB * 2 ** 20) return;
    print(`stopping: the files of this run have reached the limit of ${maxRunMiB} MiB`);
    this.#stop();
  }

  #state(atMs: number): PlayState {
    const { events, traced, originMs, args, protocolViolations } = this.#options;
    const nowMs = this.#nowMs;
    const samples = this.#samples.read();
    traced.advance(nowMs);
    const zeroMs = Math.round(performance.timeOrigin + originMs);
    const { violations } = this.#check;
    const view = liveView({ events, traced, samples, violations, nowMs, zeroMs }, atMs);
    const shutdownNotice =
      this.#endMs !== null && this.#result === null
        ? ['Waiting for open requests, and checking the history…']
        : [];
    return {
      ...view,
      warnings: [...shutdownNotice, ...view.warnings, ...protocolViolations.slice(0, 1)],
      latencyMs: this.#latencyMs,
      messages: this.#inFlightMessages.filter(({ toMs }) => toMs > nowMs - pollIntervalMs),
      persistence: samples === null ? 'unknown' : args.includes('--in-memory') ? 'lost' : 'kept',
      result: this.#result,
    };
  }

  #performAll(actions: readonly Action[]): void {
    if (this.#endMs !== null) throw new RejectedAction('the run has ended');
    if (this.#openRequests.size + actions.filter((it) => 'key' in it).length > maxOpenRequests) {
      throw new RejectedAction(`at most ${maxOpenRequests} requests can wait for a reply`);
    }
    const count = actions.filter(({ kind }) => kind !== 'stop').length;
    if (this.#actionCount + count > maxActions) {
      throw new RejectedAction(
        `a run is limited to ${maxActions} actions; stop it, and start another`,
      );
    }
    this.#actionCount += count;
    for (const action of actions) this.#perform(action);
  }

  #perform(action: Action): void {
    switch (action.kind) {
      case 'stop':
        return this.#stop();
      case 'heal':
        return this.#nemesis.heal();
      case 'cut':
      case 'restore':
        return this.#nemesis.setLink(action.node, action.peer, action.kind === 'cut');
      case 'latency':
        this.#latencyMs = action.ms;
        this.#options.network.setFaults({ ...this.#options.latency, meanMs: action.ms }, null);
        return this.#options.onLatency(action.ms);
      case 'read':
      case 'write':
      case 'cas':
        return this.#send(action);
      default:
        return this.#nemesis.perform(action.kind, action.node);
    }
  }

  #send(action: RequestAction): void {
    const { kind: f, node, key } = action;
    const value =
      action.kind === 'read'
        ? null
        : action.kind === 'cas'
          ? [action.from, action.value]
          : action.value;
    const request = this.#options.sendRequest(node, { f, key, value }).finally(() => {
      this.#openRequests.delete(request);
      // Check at once, so that the page never shows a wrong reply as a correct one.
      this.#check.update(this.#options.events);
    });
    this.#openRequests.add(request);
  }
}

function directoryBytes(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, size) => sum + size, 0);
}
