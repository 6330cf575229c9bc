/** A node of any Maelstrom workload. */

import { escapeControls } from '../common/escape-controls.ts';
import { messageOf, stackOf } from '../common/message-of.ts';
import { checkOptionTypes } from '../common/options.ts';
import { isNativePromise } from '../common/realm.ts';
import { inMicrotask, inNextTurn } from '../common/timers.ts';
import { type Clock, realClock } from '../replica/clock.ts';
import { Turn } from '../replica/turn.ts';
import { errorCodes, malformed, RpcError } from './errors.ts';
import { isStdin, readChunks } from './input.ts';
import { joinHooks } from './join-hooks.ts';
import { logToStderr } from './log-line.ts';
import { abbreviate, MalformedLineLog } from './malformed-line-log.ts';
import { type Body, checkNodeIds, type MaelstromMessage, type ReturnAddress } from './message.ts';
import { MessageReader, type ParsedLine } from './message-reader.ts';
import {
  type Handler,
  type NodeObserver,
  type NodeOptions,
  nodeOptionKinds,
  type Reply,
} from './node-options.ts';
import { errorReply } from './outcome-reply.ts';
import { lineWriterTo, type MessageSink, maxUnreadBytes, type OnLine } from './output.ts';
import { type RpcOptions, Rpcs } from './rpcs.ts';

/** @internal A message for a listener. */
export interface IncomingRequest {
  readonly src: string;
  readonly body: Body;
  readonly replyTo: ReturnAddress | null;
  /** The size of its line. */
  readonly bytes: number;
  /** See `RequestContext`. */
  readonly isOlderThanInit: boolean;
  /** Whether it arrived after `init`, but before the node was ready. */
  readonly hasWaitedForInit: boolean;
}

/** @internal What a listener returns if it will call `respond`, after it has returned. */
export const later: unique symbol = Symbol('later');

/** @internal Like a `Handler`, without a promise. */
export type Listener = (request: IncomingRequest) => Reply | undefined | typeof later;

/** The node's ID and cluster membership, as received in the `init` message. */
interface Identity {
  readonly id: string;
  readonly nodeIds: readonly string[];
  readonly isRestarted: boolean;
}

const defaultMaxLineBytes = 12 * 1024 * 1024;

/** The maximum number of messages queued while the node is initializing. */
const maxEarlyMessages = 10_000;

/** While the lines of the unanswered requests have this many bytes, further requests get error 11. */
const maxOpenBytes = 64 * 1024 * 1024;

/**
 * A node of any Maelstrom workload: reads requests, calls handlers, writes replies.
 *
 * ```ts
 * const node = new MaelstromNode();
 * node.handle('echo', (body) => ({ type: 'echo_ok', echo: body['echo'] ?? null }));
 * await node.run();
 * ```
 */
export class MaelstromNode {
  readonly #options: NodeOptions;
  readonly #writer: MessageSink;
  /** All output of a turn is written with one system call. */
  readonly #turn = new Turn({ defer: inMicrotask }, () => this.#writer.flush());
  readonly #log: (line: string) => void;
  readonly #malformedLineLog: MalformedLineLog;
  readonly #clock: Clock;
  #observer: NodeObserver;
  readonly #maxLineBytes: number;
  #maxDrainMs: number;
  readonly #listeners = new Map<string, Listener>();
  readonly #rpcs: Rpcs;
  readonly #initializers: (() => void | Promise<void>)[] = [];
  readonly #endCallbacks: (() => void)[] = [];
  #mapUnknownTypeError: (error: RpcError, body: Body) => RpcError = (error) => error;
  #identity: Identity | null = null;
  #isReady = false;
  #initId = 0;
  #readsStdin = false;
  #hasInputEnded = false;
  /** Messages that arrived after `init`, but before the initializers are done. */
  readonly #earlyMessages: { readonly message: MaelstromMessage; readonly bytes: number }[] = [];
  /** The size of the early messages, and of those whose handlers are running. */
  #openBytes = 0;
  #beforeInitReply: (() => Promise<void>) | null = null;
  #aroundInput = (handleLines: () => void): void => handleLines();
  #onMessage: ((message: MaelstromMessage) => void) | null = null;
  #runningHandlers = 0;
  #onIdle: (() => void) | null = null;

  constructor(options: NodeOptions = {}) {
    checkOptionTypes('MaelstromNode', options, nodeOptionKinds);
    this.#options = options;
    const log = options.log ?? logToStderr;
    this.#log = (line) => log(escapeControls(line));
    this.#malformedLineLog = new MalformedLineLog(this.#log);
    this.#clock = options.clock ?? realClock;
    this.#observer = options.observer ?? {};
    const onLine: OnLine = (dest, bytes) => this.#observer.onLineWritten?.(dest, bytes);
    this.#writer = options.sink ?? lineWriterTo(options.output, onLine);
    this.#maxLineBytes = options.maxLineBytes ?? defaultMaxLineBytes;
    this.#maxDrainMs = options.maxDrainMs ?? 1000;
    this.#rpcs = new Rpcs(this.#clock);
    this.#listeners.set('init', this.#listenerFor(this.#initialize));
  }

