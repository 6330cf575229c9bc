/**
 * Runs the student's nodes on a simulated network. On each tick, all nodes process their input concurrently, and their
 * output is then handled in a fixed order. The result therefore does not depend on the machine's speed.
 */

import {
  Journal,
  type RecordedMessage,
  ViolationWithEvidence,
} from '../../../check/wire/journal.ts';
import { rules } from '../../../check/wire/rules.ts';
import { SafetyChecker } from '../../../check/wire/safety-checker.ts';
import type { Message } from '../../../check/wire/violation.ts';
import { RuleViolation, type TraceEvent } from '../../../check/wire/violation.ts';
import { excerpt } from '../../../check/wire/wire-line.ts';
import { answerSync, flushOutput, noFlood } from '../../../check/wire/wire-rules.ts';
import { describeGrudge } from '../../../model/faults/nemesis.ts';
import type { Latency } from '../../../model/network/latency.ts';
import {
  type Grudge,
  MaelstromNetwork,
  type NetworkFaults,
} from '../../../model/network/maelstrom-network.ts';
import { Rng } from '../../../model/rng.ts';
import { VirtualClock } from '../../../model/time/virtual-clock.ts';
import type { Program } from '../program.ts';
import { type Call, Clients } from './clients.ts';
import { Member, tickMs } from './member.ts';
import type { Command, NetworkMode } from './plan.ts';
import { Recording } from './recording.ts';
import { ReplicationTracker } from './replication-tracker.ts';

/** A message in flight. It uses the sending node's link, even if its `src` is a client. */
interface Packet {
  readonly type: string;
  readonly line: RecordedMessage;
}

/**
 * Baseline network faults. The duplication rate must not exceed the loss rate: otherwise traffic would grow without
 * bound for a program that sends a new request on every response.
 */
const baselineFaults = {
  loss: 0.1,
  duplication: 0.1,
  isReordering: true,
  spikeChance: 0,
  spikeMs: 0,
};

const networkModes: Readonly<
  Record<NetworkMode, [text: string, meanMs: number, NetworkFaults | null]>
> = {
  calm: ['is reliable again', 5, null],
  lossy: [
    'loses, duplicates and reorders messages',
    20,
    { ...baselineFaults, loss: 0.2, duplication: 0.2 },
  ],
  slow: ['is slow, and loses, duplicates and reorders messages', 70, baselineFaults],
  late: [
    'delays some messages by 700 ms, and loses, duplicates and reorders others',
    10,
    { ...baselineFaults, spikeChance: 0.25, spikeMs: 700 },
  ],
};

/** Limits on the total output of all nodes in one run. The reference solution uses about 2 % of these limits. */
const maxLines = 200_000;
const maxCharacters = 100_000_000;

/** Detects a message storm long before the per-run limits do. */
const maxLinesPerTick = 2000;

/** Spawning a process takes about as long as handling this many messages. */
const workPerStart = 300;

export class Cluster {
  readonly names: readonly string[];
  readonly journal: Journal = new Journal();
  readonly clients: Clients = new Clients(this.journal);
  readonly safety: SafetyChecker;
  readonly recording: Recording;
  readonly replication: ReplicationTracker = new ReplicationTracker();
  /** The time of the first message between nodes, which approximates the program's election timeout. */
  firstMessageMs: number | null = null;
  /** The number of InstallSnapshot messages so far. */
  snapshotsSent = 0;
  /** The cost of the run so far, measured in input messages that the nodes have processed. */
  work = 0;
  readonly #clock = new VirtualClock();
  readonly #rng = new Rng(0);
  readonly #network: MaelstromNetwork<Packet>;
  readonly #members: readonly Member[];
  readonly #inFlight = new Set<RecordedMessage>();
  #crashTrigger: { readonly line: string; readonly downMs: number } | null = null;
  #networkMode: NetworkMode = 'calm';
  #lines = 0;
  #linesInTick = 0;
  #characters = 0;

