/** The grader's test fixture: one node of the student's program, with simulated peers, network, clock and disk. */

import { isDeepStrictEqual } from 'node:util';
import type { Message } from '../../../../check/wire/violation.ts';
import { RuleViolation } from '../../../../check/wire/violation.ts';
import type { NodeProcess, Program } from '../../program.ts';
import type { Failure } from '../../stage.ts';
import { Checker } from './checker.ts';
import { type Call, ClientWatcher } from './client-watcher.ts';
import { LogWatcher } from './log-watcher.ts';
import { type Body, type Entry, logOf } from './messages.ts';
import { Peer } from './peer.ts';
import { type ReceivedRequest, TermWatcher } from './term-watcher.ts';
import { heartbeatMs, longWaitMs, maxDelayMs, tickMs } from './timing.ts';
import { Trace } from './trace.ts';

/** Messages to one peer beyond this limit per tick are dropped, to bound the grader's work. */
const maxMessagesPerTick = 24;

/** A higher per-tick limit for InstallSnapshot messages, because a leader may send all chunks at once. */
const maxChunksPerTick = 1000;

/** Failure traces include `save` messages from this stage on. */
const persistenceStage = 11;

export interface FixtureOptions {
  /** The current stage. Rules of later stages are not enforced. */
  readonly stage: number;
  /** The size of the cluster. The peers are n2, n3 and so on. */
  readonly nodes: number;
  /** The name of the student's node, if not n1. */
  readonly id?: string;
}

export class Fixture {
  readonly checker: Checker;
  readonly terms: TermWatcher;
  readonly log: LogWatcher;
  readonly clients: ClientWatcher;
  readonly trace: Trace = new Trace();
  readonly peers: readonly Peer[];
  readonly program: Program;
  /** Whether the node under test is running. */
  isUp = false;
  /** The state that the node has persisted with `save` messages. */
  saved: object = {};
  /** Whether the last crash discarded a `save` that would have changed the disk. */
  savedTooLate = false;
  /** Called for each message that the node sends, after the safety checks have passed. */
  onSent: (message: Message) => void = () => {};
  /** A hook that runs before each delivery except `init`, to inject restarts, compactions or PreVotes. */
  beforeDelivery: () => Promise<void> = async () => {};
  /** The committed entries with which every log in this fixture begins. */
  initialLog: readonly Entry[] = [];
  /** Sentences that describe the test setup, which are included in every failure report. */
  setupNotes: readonly string[] = [];
  readonly #options: FixtureOptions;
  #situation = 'The node has just started.';
  #process: NodeProcess | null = null;
  #incarnations = 0;
  #startMs = 0;
  #lastId = 0;
  #crashesAfter: ((message: Message) => boolean) | null = null;
  /** Messages to deliver before the next tick. */
  readonly #inFlight: Message[] = [];
  readonly #sentInTick = new Map<string, number>();
  readonly #receivedRequests = new Map<
    unknown,
    ReceivedRequest & { readonly src: string; answer?: Body }
  >();

  constructor(program: Program, options: FixtureOptions) {
    this.program = program;
    this.#options = options;
    this.checker = new Checker(options.stage, options.id ?? 'n1', options.nodes);
    this.terms = new TermWatcher(this.checker);
    this.log = new LogWatcher(this.checker, this.terms);
    this.clients = new ClientWatcher(this.checker, this.log);
    this.peers = Array.from(
      { length: options.nodes - 1 },
      (_, at) => new Peer(`n${at + 2}`, () => this.log.committed),
    );
  }

  get nowMs(): number {
    return this.checker.nowMs;
  }

  /** The highest term in any message to or from the node. */
  get term(): number {
    return Math.max(this.terms.maxSent, this.terms.maxReceived);
  }

  /** The peer with this number: 2 for n2. */
  peer(number: number): Peer {
    const peer = this.peers[number - 2];
    if (peer === undefined) throw new RangeError(`peer n${number} not found in this cluster`);
    return peer;
  }

  /** Returns the log index of the `number`-th entry after the initial log. */
  at(number: number): number {
    return this.initialLog.length + number;
  }

  /** A log of `initialLog`, followed by entries with these terms. */
  logOf(terms: readonly number[]): Entry[] {
    return [...this.initialLog, ...logOf(terms)];
  }

