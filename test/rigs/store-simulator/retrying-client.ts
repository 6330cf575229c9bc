/**
 * A client that knows all members, and retries as etcd's Go client does. Its deadlines outlast the fault, so a call
 * that fails has failed needlessly.
 */

import { putRequest, rangeRequest } from '../../../src/store/api/kv.ts';
import { codes } from '../../../src/store/rpc/grpc/status.ts';
import { retriedByGo } from '../../../src/store/server/member/outage.ts';
import { connectAsRoot } from './attempt.ts';
import { type Client, isNoSpace, type Reply, type RunContext } from './client.ts';
import type { CallError } from './connection.ts';
import { hasReached, type Machine } from './machine.ts';
import { put, range } from './operations.ts';

const name = 'a retrying client';
const rule = 'a call whose deadline outlasts the fault does not fail';
const key = 'retried';

/** The defaults of clientv3: it pauses after each quorum of attempts. */
const maxAttempts = 100;
const backoffMs = 25;

interface CallKind {
  readonly what: string;
  send(root: Client, timeoutMs: number): Promise<Reply<unknown>>;
  isRetried(error: CallError): boolean;
  /** Whether the call may end with this error anyway. */
  isExcused(error: CallError): boolean;
}

const read: CallKind = {
  what: 'a read',
  send: (root, timeoutMs) => root.read({ ...range(rangeRequest.create({ key })), timeoutMs }),
  isRetried: ({ code }) => code === codes.unavailable,
  // The member's own disk has failed the read.
  isExcused: ({ code }) => code === codes.internal,
};

const write: CallKind = {
  what: 'a put',
  send: (root, timeoutMs) => root.write({ ...put(putRequest.create({ key })), timeoutMs }),
  isRetried: ({ message }) => message === retriedByGo.message,
  // A put with an unknown outcome cannot be retried. As in etcd, that includes one that outlasts the member's timeout.
  isExcused: (error) =>
    isNoSpace(error) || error.code === codes.unavailable || error.code === codes.internal,
};

export class RetryingClient {
  readonly #context: RunContext;
  readonly #machines: readonly Machine[];
  readonly #deadlineMs: number;
  #turn = 0;
  #openCalls = 0;

  constructor(context: RunContext, machines: readonly Machine[], deadlineMs: number) {
    this.#context = context;
    this.#machines = machines;
    this.#deadlineMs = deadlineMs;
  }

  /** Begins a read and a put. */
  begin(): void {
    for (const kind of [read, write]) void this.#run(kind);
  }

  /** Waits until all calls have ended, and fails the run if one reaches its deadline. */
  async finish(): Promise<void> {
    const { world } = this.#context;
    if (await world.until(() => this.#openCalls === 0, this.#deadlineMs - world.clock.now()))
      return;
    world.fail(rule, `${this.#openCalls} calls have reached their deadline`);
  }

  async #run(kind: CallKind): Promise<void> {
    const { world } = this.#context;
    const quorum = (this.#machines.length >> 1) + 1;
    this.#openCalls++;
    for (let attempt = 1; ; attempt++) {
      const root = await this.#connect();
      root.connection.metadata = { 'client-api-version': '3.6' };
      const { error } = await kind.send(root, this.#deadlineMs - world.clock.now());
      root.connection.destroy();
      if (error === undefined) break;
      const isRetried = kind.isRetried(error);
      // On a full disk, a put that waits for space in vain gets `too many requests` instead of NOSPACE.
      const lackedSpace =
        kind === write &&
        hasReached(
          root.connection.process,
          'a write times out waiting for space',
          world.clock.now(),
        );
      // A member answers at once if its disk fails a read, so if all disks do, a client soon runs out of attempts.
      const hasNoDisk =
        attempt === maxAttempts &&
        error.message.includes('cannot be read: EIO') &&
        this.#machines.every(({ volume }) => volume.readFailure > 0);
      const isExcused = isRetried ? hasNoDisk : lackedSpace || kind.isExcused(error);
      if (isExcused && world.recordExemption('notRetriable')) break;
      if (!isRetried || attempt === maxAttempts)
        return world.fail(rule, `${kind.what} fails after ${attempt} attempts: ${error.message}`);
      if (attempt % quorum === 0) await world.sleep(backoffMs);
    }
    this.#openCalls--;
  }

  /** Connects to the next member that accepts connections. As in gRPC, waiting for one uses no attempt. */
  async #connect(): Promise<Client> {
    for (;;) {
      for (const _ of this.#machines) {
        const machine = this.#machines[this.#turn++ % this.#machines.length] as Machine;
        const root = connectAsRoot(this.#context, machine, name);
        if (root !== null) return root;
      }
      await this.#context.world.sleep(backoffMs);
    }
  }
}
