/**
 * A simulated client connection, which calls a member's gRPC handlers directly instead of using a socket and HTTP/2.
 */

import type {
  ChunkedReply,
  MessageReceiver,
  StreamCall,
} from '../../../src/store/rpc/grpc/server.ts';
import { codes } from '../../../src/store/rpc/grpc/status.ts';
import { type MemoryAccount, unlimitedAccount } from '../../../src/store/rpc/memory-shares.ts';
import type { ClientSocket, Pools } from '../../../src/store/server/net/client.ts';
import { grpcErrorOf } from '../../../src/store/server/net/unary.ts';
import type { FrontendContext } from '../../../src/store/server/start/setup.ts';
import type { MemberProcess } from './machine.ts';

export interface CallError {
  readonly code: number;
  readonly message: string;
}

/** A client's credentials. */
export interface Credentials {
  readonly user: string;
  /** The user's auth token. If absent, the client authenticates with a certificate. */
  readonly token?: string | undefined;
}

export interface CallOptions {
  readonly credentials: Credentials | null;
  readonly timeoutMs: number;
  /** Called as soon as the member sends a message. */
  readonly onMessage: (message: Buffer) => void;
  readonly onEnd: (error: CallError | null) => void;
}

export interface Sender {
  send(message: Uint8Array, isLast?: boolean): void;
}

const connectionClosed: CallError = {
  code: codes.unavailable,
  message: 'the connection is closed',
};

export const deadlineExceeded: CallError = {
  code: codes.deadlineExceeded,
  message: 'context deadline exceeded',
};

export class Connection implements ClientSocket {
  readonly remoteAddress = 'client';
  readonly bytesRead = 0;
  bytesWritten = 0;
  readonly process: MemberProcess;
  readonly frontend: FrontendContext;
  readonly #account: MemoryAccount | null;
  readonly #calls = new Set<Call>();
  readonly #bytesPerMs: number;
  /** The time at which the client will have finished reading all data that the member has sent so far. */
  #readAtMs = 0;
  #stalledUntilMs = 0;
  #refusal: { readonly atMs: number; readonly heldBytes: number } | null = null;
  #onClose: () => void = () => {};
  isOpen = true;
  /** The metadata that is sent with each call, besides the token. */
  metadata: { readonly [name: string]: string } = {};