  /** This node's name. Throws before `init` has arrived. */
  get id(): string {
    return this.#requireIdentity().id;
  }

  /** All nodes of the cluster, including this one. Throws before `init` has arrived. */
  get nodeIds(): readonly string[] {
    return this.#requireIdentity().nodeIds;
  }

  /**
   * Whether the node was killed earlier in this test. Throws before `init` has arrived.
   *
   * This is inferred from the sender of `init`. Maelstrom sends each `init` from a new client, and numbers clients from
   * c0 in each test. With n nodes, a first `init` therefore comes from one of the first n clients, and the `init` after
   * a restart comes from a higher-numbered one (Maelstrom's db.clj, and `open!` in client.clj). Outside a test, client
   * names are arbitrary, so this value is meaningless.
   */
  get isRestarted(): boolean {
    return this.#requireIdentity().isRestarted;
  }

  /** The `id` that Maelstrom's network assigned to the `init` message, or 0 if it has none. */
  get initId(): number {
    return this.#initId;
  }

  /** Whether the node is running on the process's stdin, and not on messages that its program supplies. */
  get readsStdin(): boolean {
    return this.#readsStdin;
  }

  /** @internal Whether the node reads stdin when it runs. Otherwise it belongs to a unit test or a simulation. */
  get hasProcessStreams(): boolean {
    return this.#options.sink === undefined && isStdin(this.#options.input);
  }

  /** @internal Adds an observer to that of the options. */
  observe(observer: NodeObserver): void {
    this.#observer = joinHooks(this.#observer, observer);
  }

  /** @internal Changes the default of `maxDrainMs`. */
  drainFor(ms: number): void {
    this.#maxDrainMs = this.#options.maxDrainMs ?? ms;
  }

  /** @internal Whether a sender is a node of this cluster. False before `init`. */
  isPeer(src: string): boolean {
    return this.#identity?.nodeIds.includes(src) ?? false;
  }

  /** @internal Whether the input stream has ended. */
  get hasInputEnded(): boolean {
    return this.#hasInputEnded;
  }

  /** @internal The senders of the messages that have followed `init`, and wait for the initializers. */
  get earlySenders(): string[] {
    return this.#earlyMessages.map(({ message }) => message.src);
  }

  /** The number of bytes of outgoing messages that are buffered because the reader has not consumed them yet. */
  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  /** Registers `initializer` to run after `init` arrives and before the node replies with `init_ok`. */
  onInit(initializer: () => void | Promise<void>): void {
    this.#initializers.push(initializer);
  }

  /** @internal Delays `init_ok` until `wait` has resolved. Unlike during `onInit`, the node handles messages meanwhile. */
  beforeInitReply(wait: () => Promise<void>): void {
    this.#beforeInitReply = wait;
  }

  /** @internal Calls `listener` for each incoming message, before its handler. */
  onMessage(listener: (message: MaelstromMessage) => void): void {
    this.#onMessage = listener;
  }

  /** @internal Lets `wrap` run the handling of the lines that were read together. Their output is written after it. */
  aroundInput(wrap: (handleLines: () => void) => void): void {
    this.#aroundInput = wrap;
  }

  /** Calls `action` after the node has answered its last request. */
  onEnd(action: () => void): void {
    this.#endCallbacks.push(action);
  }

