/**
 * Runs the student's nodes on a simulated network. On each tick, all nodes process their input concurrently, and their
 * output is then handled in a fixed order. The result therefore does not depend on the machine's speed.
 */

import { createRandom, nextInteger } from '../../../../raft/index.ts';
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
import { describeGrudge } from '../../../ground/faults/nemesis.ts';
import type { Latency } from '../../../ground/network/latency.ts';
import {
  type Disturbance,
  type Grudge,
  MaelstromNetwork,
} from '../../../ground/network/maelstrom-network.ts';
import { VirtualClock } from '../../../ground/time/virtual-clock.ts';
import type { Program } from '../program.ts';
import { CatchUp } from './catch-up.ts';
import { type Call, Clients } from './clients.ts';
import { Member, tickMs } from './member.ts';
import type { Command, NetworkMode } from './plan.ts';
import { Recording } from './recording.ts';

/** A message in flight. It uses the sending node's link, even if its `src` is a client. */
interface Packet {
  readonly type: string;
  readonly line: RecordedMessage;
}

/**
 * Baseline network faults. The duplication rate must not exceed the loss rate: otherwise traffic would grow without
 * bound for a program that sends a new request on every response.
 */
const mixed = { loss: 0.1, duplication: 0.1, isReordering: true, spikeChance: 0, spikeMs: 0 };

const networkModes: Readonly<
  Record<NetworkMode, [text: string, meanMs: number, Disturbance | null]>