  /** @param bytesPerMs how fast the client reads */
  constructor(process: MemberProcess, frontend: FrontendContext, bytesPerMs: number) {
    this.process = process;
    this.frontend = frontend;
    this.#bytesPerMs = bytesPerMs;
    process.closers.add(this.destroy);
    this.#account = frontend.clients.admit(this);
    if (this.#account === null) this.destroy();
    else this.#recordRefusals(this.#account);
  }

  #recordRefusals(account: MemoryAccount): void {
    const { refuse } = account;
    account.refuse = () => {
      this.#refusal = {
        atMs: this.process.clock.now(),
        heldBytes: account.requests.pool.heldBytes,
      };
      return refuse();
    };
  }

  /** What the request pool held when the member refused a call just now. Others may end before the error arrives. */
  get heldAtRefusalBytes(): number {
    return this.#refusal?.atMs === this.process.clock.now() ? this.#refusal.heldBytes : 0;
  }

  get writableLength(): number {
    const fromMs = Math.max(this.process.clock.now(), this.#stalledUntilMs);
    return Math.max(0, Math.round((this.#readAtMs - fromMs) * this.#bytesPerMs));
  }

  /** The member's memory pools, which all of its connections share. */
  get pools(): Pools {
    const { calls, requests, answers } = this.#account ?? unlimitedAccount;
    return { calls: calls.pool, requests: requests.pool, answers: answers.pool };
  }

  /** Stops reading from the connection for `ms`. */
  stall(ms: number): void {
    const unreadBytes = this.writableLength;
    this.#stalledUntilMs = this.process.clock.now() + ms;
    this.#readAtMs = this.#stalledUntilMs + unreadBytes / this.#bytesPerMs;
  }

  recordSent(bytes: number): void {
    this.bytesWritten += bytes;
    this.#readAtMs = Math.max(this.#readAtMs, this.process.clock.now()) + bytes / this.#bytesPerMs;
    this.#account?.sent(bytes);
  }

  once(_: 'close', action: () => void): void {
    this.#onClose = action;
  }

  readonly destroy = (): void => {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.process.closers.delete(this.destroy);
    for (const call of this.#calls) call.abort(connectionClosed);
    this.#onClose();
  };

  call(path: string, options: CallOptions): Sender {
    const method = this.frontend.services.methods.get(path);
    if (method === undefined) throw new Error(`unknown method ${path}`);
    const call: Call = new Call(this, this.#account ?? unlimitedAccount, options, () =>
      this.#calls.delete(call),
    );
    this.#calls.add(call);
    if (!this.isOpen) call.abort(connectionClosed);
    let receiver: MessageReceiver | null = null;
    const deliver = (message: Uint8Array, isLast: boolean): void => {
      const buffer = Buffer.from(message);
      try {
        if (method.kind === 'unary') method.handle(buffer, call);
        else {
          receiver ??= method.handle(call);
          receiver.onMessage(buffer);
          if (isLast) receiver.onEnd();
        }
      } catch (error) {
        call.abort(grpcErrorOf(error));
      }
      // Overwrite the buffer, because a real socket reuses it.
      buffer.fill(0xff);
    };
    return {
      send: (message, isLast = false) =>
        this.process.clock.perform(() => call.isOver || deliver(message, isLast)),
    };
  }
}

class Call implements StreamCall {
  readonly #connection: Connection;
  readonly #options: CallOptions;
  readonly #unregister: () => void;
  readonly account: MemoryAccount;
  readonly timeoutMs: number;
  readonly certificateName: string | undefined;
  isOver = false;
  onCancel: (() => void) | null = null;

  constructor(
    connection: Connection,
    account: MemoryAccount,
    options: CallOptions,
    unregister: () => void,
  ) {
    const { credentials, timeoutMs } = options;
    this.#connection = connection;
    this.#options = options;
    this.#unregister = unregister;
    this.account = account;
    this.timeoutMs = timeoutMs;
    this.certificateName = credentials?.token === undefined ? credentials?.user : undefined;
  }

  get waitingBytes(): number {
    return this.#connection.writableLength;
  }

  metadata(name: string): string | undefined {
    return name === 'token' ? this.#options.credentials?.token : this.#connection.metadata[name];
  }

  accept(): void {}

  limitTime(): void {
    if (this.timeoutMs === Number.POSITIVE_INFINITY) return;
    this.#connection.process.clock.after(this.timeoutMs, () => this.abort(deadlineExceeded));
  }

  send(...parts: readonly Uint8Array[]): void {
    if (this.isOver) return;
    const message = Buffer.concat(parts);
    this.#connection.recordSent(message.length);
    this.#options.onMessage(message);
  }

  reply(...parts: readonly Uint8Array[]): void {
    this.send(...parts);
    this.end();
  }

  beginReply(length: number): ChunkedReply {
    const parts: Buffer[] = [];
    return {
      add: (part) => {
        parts.push(Buffer.from(part));
        this.#connection.recordSent(part.length);
      },
      end: () => {
        const message = Buffer.concat(parts);
        if (message.length !== length)
          throw new Error('the response length differs from the announced length');
        if (!this.isOver) this.#options.onMessage(message);
        this.end();
      },
    };
  }

  end(): void {
    this.#finish(null);
  }

  fail(error: CallError): void {
    this.#finish(error);
  }

  abort(error: CallError): void {
    if (this.isOver) return;
    this.#finish(error);
    this.onCancel?.();
  }

  #finish(error: CallError | null): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#unregister();
    this.#options.onEnd(error);
  }
}
