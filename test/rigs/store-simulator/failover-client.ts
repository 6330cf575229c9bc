/**
 * A client that knows all members. Like etcd's Go client, it sends reads round-robin, and keeps its watch on one member
 * until the stream ends. It has no timeout of its own, so a member that cannot serve must return an error. It
 * identifies itself as this package's client, which members know to retry.
 */

import { rangeRequest } from '../../../src/store/api/kv.ts';
import { watchCreateRequest } from '../../../src/store/api/watch.ts';
import { userAgent } from '../../../src/store/rpc/grpc/user-agent.ts';
import { attemptAt, connectAsRoot } from './attempt.ts';
import type { Client, RunContext } from './client.ts';
import type { Machine } from './machine.ts';
import { range } from './operations.ts';
import { WatchStream } from './watch-stream.ts';

const name = 'a failover client';
const key = 'passing/0';
const pauseMs = 200;
const metadata = { 'user-agent': userAgent };

export class FailoverClient {
  readonly #context: RunContext;
  readonly #machines: readonly Machine[];
  readonly #limitMs: number;
  #stream: WatchStream | null = null;
  #isStopped = false;

  /** @param machines the members to use. The watch starts on the first one */
  constructor(context: RunContext, machines: readonly Machine[], limitMs: number) {
    this.#context = context;
    this.#machines = machines;
    this.#limitMs = limitMs;
    void this.#repeat('read', (machine) => this.#read(machine));
    void this.#repeat('watch', (machine) => this.#watch(machine));
  }

  stop(): void {
    this.#isStopped = true;
    this.#stream?.client.connection.destroy();
  }

  async #read(machine: Machine): Promise<boolean> {
    const { world } = this.#context;
    let cancel = (): void => {};
    const hangs = new Promise<boolean>((resolve) => {
      cancel = world.clock.every(pauseMs, () => {
        if (this.#waitsForHungRead(machine)) resolve(world.recordExemption('hungRead'));
      });
    });
    return Promise.race([attemptAt(this.#context, machine, name, read), hangs]).finally(cancel);
  }

  /** Resolves to true when the watch has reached the current revision, and to false if the watch stream ends first. */
  async #watch(next: Machine): Promise<boolean> {
    const { world, modelHistory } = this.#context;
    if (!this.#stream?.isOpen) {
      this.#stream?.client.connection.destroy();
      const root = connectAsRoot(this.#context, next, name);
      if (root === null) return false;
      root.connection.metadata = metadata;
      this.#stream = new WatchStream(root, [watchCreateRequest.create({ key })]);
    }
    const { revision } = modelHistory.model.state;
    while (!this.#stream.hasAllUntil(revision)) {
      const { process, frontend } = this.#stream.client.connection;
      const machine = this.#machines.find((it) => it.process === process);
      if (machine && frontend.services.hub.behindCount > 0 && this.#waitsForHungRead(machine))
        return world.recordExemption('hungRead');
      this.#stream.requestProgress();
      await world.sleep(pauseMs);
    }
    return this.#stream.isOpen;
  }

  /** Whether a member waits for a read from its frozen disk, but still applies the log, and so stays in service. */
  #waitsForHungRead({ volume, process }: Machine): boolean {
    const { revision } = this.#context.modelHistory.model.state;
    return volume.hungReads > 0 && process?.member?.machine.keys.revision === revision;
  }

  async #repeat(what: string, attempt: (machine: Machine) => Promise<boolean>): Promise<void> {
    const { world } = this.#context;
    const onTimeout = (): void => {
      const detail = `the ${what} of ${name} has waited ${Math.round(this.#limitMs)} ms`;
      if (!this.#isStopped) world.fail('a member that cannot serve returns an error', detail);
    };
    let cancel = world.clock.after(this.#limitMs, onTimeout);
    for (let turn = 0; !this.#isStopped; turn++) {
      if (await attempt(this.#machines[turn % this.#machines.length] as Machine)) {
        cancel();
        cancel = world.clock.after(this.#limitMs, onTimeout);
      }
      await world.sleep(pauseMs);
    }
  }
}

async function read(root: Client): Promise<boolean> {
  root.connection.metadata = metadata;
  const { error } = await root.read(range(rangeRequest.create({ key })));
  return error === undefined;
}