  /** Starts the node and runs a check. Returns the failure, or null if it passes. */
  async run(check: (fixture: Fixture) => Promise<void>): Promise<Failure | null> {
    try {
      await this.#start();
      await check(this);
      return null;
    } catch (violation) {
      if (!(violation instanceof RuleViolation)) throw violation;
      const { involvedPeer: about } = this.checker;
      const others = this.peers.map(({ name }) => name).filter((name) => name !== (about ?? name));
      const beginCase = [`Your node is ${this.checker.id}.`, ...this.setupNotes, this.#situation];
      const trace = this.trace.summarize(others, `${violation.expected} ${violation.actual}`);
      return { situation: beginCase.join(' '), violation, trace };
    } finally {
      await this.#process?.stop();
    }
  }

  /** Starts a test case with this description. Clears the trace and the suspected causes. */
  beginCase(text: string): void {
    this.#situation = text;
    this.trace.rewind(0);
    this.checker.clearBlame();
  }

  /** Adds an explanatory note to the failure trace. */
  annotate(text: string): void {
    this.trace.add({ kind: 'remark', atMs: this.nowMs, text });
  }

  /** Advances virtual time until `isDone` returns true, for at most `limitMs`. Returns false on timeout. */
  async until(isDone: () => boolean, limitMs: number): Promise<boolean> {
    for (const endMs = this.nowMs + limitMs; !isDone(); ) {
      if (this.nowMs >= endMs) return false;
      await this.#tick(1);
    }
    return true;
  }

  async advance(ms: number): Promise<void> {
    await this.until(() => false, ms);
  }

  /**
   * Advances virtual time past any request timeout that a program may use, one heartbeat interval at a time.
   *
   * @param shouldContinue runs before each step, and ends the wait by returning false
   */
  async passLongWait(shouldContinue: () => boolean | Promise<boolean> = () => true): Promise<void> {
    for (const endMs = this.nowMs + longWaitMs; this.nowMs < endMs && (await shouldContinue()); ) {
      await this.#tick(heartbeatMs / tickMs);
    }
  }

  async #tick(count: number): Promise<void> {
    if (this.isUp) await this.beforeDelivery();
    const ticks = Array.from({ length: count }, (_, at) => ({
      src: 'clock',
      dest: this.checker.id,
      body: { type: 'tick', now: this.nowMs + tickMs * (at + 1) - this.#startMs },
    }));
    this.#sentInTick.clear();
    await this.deliver(...this.#inFlight.splice(0), ...ticks);
  }

  /** Sends a request as a peer, and does not wait for the response. Returns its `msg_id`. */
  async send(peer: Peer, request: Body): Promise<number> {
    const body = { ...request, msg_id: ++this.#lastId };
    await this.deliver({ src: peer.name, dest: this.checker.id, body });
    return body.msg_id;
  }

  /** Sends a request as a peer, and returns the response, or null on timeout. */
  async ask(peer: Peer, request: Body): Promise<Body | null> {
    const receivedRequest = this.#receivedRequests.get(await this.send(peer, request));
    await this.until(() => receivedRequest?.answer !== undefined, maxDelayMs);
    return receivedRequest?.answer ?? null;
  }

  /** Sends a client's request, and does not wait for the response. */
  async call(command: Body, client = 'c1', id: number = ++this.#lastId): Promise<Call> {
    const request = { src: client, dest: this.checker.id, body: { ...command, msg_id: id } };
    const call = this.clients.begin(request);
    await this.deliver(request);
    return call;
  }

  /** Delivers messages to the node immediately, and checks its output. */
  async deliver(...messages: readonly Message[]): Promise<void> {
    if (this.isUp) await this.beforeDelivery();
    await this.#deliverNow(messages);
  }

  async #deliverNow(messages: readonly Message[]): Promise<void> {
    const outputs = await this.#outputsOf(messages);
    for (const [at, message] of messages.entries()) {
      this.#received(message);
      for (const line of outputs[at] ?? []) this.#sent(line);
      this.clients.checkRefusedCalls();
    }
  }

  /** Delivers all in-flight messages to the node, so that they cannot interfere with the next test step. */
  async drain(): Promise<void> {
    await this.deliver(...this.#inFlight.splice(0));
  }

  /** Makes the node crash right after it sends a message for which `matches` is true. Later output is discarded. */
  crashAfter(matches: (message: Message) => boolean): void {
    this.#crashesAfter = matches;
  }

  /** Kills the node if it is running, and restarts it with its persisted state. */
  async restart(): Promise<void> {
    if (this.isUp) this.#crash();
    await this.#process?.stop();
    this.trace.add({ kind: 'restart', atMs: this.nowMs, node: this.checker.id });
    this.terms.restarted();
    await this.#start();
  }

  async #start(): Promise<void> {
    const { id } = this.checker;
    const { stage, nodes } = this.#options;
    this.#process = this.program.start();
    this.isUp = true;
    this.#startMs = this.nowMs;
    this.#inFlight.length = 0;
    const peers = this.peers.map(({ name }) => name);
    const number = ((stage * 10 + nodes) * 100 + ++this.#incarnations) * 10 + Number(id.slice(1));
    const body = {
      type: 'init',
      msg_id: ++this.#lastId,
      node_id: id,
      // Vary which node comes first, to catch programs that identify nodes by index and treat index 0 as "none".
      node_ids: stage % 2 === 0 ? [...peers, id] : [id, ...peers],
      virtual_time: true,
      // A multiplicative (Fibonacci) hash turns similar numbers into dissimilar seeds.
      seed: Math.imul(number, 0x9e3779b1) >>> 1,
      saved: this.saved,
    };
    await this.#deliverNow([{ src: 'c0', dest: id, body }]);
  }

  #crash(): void {
    this.isUp = false;
    this.#crashesAfter = null;
    this.savedTooLate = false;
    this.trace.add({ kind: 'crash', atMs: this.nowMs, node: this.checker.id });
  }

  async #outputsOf(messages: readonly Message[]): Promise<Message[][]> {
    if (this.#process === null || !this.isUp) return [];
    try {
      return await this.#process.deliver(messages);
    } catch (error) {
      for (const message of messages) this.#record(message, true);
      if (error instanceof RuleViolation)
        this.checker.fail(error.rule, error.expected, error.actual);
      throw error;
    }
  }

  #record(message: Message, arrives: boolean): void {
    const { type } = message.body;
    const isShown =
      type === 'save' ? this.#options.stage >= persistenceStage : !/^(tick|init)/.test(type);
    const atMs = this.nowMs;
    if (isShown)
      this.trace.add({ kind: 'message', atMs, message, arrivesMs: arrives ? atMs : null });
  }

  #received(message: Message): void {
    const { src, body } = message;
    if (src === 'clock') this.checker.nowMs += tickMs;
    if (!this.isUp || src === 'clock' || src === this.checker.id) return;
    this.#record(message, true);
    if (body['msg_id'] !== undefined && !src.startsWith('c')) {
      this.#receivedRequests.set(body['msg_id'], {
        src,
        body,
        atMs: this.nowMs,
        term: this.terms.maxSent,
      });
    }
    this.terms.received(message);
    this.log.received(message);
  }

  #sent(message: Message): void {
    const { dest, body } = message;
    const saved = dest === 'disk' ? { ...this.saved, ...Object(body['state']) } : this.saved;
    if (!this.isUp) {
      this.savedTooLate ||= !isDeepStrictEqual(saved, this.saved);
      return;
    }
    this.saved = saved;
    const count = (this.#sentInTick.get(dest) ?? 0) + 1;
    this.#sentInTick.set(dest, count);
    const peer = this.peers.find(({ name }) => name === dest);
    const isWithinLimit =
      count <= (body.type === 'InstallSnapshot' ? maxChunksPerTick : maxMessagesPerTick);
    const arrives = peer === undefined || (isWithinLimit && peer.canReceive(message));
    this.#record(message, arrives);
    if (dest !== this.checker.id) this.#runWatchers(message);
    else if (isWithinLimit) this.#inFlight.push(message);
    peer?.lastByType.set(body.type, { message, atMs: this.nowMs });
    if (peer !== undefined && arrives) this.#respond(peer, message);
    this.onSent(message);
    if (this.#crashesAfter?.(message)) this.#crash();
  }

  #runWatchers(message: Message): void {
    const { dest, body } = message;
    const request = this.#receivedRequests.get(body['in_reply_to']);
    const isAnswer = request?.src === dest && body.type === `${request.body.type}Result`;
    const receivedRequest = isAnswer ? request : undefined;
    if (receivedRequest !== undefined) receivedRequest.answer = body;
    this.terms.sent(message, receivedRequest);
    this.log.sent(message, receivedRequest);
    this.clients.sent(message);
  }

  #respond(peer: Peer, request: Message): void {
    const body = peer.respond(request.body);
    if (body === null) return;
    const answer = replyTo(request, body);
    if (peer.holdsResponses) peer.heldResponses.push(answer);
    else for (let copy = 0; copy < peer.copies; copy++) this.#inFlight.push(answer);
  }
}

export function replyTo({ src, dest, body }: Message, answer: Body): Message {
  const id = body['msg_id'] ?? null;
  return { src: dest, dest: src, body: id === null ? answer : { ...answer, in_reply_to: id } };
}