  constructor(program: Program, nodeCount: number, seed: number) {
    this.names = Array.from({ length: nodeCount }, (_, position) => `n${position + 1}`);
    const seeds = new Rng(~seed);
    this.#members = this.names.map((name) => new Member(name, this.names, program, seeds.seed()));
    this.safety = new SafetyChecker(nodeCount, this.journal, (violation) => {
      throw violation;
    });
    this.recording = new Recording(this.names);
    this.#network = new MaelstromNetwork<Packet>({
      clock: this.#clock,
      rng: this.#rng,
      latency: latencyOf('calm'),
      onEvent: (event, { message }) => {
        if (event === 'send') this.#inFlight.add(message.body.line);
        else this.#inFlight.delete(message.body.line);
      },
      // Duplicate only Raft RPCs, because the course does not cover deduplication of client requests.
      mayDuplicate: ({ type }) => /^(AppendEntries|RequestVote|PreVote|InstallSnapshot)/.test(type),
    });
    for (const member of this.#members) {
      this.#network.add(member.name, 'server', ({ message }) => this.#arrive(message.body.line));
    }
  }

  get nowMs(): number {
    return this.#clock.now();
  }

  /**
   * Advances virtual time until `isDone` returns true, for at most `ms`.
   *
   * @throws ViolationWithEvidence
   */
  async advance(ms: number, isDone: () => boolean = () => false): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs && !isDone();) await this.#step();
  }

  sendRequest(node: string, command: Command): Call {
    const call = this.clients.createRequest(this.nowMs, node, command);
    this.#arrive(call.request);
    return call;
  }

  partition(grudge: Grudge): void {
    this.#network.partition(grudge);
    this.recording.fault(this.nowMs, { f: 'start-partition', shape: 'grader', grudge });
    this.annotate(`partition: ${describeGrudge(grudge, this.names)}`);
  }

  heal(): void {
    if (this.#network.isPartitioned) this.annotate('the partition ends');
    this.#network.heal();
    this.recording.fault(this.nowMs, { f: 'stop-partition' });
  }

  setNetworkMode(networkMode: NetworkMode, seed: number): void {
    const [text, , disturbance] = networkModes[networkMode];
    if (networkMode !== this.#networkMode) this.annotate(`the network ${text}`);
    this.#recordNetworkMode(networkMode);
    this.#rng.reseed(seed);
    this.#network.setFaults(latencyOf(networkMode), disturbance);
  }

  pause(node: string, ms: number): void {
    const member = this.#member(node);
    if (!member?.isUp) return;
    member.suspendedUntilMs = this.nowMs + ms;
    this.recording.paused(this.nowMs, node);
    this.annotate(`${node} is paused for ${ms} ms`);
  }

  async crash(node: string, downMs: number): Promise<void> {
    const member = this.#member(node);
    if (!member?.isUp) return;
    member.suspendedUntilMs = this.nowMs + downMs;
    this.journal.event({ kind: 'crash', atMs: this.nowMs, node });
    this.safety.crashed(node);
    this.recording.crashed(this.nowMs, node);
    await member.stop();
  }

  compact(node: string): void {
    if (!this.#member(node)?.isUp) return;
    const message = { src: 'disk', dest: node, body: { type: 'compact' } };
    const line: RecordedMessage = { kind: 'message', atMs: this.nowMs, message, arrivesMs: null };
    this.journal.event(line);
    this.#arrive(line);
  }

  /**
   * Crashes the next node that sends a `messageType` message, right after the send, and keeps it down for `downMs`.
   */
  crashAfterNext(messageType: string, downMs: number): void {
    this.#crashTrigger = { line: messageType, downMs };
  }

  endFaults(): void {
    const isNetworkHealthy = this.#networkMode === 'calm' && !this.#network.isPartitioned;
    const isAwake = this.#members.every((member) => member.suspendedUntilMs <= this.nowMs);
    if (!isNetworkHealthy || !isAwake) this.annotate('all faults end');
    this.#recordNetworkMode('calm');
    // Use a constant latency to prevent reordering, because some followers accept snapshot chunks only in order.
    this.#network.setFaults({ ...latencyOf('calm'), distribution: 'constant' }, null);
    this.#network.heal();
    this.recording.fault(this.nowMs, { f: 'stop-partition' });
    this.#crashTrigger = null;
    for (const member of this.#members) member.suspendedUntilMs = 0;
  }

  annotate(text: string): void {
    this.journal.event({ kind: 'remark', atMs: this.nowMs, text });
  }

  failureTrace({ evidence }: ViolationWithEvidence): TraceEvent[] {
    // Mark messages that are still in flight, so that the failure trace shows them as neither lost nor delivered.
    const waiting = this.#members.flatMap(({ inbox }) => inbox);
    for (const line of [...this.#inFlight, ...waiting]) line.arrivesMs ??= Number.POSITIVE_INFINITY;
    return this.journal.failureTrace(evidence);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.stop()));
  }

  #recordNetworkMode(networkMode: NetworkMode): void {
    if (networkMode === this.#networkMode) return;
    this.#networkMode = networkMode;
    this.recording.narrate({
      atMs: this.nowMs,
      text: `The network ${networkModes[networkMode][0]}.`,
      lesson: 'timeouts',
    });
  }

  async #step(): Promise<void> {
    const untilMs = this.nowMs + tickMs;
    this.#linesInTick = 0;
    while (this.#clock.runNext(untilMs));
    const awake = this.#members.filter((member) => member.suspendedUntilMs <= untilMs);
    const turns = await Promise.allSettled(awake.map((member) => this.#runMember(member)));
    for (const turn of turns) {
      if (turn.status === 'rejected') throw turn.reason;
      const { member, output } = turn.value;
      for (const message of output) {
        this.#handle(member, message);
        if (this.#crashTrigger?.line !== message.body.type) continue;
        this.annotate(`${member.name} is stopped right after sending ${this.#crashTrigger.line}`);
        await this.crash(member.name, this.#crashTrigger.downMs);
        this.#crashTrigger = null;
        break;
      }
    }
  }

  async #runMember(member: Member): Promise<{ member: Member; output: Message[] }> {
    const { name } = member;
    if (!member.isUp) {
      this.work += workPerStart;
      if (this.nowMs > tickMs) {
        this.journal.event({ kind: 'restart', atMs: this.nowMs, node: name });
        this.recording.restarted(this.nowMs, name);
      }
    }
    this.recording.running(this.nowMs, name);
    for (const line of member.inbox) this.journal.arrive(line, this.nowMs);
    try {
      const { output, inputCount } = await member.step(this.nowMs);
      this.work += inputCount;
      return { member, output };
    } catch (error) {
      if (!(error instanceof RuleViolation)) throw error;
      // Reproducing a hang or excessive output takes seconds. Report an infinite cost, so that the grader does not
      // rerun this failure to minimize it.
      if ([answerSync, flushOutput, noFlood].includes(error.rule))
        this.work = Number.POSITIVE_INFINITY;
      this.annotate(`${name} fails`);
      const arrivals = this.journal.arrivals(name);
      const quoted = arrivals.filter((it) =>
        error.actual.includes(excerpt(JSON.stringify(it.message))),
      );
      throw new ViolationWithEvidence(error, [...quoted.slice(-1), ...arrivals.slice(-5)]);
    }
  }

  #handle(member: Member, message: Message): void {
    const { dest, body } = message;
    this.#checkOutputLimits(message);
    if (dest === 'disk') return member.save(body['state'] as object);
    if (body.type === 'init_ok') return;
    const line = this.journal.recordMessage(this.nowMs, message);
    if (!this.names.includes(dest)) return this.clients.recordResponse(line);
    this.firstMessageMs ??= this.nowMs;
    if (body.type === 'InstallSnapshot') this.snapshotsSent += 1;
    this.#network.send({ src: member.name, dest, body: { type: body.type, line } });
    this.replication.sent(line);
    this.recording.sent(line);
    this.safety.sent(line);
  }

  #checkOutputLimits(message: Message): void {
    this.#lines += 1;
    this.#characters += JSON.stringify(message).length;
    const isWithinTickLimit = ++this.#linesInTick <= maxLinesPerTick;
    if (isWithinTickLimit && this.#lines <= maxLines && this.#characters <= maxCharacters) return;
    const expected = 'a few messages for each heartbeat and each request';
    const actual = `the nodes wrote ${this.#lines} lines with ${this.#characters} characters in ${this.nowMs} ms, ${this.#linesInTick} of them in the last tick`;
    const evidence = this.journal.messages(() => true).slice(-10);
    throw new ViolationWithEvidence(new RuleViolation(rules.storm, expected, actual), evidence);
  }

  #arrive(line: RecordedMessage): void {
    const member = this.#member(line.message.dest);
    if (!member?.isUp) return;
    member.inbox.push(line);
    this.replication.arrived(line);
    this.recording.arrived(this.nowMs, line);
    this.safety.arrived(line);
  }

  #member(name: string): Member | undefined {
    return this.#members.find((member) => member.name === name);
  }
}

function latencyOf(networkMode: NetworkMode): Latency {
  return { meanMs: networkModes[networkMode][1], distribution: 'uniform' };
}
