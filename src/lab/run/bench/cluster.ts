/** The nodes of one run: starts, kills, pauses, restarts and stops them. */

import { join } from 'node:path';
import { type Json, stringifyJson } from '../../../machine/json.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Processes } from '../../ground/faults/nemesis.ts';
import type { Condition } from '../../ground/history/situations.ts';
import type { MaelstromNetwork } from '../../ground/network/maelstrom-network.ts';
import { Client } from '../../ground/workload/client.ts';
import { NodeProcess, type NodeProcessOptions } from './node-process.ts';
import { startFaultOf } from './start-fault.ts';
import { type Asked, describeStderr, describeStdout, describeUnanswered } from './unanswered.ts';

/** The run cannot continue: a node has exited, or did not answer `init`. */
export class ClusterFailure extends Error {
  override readonly name: string = 'ClusterFailure';
}

/** A line of output after which nothing more is read from the node until it is restarted. */
export interface BadLine {
  readonly node: string;
  readonly fault: string;
  /** The line is a valid message, but to a client that has left. */
  readonly isLate: boolean;
  /** The beginning of the line. */
  readonly line: string;
}

export interface ClusterOptions {
  readonly nodes: readonly string[];
  readonly bin: string;
  readonly args: readonly string[];
  /** Added to the environment of this process. */
  readonly env: { readonly [name: string]: string };
  readonly logDirectory: string;
  readonly network: MaelstromNetwork;
  readonly clock: Clock;
  readonly onBadLine: (badLine: BadLine) => void;
  /** A line had more text after the message; only the message was read. */
  readonly onSurplus?: (node: string, text: string) => void;
  readonly onStderrLine: (node: string, line: string) => void;
  /** A killed node has answered `init` again, `tookMs` after its restart began. */
  readonly onRestarted: (node: string, tookMs: number) => void;
  /** A message was lost because the queue of a paused node is full. */
  readonly onOverflow: (node: string) => void;
  readonly onRead?: NodeProcessOptions['onRead'];
  /** Once this is aborted, nodes may exit, because a signal from the terminal reaches them, too. */
  readonly interrupt?: AbortSignal;
}

interface Member {
  readonly name: string;
  /** The client that sends `init`. Each restart of the node gets a new one. */
  client: Client;
  process: NodeProcess;
  state: Condition;
  /** Counts kills, so that a restart notices when another kill has overtaken it. */
  kills: number;
}

const initTimeoutMs = 10_000;

/** As under Maelstrom, `init` comes from a client with a high ID after a restart, which a node can detect. */
const firstRestartClient = 2_000_000;

export class Cluster implements Processes {
  readonly #options: ClusterOptions;
  readonly #members: Member[] = [];
  /** Restarts in progress. */
  readonly #restarts = new Set<Promise<void>>();
  #nextRestartClient = firstRestartClient;
  #isStopped = false;
  /** Rejects when a node exits by itself or fails to restart in time; never resolves. */
  readonly failed: Promise<never>;
  #fail: (failure: ClusterFailure) => void = () => {};

  constructor(options: ClusterOptions) {
    this.#options = options;
    this.failed = new Promise((_resolve, reject) => {
      this.#fail = reject;
    });
    // Avoids an unhandled rejection when the run looks at it only later.
    this.failed.catch(() => {});
  }

  /** The process ids of the nodes, in the order of the nodes. */
  get pids(): (number | undefined)[] {
    return this.#members.map(({ process }) => process.pid);
  }

  conditionOf(node: string): Condition {
    return this.#members.find(({ name }) => name === node)?.state ?? 'down';
  }

