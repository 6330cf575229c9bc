/**
 * The messages and syncs of three members, without Raft: the first one leads, and nothing ever fails.
 * There are no terms, sessions, checksums or snapshots.
 */

import fs from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { FrameReader, frames, maxFrameBytes } from '../../src/transport/tcp/frames.ts';

/** The first byte of a message. The next four are a member or a count. An entry has its command then. */
const kinds = { entry: 0, durable: 1, committed: 2, question: 3, answer: 4 } as const;
const headBytes = 5;

function messageOf(kind: number, number: number, command?: Buffer): Buffer {
  const message = Buffer.allocUnsafe(headBytes + (command?.length ?? 0));
  message[0] = kind;
  message.writeUInt32BE(number, 1);
  command?.copy(message, headBytes);
  return message;
}

/** The log is overwritten again and again, so that no sync has to allocate blocks. */
const logBytes = 8 * 1024 * 1024;

interface Link {
  readonly socket: Socket;
  readonly unsent: Buffer[];
  durable: number;
}

export class BareReplication {
  readonly #member: number;
  readonly #apply: (command: Buffer) => void;
  readonly #file: number;
  /** The leader has two, a follower one. */
  readonly #links: Link[] = [];
  readonly #unwritten: Buffer[] = [];
  readonly #unapplied: Buffer[] = [];
  readonly #writes: (() => void)[] = [];
  readonly #unasked: (() => void)[] = [];
  readonly #asked: (() => void)[][] = [];
  #position = 0;
  #durable = 0;
  #applied = 0;
  #isWriting = false;
  #isFlushDue = false;

  /** @param member 0 for the leader */
  constructor(member: number, directory: string, apply: (command: Buffer) => void) {
    this.#member = member;
    this.#apply = apply;
    const { O_WRONLY, O_CREAT, O_DSYNC } = fs.constants;
    fs.mkdirSync(directory, { recursive: true });
    this.#file = fs.openSync(join(directory, 'log'), O_WRONLY | O_CREAT | O_DSYNC);
    fs.writeSync(this.#file, Buffer.alloc(logBytes));
  }

  /** Resolves when this member has all its links. */
  connect({ hostname, port }: URL): Promise<void> {
    return new Promise((resolve) => {
      const add = (socket: Socket): void => {
        const link: Link = { socket: socket.setNoDelay(), unsent: [], durable: 0 };
        const reader = new FrameReader(maxFrameBytes);
        socket.on('data', (chunk: Buffer) =>
          reader.push(chunk, ({ body }) => this.#receive(link, body as Buffer)),
        );
        if (this.#links.push(link) === (this.#member === 0 ? 2 : 1)) resolve();
      };
      const call = (): void => {
        const socket = connect(Number(port), hostname, () => add(socket));
        socket.on('error', () => setTimeout(call, 20));
      };
      if (this.#member === 0) createServer(add).listen(Number(port), hostname);
      else call();
    });
  }

  /** Calls `done` when a majority has the command on disk, and this member has applied it. */
  write(command: Buffer, done: () => void): void {
    this.#writes.push(done);
    const entry = messageOf(kinds.entry, this.#member, command);
    if (this.#member === 0) this.#append(entry);
    else this.#send(entry);
  }

  /** Calls `done` after a round trip between the leader and a follower. */
  read(done: () => void): void {
    this.#unasked.push(done);
    this.#flushSoon();
  }

  #receive(link: Link, message: Buffer): void {
    const number = message.readUInt32BE(1);
    switch (message[0]) {
      case kinds.entry:
        return this.#append(message);
      case kinds.durable:
        link.durable = number;
        return this.#commit();
      case kinds.committed:
        return this.#applyTo(number);
      case kinds.question:
        return this.#send(messageOf(kinds.answer, 0), [link]);
      default:
        for (const done of this.#asked.shift() ?? []) done();
    }
  }

  #append(entry: Buffer): void {
    this.#unwritten.push(entry);
    this.#unapplied.push(entry);
    if (this.#member === 0) this.#send(entry);
    else this.#flushSoon();
  }

  #commit(): void {
    const durable = [this.#durable, ...this.#links.map((link) => link.durable)];
    const [, committed = 0] = durable.sort((one, other) => one - other);
    if (committed <= this.#applied) return;
    this.#send(messageOf(kinds.committed, committed));
    this.#applyTo(committed);
  }

  #applyTo(count: number): void {
    for (const entry of this.#unapplied.splice(0, count - this.#applied)) {
      this.#apply(entry.subarray(headBytes));
      if (entry.readUInt32BE(1) === this.#member) this.#writes.shift()?.();
    }
    this.#applied = count;
  }

  #send(message: Buffer, links: readonly Link[] = this.#links): void {
    for (const { unsent } of links) unsent.push(message);
    this.#flushSoon();
  }

  /** All of one turn of the event loop shares a write to each socket, and a sync. */
  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => {
      if (this.#unasked.length > 0) {
        this.#asked.push(this.#unasked.splice(0));
        this.#send(messageOf(kinds.question, 0), this.#links.slice(0, 1));
      }
      this.#isFlushDue = false;
      for (const { socket, unsent } of this.#links) {
        if (unsent.length > 0) socket.write(frames('message', unsent.splice(0)));
      }
      this.#persist();
    });
  }

  #persist(): void {
    const count = this.#unwritten.length;
    if (this.#isWriting || count === 0) return;
    this.#isWriting = true;
    const bytes = Buffer.concat(this.#unwritten.splice(0));
    fs.write(this.#file, bytes, 0, bytes.length, this.#position, (failure) => {
      if (failure !== null) throw failure;
      this.#isWriting = false;
      this.#position = (this.#position + bytes.length) % logBytes;
      this.#durable += count;
      if (this.#member === 0) this.#commit();
      else this.#send(messageOf(kinds.durable, this.#durable));
      this.#flushSoon();
    });
  }
}
