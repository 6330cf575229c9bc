/** Runs a course solution in virtual time, and passes the events that the test harness would trace to a `TracedCluster`. */

import assert from 'node:assert/strict';
import type { Message } from '../../../../src/lab/check/wire/violation.ts';
import { TracedCluster } from '../../../../src/lab/show/runs/traced-cluster.ts';
import type { NodeProcess, Program } from '../../../../src/lab/teach/course/program.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';
import type { ShownState } from '../../../../src/observe/pages/cluster/history.ts';
import type { Happening } from '../../../../src/observe/trace/format.ts';
import { createRandom, nextInteger, type Random } from '../../../../src/raft/index.ts';
import type { Replacement } from '../../teach/course/short-raft.ts';
import type { Dialect } from './dialects.ts';

export const nodes: readonly string[] = ['n1', 'n2', 'n3', 'n4', 'n5'];
const tickMs = 10;

export const texts = (sentences: readonly { text: string }[] = []): string =>
  sentences.map(({ text }) => text).join('\n');

export function deliver(
  traced: TracedCluster,
  from: string,
  to: string,
  body: Body,
  timeMs = 1,
): void {
  traced.record({ timeMs, kind: 'send', id: 1, from, to, body });
  traced.record({ timeMs, kind: 'receive', id: 1 });
}

const ignoresLogsInVotes: Replacement = [' || !(isLater || isAsLong)', ''];

/** For each rule, a bug that violates it. */
export const bugs: { readonly [rule: string]: Replacement } = {
  'election-safety': ['count > (this.wire.peers.length + 1) / 2', 'count >= 2'],
  'log-matching': ['this.log.push(entry);', 'this.log.push({ ...entry, command: null });'],
  'committed-on-a-majority': ['set(peer, result.matchIndex)', 'set(peer, this.log.length)'],
  'leader-completeness': ignoresLogsInVotes,
  'state-machine-safety': ignoresLogsInVotes,
};

interface RunningNode {
  readonly process: NodeProcess;
  readonly startedMs: number;
}

export class VirtualRun {
  readonly traced: TracedCluster = new TracedCluster(nodes);
  /** The state that each node has persisted. */
  readonly disks: Map<string, object> = new Map();
  /** The nodes on one side of the partition. */
  minority: readonly string[] = [];
  /** Each message between nodes is printed up to this long after the node has created it, as by a thread of its own. */
  maxOutputDelayMs = 0;
  #unprinted: { dueMs: number; message: Message }[] = [];
  readonly #program: Program;
  readonly #dialect: Dialect;
  readonly #random: Random;
  readonly #running = new Map<string, RunningNode>();
  #inFlight: { id: number; dueMs: number; message: Message }[] = [];
  #nextId = 1;
  #nowMs = 0;

  /** @param dialect rewrites the messages in the trace */
  constructor(program: Program, seed: number, dialect: Dialect = (body) => body) {
    this.#dialect = dialect;
    this.#program = program;
    this.#random = createRandom(seed);
  }

  /** Starts any nodes that are down, and runs the cluster while sending each node a write every 200 ms. */
  async advance(ms: number): Promise<void> {
    for (const node of nodes) if (!this.#running.has(node)) await this.#start(node);
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      this.#nowMs += tickMs;
      this.#printDue();
      await this.#deliverDue();
      for (const [dest, { startedMs }] of this.#running) {
        await this.#deliver({
          src: 'clock',
          dest,
          body: { type: 'tick', now: this.#nowMs - startedMs },
        });
        if (this.#nowMs % 200 !== 0) continue;
        this.#send({
          src: 'c1',
          dest,
          body: { type: 'write', msg_id: this.#nextId, key: 0, value: this.#nextId },
        });
      }
    }
  }

  /** Runs for ten seconds with a new random partition each second. Calls `between` with a random node after each. */
  async partitionRandomly(between: (node: string) => void = () => {}): Promise<void> {
    for (let second = 0; second < 10; second++) {
      this.minority = nodes.filter(() => nextInteger(this.#random, 0, 3) === 0);
      await this.advance(1000);
      between(nodes[nextInteger(this.#random, 0, nodes.length)] ?? '');
    }
  }

  /** Like `partitionRandomly`, and restarts a random node each second. */
  async partitionAndRestart(losesState: boolean): Promise<void> {
    const ended = this.partitionRandomly((node) => {
      this.kill(node);
      if (losesState) this.disks.delete(node);
    });
    // Without its persistent state, even a correct Raft may throw.
    await ended.catch((error) => assert.ok(losesState, error));
  }

  get latestStates(): (ShownState | undefined)[] {
    return this.traced.history.states.map((states) => states.at(-1));
  }

  kill(node: string): void {
    this.#running.delete(node);
    this.#unprinted = this.#unprinted.filter(({ message }) => message.src !== node);
    this.#trace({ kind: 'fault', fault: 'kill', phase: 'begin', nodes: [node], text: node });
  }

  async #start(node: string): Promise<void> {
    this.#running.set(node, { process: this.#program.start(), startedMs: this.#nowMs });
    const body = { type: 'init', msg_id: 1, node_id: node, node_ids: nodes };
    const virtual = {
      virtual_time: true,
      seed: nextInteger(this.#random, 0, 2 ** 30),
      saved: { ...this.disks.get(node) },
    };
    this.#trace({ kind: 'send', id: this.#nextId++, from: 'c0', to: node, body });
    await this.#deliver({ src: 'c0', dest: node, body: { ...body, ...virtual } });
  }

  async #deliverDue(): Promise<void> {
    const due = this.#inFlight.filter(({ dueMs }) => dueMs <= this.#nowMs);
    this.#inFlight = this.#inFlight.filter(({ dueMs }) => dueMs > this.#nowMs);
    for (const { id, message } of due) {
      const { src, dest } = message;
      const isCut =
        nodes.includes(src) && this.minority.includes(src) !== this.minority.includes(dest);
      this.#trace({ kind: isCut ? 'lose' : 'receive', id });
      if (!isCut) await this.#deliver(message);
    }
  }

  async #deliver(input: Message): Promise<void> {
    const outputs = (await this.#running.get(input.dest)?.process.deliver([input])) ?? [];
    for (const message of outputs.flat()) {
      const { src, dest, body } = message;
      if (dest === 'disk')
        this.disks.set(src, Object.assign({}, this.disks.get(src), body['state']));
      else this.#print(message);
    }
  }

  /** Delays one message in four. More would keep the nodes from electing a leader. */
  #print(message: Message): void {
    if (this.maxOutputDelayMs === 0 || nextInteger(this.#random, 0, 4) > 0)
      return this.#send(message);
    const dueMs = this.#nowMs + nextInteger(this.#random, 0, this.maxOutputDelayMs);
    this.#unprinted.push({ dueMs, message });
  }

  #printDue(): void {
    const due = this.#unprinted.filter(({ dueMs }) => dueMs <= this.#nowMs);
    this.#unprinted = this.#unprinted.filter(({ dueMs }) => dueMs > this.#nowMs);
    for (const { message } of due) this.#send(message);
  }

  /** Sends a message with a random delay, so that messages can be reordered. */
  #send(message: Message): void {
    const id = this.#nextId++;
    const body = this.#dialect(message.body as Body);
    if (body !== null) this.#trace({ kind: 'send', id, from: message.src, to: message.dest, body });
    this.#inFlight.push({ id, dueMs: this.#nowMs + nextInteger(this.#random, 0, 60), message });
  }

  #trace(event: Happening): void {
    this.traced.record({ timeMs: this.#nowMs, ...event });
  }
}