> = {
  calm: ['is reliable again', 5, null],
  lossy: ['loses, duplicates and reorders messages', 20, { ...mixed, loss: 0.2, duplication: 0.2 }],
  slow: ['is slow, and loses, duplicates and reorders messages', 70, mixed],
  late: [
    'delays some messages by 700 ms, and loses, duplicates and reorders others',
    10,
    { ...mixed, spikeChance: 0.25, spikeMs: 700 },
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
  readonly watch: SafetyChecker;
  readonly recording: Recording;
  readonly catchUp: CatchUp = new CatchUp();
  /** The time of the first message between nodes, which approximates the program's election timeout. */
  firstMessageMs: number | null = null;
  /** The number of InstallSnapshot messages so far. */
  snapshotsSent = 0;
  /** The cost of the run so far, measured in input messages that the nodes have processed. */
  work = 0;
  readonly #clock = new VirtualClock();
  readonly #random = createRandom(0);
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
    const seeds = createRandom(~seed);
    this.#members = this.names.map(
      (name) => new Member(name, this.names, program, nextInteger(seeds, 0, 2 ** 31)),
    );
    this.watch = new SafetyChecker(nodeCount, this.journal, (violation) => {
      throw violation;
    });
    this.recording = new Recording(this.names);
    this.#network = new MaelstromNetwork<Packet>({
      clock: this.#clock,
      random: this.#random,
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
    for (const endMs = this.nowMs + ms; this.nowMs < endMs && !isDone(); ) await this.#step();
  }

  ask(node: string, command: Command): Call {
    const call = this.clients.ask(this.nowMs, node, command);
    this.#arrive(call.request);
    return call;
  }

  partition(grudge: Grudge): void {
    this.#network.partition(grudge);
    this.recording.fault(this.nowMs, { f: 'start-partition', shape: 'grader', grudge });
    this.remark(`partition: ${describeGrudge(grudge, this.names)}`);
  }

  heal(): void {
    if (this.#network.isPartitioned) this.remark('the partition ends');
    this.#network.heal();
    this.recording.fault(this.nowMs, { f: 'stop-partition' });
  }

  setNetworkMode(weather: NetworkMode, seed: number): void {
    const [text, , disturbance] = networkModes[weather];
    if (weather !== this.#networkMode) this.remark(`the network ${text}`);
    this.#recordNetworkMode(weather);
    this.#random.state = seed;
    this.#network.disturb(latencyOf(weather), disturbance);
  }

  pause(node: string, ms: number): void {
    const member = this.#member(node);
    if (!member?.isUp) return;
    member.asleepUntilMs = this.nowMs + ms;
    this.recording.paused(this.nowMs, node);
    this.remark(`${node} is paused for ${ms} ms`);
  }

  async crash(node: string, downMs: number): Promise<void> {
    const member = this.#member(node);
    if (!member?.isUp) return;
    member.asleepUntilMs = this.nowMs + downMs;
    this.journal.event({ kind: 'crash', atMs: this.nowMs, node });
    this.watch.crashed(node);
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
  crashAfterNext(line: string, downMs: number): void {
    this.#crashTrigger = { line, downMs };
  }

  endFaults(): void {
    const isCalm = this.#networkMode === 'calm' && !this.#network.isPartitioned;
    const isAwake = this.#members.every((member) => member.asleepUntilMs <= this.nowMs);
    if (!isCalm || !isAwake) this.remark('all faults end');
    this.#recordNetworkMode('calm');
    // Use a constant latency to prevent reordering, because some followers accept snapshot chunks only in order.
    this.#network.disturb({ ...latencyOf('calm'), distribution: 'constant' }, null);
    this.#network.heal();
    this.recording.fault(this.nowMs, { f: 'stop-partition' });
    this.#crashTrigger = null;
    for (const member of this.#members) member.asleepUntilMs = 0;
  }

  remark(text: string): void {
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

  #recordNetworkMode(weather: NetworkMode): void {
    if (weather === this.#networkMode) return;
    this.#networkMode = weather;
    this.recording.say({
      atMs: this.nowMs,
      text: `The network ${networkModes[weather][0]}.`,
      lesson: 'timeouts',
    });
  }

  async #step(): Promise<void> {
    const untilMs = this.nowMs + tickMs;
    this.#linesInTick = 0;
    while (this.#clock.runNext(untilMs));
    const awake = this.#members.filter((member) => member.asleepUntilMs <= untilMs);
    const turns = await Promise.allSettled(awake.map((member) => this.#turn(member)));
    for (const turn of turns) {
      if (turn.status === 'rejected') throw turn.reason;
      const { member, output } = turn.value;
      for (const message of output) {
        this.#handle(member, message);
        if (this.#crashTrigger?.line !== message.body.type) continue;
        this.remark(`${member.name} is stopped right after sending ${this.#crashTrigger.line}`);
        await this.crash(member.name, this.#crashTrigger.downMs);
        this.#crashTrigger = null;
        break;
      }
    }
  }

  async #turn(member: Member): Promise<{ member: Member; output: Message[] }> {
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
      const { output, read } = await member.turn(this.nowMs);
      this.work += read;
      return { member, output };
    } catch (error) {
      if (!(error instanceof RuleViolation)) throw error;
      // Reproducing a hang or excessive output takes seconds. Report an infinite cost, so that the grader does not
      // rerun this failure to minimize it.
      if ([answerSync, flushOutput, noFlood].includes(error.rule))
        this.work = Number.POSITIVE_INFINITY;
      this.remark(`${name} fails`);
      const got = this.journal.arrivals(name);
      const quoted = got.filter((it) => error.actual.includes(excerpt(JSON.stringify(it.message))));
      throw new ViolationWithEvidence(error, [...quoted.slice(-1), ...got.slice(-5)]);
    }
  }

  #handle(member: Member, message: Message): void {
    const { dest, body } = message;
    this.#count(message);
    if (dest === 'disk') return member.save(body['state'] as object);
    if (body.type === 'init_ok') return;
    const line = this.journal.line(this.nowMs, message);
    if (!this.names.includes(dest)) return this.clients.answer(line);
    this.firstMessageMs ??= this.nowMs;
    if (body.type === 'InstallSnapshot') this.snapshotsSent += 1;
    this.#network.send({ src: member.name, dest, body: { type: body.type, line } });
    this.catchUp.sent(line);
    this.recording.sent(line);
    this.watch.sent(line);
  }

  #count(message: Message): void {
    this.#lines += 1;
    this.#characters += JSON.stringify(message).length;
    const isCalm = ++this.#linesInTick <= maxLinesPerTick;
    if (isCalm && this.#lines <= maxLines && this.#characters <= maxCharacters) return;
    const expected = 'a few messages for each heartbeat and each request';
    const actual = `the nodes wrote ${this.#lines} lines with ${this.#characters} characters in ${this.nowMs} ms, ${this.#linesInTick} of them in the last tick`;
    const evidence = this.journal.lines(() => true).slice(-10);
    throw new ViolationWithEvidence(new RuleViolation(rules.storm, expected, actual), evidence);
  }

  #arrive(line: RecordedMessage): void {
    const member = this.#member(line.message.dest);
    if (!member?.isUp) return;
    member.inbox.push(line);
    this.catchUp.arrived(line);
    this.recording.arrived(this.nowMs, line);
    this.watch.arrived(line);
  }

  #member(name: string): Member | undefined {
    return this.#members.find((member) => member.name === name);
  }
}

function latencyOf(weather: NetworkMode): Latency {
  return { meanMs: networkModes[weather][1], distribution: 'uniform' };
}