  /** Registers the handler for a message type. Throws if the type already has a handler, or is "init". */
  handle<RequestBody extends Body>(type: string, handler: Handler<RequestBody>): void {
    this.listen(type, this.#listenerFor(handler as unknown as Handler));
  }

  /** @internal Like `handle`, for a listener. */
  listen(type: string, listener: Listener): void {
    if (type === 'init') throw new Error('init is answered by the node itself; use onInit');
    if (this.#listeners.has(type)) throw new Error(`a handler for ${type} is already registered`);
    this.#listeners.set(type, listener);
  }

  /** Sets a callback that can replace the "not supported" error (code 10) for unknown message types after `init`. */
  onUnknownType(explain: (error: RpcError, body: Body) => RpcError): void {
    this.#mapUnknownTypeError = explain;
  }

  /** Writes a log line, prefixed with the node ID. Throws if `init` has not arrived yet. */
  log(line: string): void {
    this.#log(`${this.id}: ${line}`);
  }

  /** Sends a message without waiting for a reply. */
  send(dest: string, body: Reply): void {
    this.#observer.onSent?.(body.type);
    this.#turn.open();
    this.#writer.push({ src: this.id, dest, body });
  }

  /**
   * Sends a request and waits for its reply.
   *
   * Rejects with an RpcError: the other node's error, or code 0 after the timeout. If the signal is
   * aborted, it rejects with the signal's reason. After a timeout or an abort, the request may
   * still take effect.
   */
  rpc(dest: string, body: Reply, options: RpcOptions = {}): Promise<Body> {
    return this.#rpcs.call(dest, (id) => this.send(dest, { ...body, msg_id: id }), options);
  }

  /**
   * Reads and answers messages until the input ends or the output is closed. Requests that are
   * being handled when the input ends are still answered. If the node uses the process's own
   * streams, the process then exits with status 0.
   */
  async run(): Promise<void> {
    const { input, output = process.stdout } = this.#options;
    this.#readsStdin = isStdin(input);
    const isPeer = (src: string): boolean => this.isPeer(src);
    const reader = new MessageReader({ maxLineBytes: this.#maxLineBytes, isPeer }, (received) =>
      this.#handleLine(received),
    );
    await new Promise<void>((resolve) => {
      const stream = readChunks(input, (chunk, length) => {
        this.#turn.run(() => this.#aroundInput(() => reader.push(chunk, length)));
        if (this.bufferedBytes <= maxUnreadBytes) return;
        stream.pause();
        this.#writer.flush(() => stream.resume());
      });
      stream.on('end', () => {
        this.#hasInputEnded = true;
        reader.end();
        // Wait one event loop iteration, so that work started by the last input lines counts as pending.
        inNextTurn(
          () => void this.#withDrainTimeout((idle) => this.#checkIdle(idle)).then(resolve),
        );
      });
      stream.on('error', () => resolve());
      // A write error (EPIPE) means that the process reading this node's output has closed it.
      output.on('error', () => resolve());
    });
    await this.#withDrainTimeout((onFlushed) => this.#writer.flush(onFlushed));
    for (const action of this.#endCallbacks) action();
    if (this.#readsStdin) process.exit(0);
  }

  /** Resolves when `begin` calls `done`, or after `maxDrainMs`. */
  #withDrainTimeout(begin: (done: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.after(this.#maxDrainMs, resolve);
      begin(() => {
        cancel();
        resolve();
      });
    });
  }

  /** Handles a parsed line. If it is malformed, replies with an error, provided that the sender is known. */
  #handleLine(received: ParsedLine): void {
    if (received.ok) {
      this.#observer.onLineRead?.(received.message.src, received.bytes);
      return this.#receive(received.message, received.bytes);
    }
    const { fault, text, replyTo } = received;
    this.#observer.onMalformedLine?.();
    this.#malformedLineLog.record(fault, text);
    this.#reply(replyTo, this.errorReplyFor(malformed(fault)));
  }

  /** Handles a message, as `run` does for each line. */
  receive(message: MaelstromMessage): void {
    this.#receive(message, 0);
  }

  #receive(message: MaelstromMessage, bytes: number, hasWaitedForInit = false): void {
    this.#onMessage?.(message);
    const { id, src, dest, body } = message;
    if (body.in_reply_to !== undefined) {
      this.#observer.onReceived?.('reply');
      return this.#rpcs.handleReply(message, body.in_reply_to);
    }
    const { type } = body;
    const listener = this.#listeners.get(type);
    this.#observer.onReceived?.(listener === undefined ? null : type);
    const replyTo = body.msg_id === undefined ? null : { to: src, from: dest, msgId: body.msg_id };
    if (listener === undefined) {
      const error = new RpcError(errorCodes.notSupported, `unknown type: ${abbreviate(type)}`);
      const explained = this.#identity === null ? error : this.#mapUnknownTypeError(error, body);
      return this.#reply(replyTo, this.errorReplyFor(explained));
    }
    const isFull = this.#openBytes > maxOpenBytes;
    if (!this.#isReady && type !== 'init') {
      if (this.#identity === null || isFull || this.#earlyMessages.length >= maxEarlyMessages)
        return this.#replyUnavailable(replyTo, 'not initialized yet');
      this.#openBytes += bytes;
      return void this.#earlyMessages.push({ message, bytes });
    }
    // Messages without a `msg_id`, such as those of Raft, must get through, because the open requests wait for them.
    if (isFull && replyTo !== null) return this.#replyUnavailable(replyTo, 'overloaded');
    if (this.#identity === null) this.#initId = id ?? 0;
    const isOlderThanInit = id !== undefined && id < this.#initId;
    this.#call(listener, { src, body, replyTo, bytes, isOlderThanInit, hasWaitedForInit });
  }

  #call(listener: Listener, request: IncomingRequest): void {
    let reply: ReturnType<Listener>;
    try {
      reply = listener(request);
    } catch (error) {
      reply = this.errorReplyFor(error);
    }
    if (reply !== later) return this.#reply(request.replyTo, reply);
    this.#runningHandlers++;
    this.#openBytes += request.bytes;
  }

  /** @internal Answers a request whose listener has returned `later`. Undefined sends no reply. */
  respond(request: IncomingRequest, reply: Reply | undefined): void {
    this.#reply(request.replyTo, reply);
    this.#runningHandlers--;
    this.#openBytes -= request.bytes;
    this.#checkIdle();
  }

  #listenerFor(handler: Handler): Listener {
    return (request) => {
      const { src, body, replyTo, isOlderThanInit } = request;
      const result = handler(body, { src, wantsReply: replyTo !== null, isOlderThanInit });
      if (!isNativePromise(result)) return result;
      result.then(
        (reply) => this.respond(request, reply),
        (error) => this.respond(request, this.errorReplyFor(error)),
      );
      return later;
    };
  }