  /** Starts all nodes and resolves when each has answered `init`. */
  async start(): Promise<void> {
    process.on('exit', this.#leaveNobodyBehind);
    for (const name of this.#options.nodes) this.#add(name);
    const initialized = this.#members.map((member) => this.#initialize(member));
    const interrupted = new Promise<never>((_resolve, reject) => {
      const why = 'it was interrupted before each node had answered init';
      this.#options.interrupt?.addEventListener('abort', () => reject(new ClusterFailure(why)));
    });
    await Promise.race([Promise.all(initialized), this.failed, interrupted]);
  }

  /** Resolves when all processes have exited, also the paused ones. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#members.map((member) => member.process.stop()));
    process.off('exit', this.#leaveNobodyBehind);
  }

  kill(nodes: readonly string[]): string[] {
    const alive = this.#those((member) => member.state !== 'down' && nodes.includes(member.name));
    for (const member of alive) {
      member.state = 'down';
      member.kills++;
      member.process.kill();
      this.#options.network.takeDown(member.name);
      member.client.giveUp();
    }
    return namesOf(alive);
  }

  startAll(): string[] {
    return this.restart(this.#options.nodes);
  }

  restart(nodes: readonly string[]): string[] {
    const down = this.#those(({ state, name }) => state === 'down' && nodes.includes(name));
    for (const member of down) {
      member.state = 'starting';
      const restart = this.#restart(member)
        .catch((error) => this.#fail(error))
        .finally(() => this.#restarts.delete(restart));
      this.#restarts.add(restart);
    }
    return namesOf(down);
  }

  /** Resolves when all restarted nodes have answered `init`. */
  async whenRestarted(): Promise<void> {
    await Promise.all(this.#restarts);
  }

  pause(nodes: readonly string[]): string[] {
    const up = this.#those((member) => member.state === 'up' && nodes.includes(member.name));
    for (const member of up) {
      member.state = 'paused';
      member.process.pause();
    }
    return namesOf(up);
  }

  resumeAll(): string[] {
    return this.resume(this.#options.nodes);
  }

  resume(nodes: readonly string[]): string[] {
    const paused = this.#those(({ state, name }) => state === 'paused' && nodes.includes(name));
    for (const member of paused) {
      member.state = 'up';
      member.process.resume();
    }
    return namesOf(paused);
  }

  #those(isMeant: (member: Member) => boolean): Member[] {
    return this.#members.filter(isMeant);
  }

  /** Kills paused processes, which would otherwise outlive this one. */
  readonly #leaveNobodyBehind = (): void => {
    for (const { process } of this.#members) process.kill();
  };

  #add(name: string): void {
    const { network, clock, onOverflow } = this.#options;
    const client = new Client(network, clock, `c${this.#members.length}`);
    const process = this.#spawn(name);
    const member: Member = { name, client, process, state: 'starting', kills: 0 };
    this.#members.push(member);
    const canTake = (): boolean => {
      const { canTake } = member.process;
      if (!canTake) onOverflow(name);
      return canTake;
    };
    network.add(name, 'server', (envelope) => member.process.deliver(envelope), canTake);
  }

  /**
   * Starts a new process for the node. As in Maelstrom, its output is read even if the old process was ignored after a
   * bad line.
   */
  async #restart(member: Member): Promise<void> {
    const { name, kills } = member;
    const { clock, network, onRestarted } = this.#options;
    const startedMs = clock.now();
    await member.process.ended;
    // The node may have been killed, and even restarted, again while this waited for its exit.
    if (this.#isStopped || member.kills !== kills) return;
    member.process = this.#spawn(name);
    member.client = new Client(network, clock, `c${this.#nextRestartClient++}`);
    const kept = network.bringUp(name);
    await this.#initialize(member);
    if (this.#isStopped) return;
    if (member.kills === kills) onRestarted(name, clock.now() - startedMs);
    // If the node has been killed again, the messages are kept again.
    network.redeliver(kept);
  }

  #spawn(name: string): NodeProcess {
    const { bin, args, env, network, logDirectory, onStderrLine, onRead } = this.#options;
    return new NodeProcess({
      name,
      bin,
      args,
      env,
      logFile: join(logDirectory, `${name}.log`),
      onMessage: (message, text) => network.send(message, text),
      onBadLine: (fault, line, isLate) =>
        this.#silenced({ node: name, fault, isLate, line: line.slice(0, 200) }),
      onSurplus: (text) => this.#options.onSurplus?.(name, text),
      onCrash: (how) => this.#crashed(name, how),
      onStderrLine: (line) => onStderrLine(name, line),
      onRead,
    });
  }

  #silenced(badLine: BadLine): void {
    const { node, fault, line } = badLine;
    const member = this.#members.find(({ name }) => name === node);
    if (member?.client.isWaiting !== true) return this.#options.onBadLine(badLine);
    // The node's reply to `init` would not be read.
    const what = `printed a line to stdout that is not a valid message (${fault}): ${line}`;
    const words = describeStderr(member.process.lastWords);
    this.#fail(
      new ClusterFailure(`before it answered init, node ${node} ${what}
Its further output is ignored. Write log output to stderr.
${words}`),
    );
  }

  #crashed(name: string, how: string): void {
    const member = this.#members.find((it) => it.name === name);
    if (member === undefined || this.#options.interrupt?.aborted) return;
    const { process, client } = member;
    const what = process.pid === undefined ? 'could not be started' : 'exited unexpectedly';
    const fault = client.isWaiting ? startFaultOf(this.#options.bin) : null;
    const why = fault === null ? '' : `${fault}\n`;
    const words = describeStdout(process.lastWords) + describeStderr(process.lastWords);
    const said = process.pid === undefined ? '' : words;
    this.#fail(new ClusterFailure(`node ${name} ${what}: ${how}\n${why}${said}`));
  }

  /** Explains to the user why a node has not answered a request. */
  explainSilence(node: string, asked: Asked): string {
    const member = this.#members.find(({ name }) => name === node);
    return member === undefined ? '' : describeUnanswered(asked, member.process.lastWords);
  }

  /** Resolves when the node has answered `init`, or has been killed meanwhile. */
  async #initialize(member: Member): Promise<void> {
    const { name, client, kills } = member;
    const request = { type: 'init', node_id: name, node_ids: this.#options.nodes };
    const reply = await client.call(name, request, initTimeoutMs);
    if (member.kills !== kills) return;
    client.close();
    if (reply === null) {
      const asked = { client: client.name, type: request.type, msgId: 1 };
      throw new ClusterFailure(
        `node ${name} did not answer init within ${initTimeoutMs} ms\n${this.explainSilence(name, asked)}`,
      );
    }
    if (reply.type !== 'init_ok') {
      const words = describeStderr(member.process.lastWords);
      throw new ClusterFailure(
        `node ${name} answered init with ${stringifyJson(reply as Json)}, and not with init_ok\n${words}`,
      );
    }
    member.state = 'up';
  }
}

function namesOf(members: readonly Member[]): string[] {
  return members.map(({ name }) => name);
}