  /** Calls `onIdle` now if no request is pending, and otherwise when the last one completes. */
  #checkIdle(onIdle = this.#onIdle): void {
    this.#onIdle = onIdle;
    if (this.#runningHandlers === 0 && this.#earlyMessages.length === 0) onIdle?.();
  }

  /** @internal The reply for an exception. Any other than an RpcError is logged, and gets the indefinite error 13. */
  errorReplyFor(error: unknown): Reply {
    if (error instanceof RpcError) return errorReply(error.code, error.message);
    const text = stackOf(error);
    // Log each stack frame separately, because the logger escapes newlines.
    for (const line of `a handler failed: ${text}`.split(/\n(?= {4}at )/)) this.#log(line);
    return errorReply(errorCodes.crash, messageOf(error));
  }

  #reply(replyTo: ReturnAddress | null, reply: Reply | undefined): void {
    if (replyTo === null || reply === undefined) return;
    try {
      this.#write(replyTo, reply);
    } catch (error) {
      // The reply cannot be serialized.
      this.#write(replyTo, this.errorReplyFor(error));
    }
  }

  #write(replyTo: ReturnAddress, reply: Reply): void {
    const { type, code } = reply;
    if (type === 'error' && typeof code === 'number') this.#observer.onErrorSent?.(code);
    this.#observer.onSent?.(type);
    // Put the spread last: V8 is many times slower on a leading spread of objects with varying shapes.
    const body = { in_reply_to: replyTo.msgId, ...reply };
    this.#turn.open();
    // Before `init`, the node does not know its ID, so it replies from the address that the request was sent to.
    this.#writer.push({ src: this.#identity?.id ?? replyTo.from, dest: replyTo.to, body });
  }

  #replyUnavailable(replyTo: ReturnAddress | null, text: string): void {
    this.#reply(replyTo, errorReply(errorCodes.temporarilyUnavailable, text));
  }

  readonly #initialize: Handler = async ({ node_id, node_ids }, { src }) => {
    if (this.#identity !== null) {
      const text = `already initialized as ${this.#identity.id}`;
      throw new RpcError(errorCodes.preconditionFailed, text);
    }
    if (typeof node_id !== 'string' || node_id === '')
      throw malformed('node_id must be a non-empty string');
    const nodeIds = checkNodeIds(node_ids);
    if (!nodeIds.includes(node_id)) throw malformed(`node_ids does not contain ${node_id}`);
    // One more client counts as a first start, so that clients may also be numbered from c1.
    const isRestarted = Number(/^c(\d+)$/.exec(src)?.[1]) > nodeIds.length;
    this.#identity = { id: node_id, nodeIds, isRestarted };
    try {
      for (const initializer of this.#initializers) await initializer();
      // Yield before marking the node ready, so that messages read together with `init` wait until after `init_ok`.
      await null;
      this.#isReady = true;
    } catch (error) {
      this.#identity = null;
      throw error;
    } finally {
      this.#clock.after(0, () => this.#receiveEarly());
    }
    if (this.#beforeInitReply !== null) await this.#beforeInitReply();
    return { type: 'init_ok' };
  };

  /** Handles the messages that were queued during initialization, or rejects them if initialization failed. */
  #receiveEarly(): void {
    const messages = this.#earlyMessages.splice(0);
    for (const { bytes } of messages) this.#openBytes -= bytes;
    for (const { message, bytes } of messages) this.#receive(message, bytes, true);
    this.#checkIdle();
  }

  #requireIdentity(): Identity {
    if (this.#identity === null) throw new Error('the node has not been initialized yet');
    return this.#identity;
  }
}
