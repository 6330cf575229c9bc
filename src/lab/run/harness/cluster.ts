/** Manages the node processes of one harness run: starts, kills, pauses, restarts and stops them. */

import { join } from 'node:path';
import type { Clock } from '../../../replica/index.ts';
import type { Processes } from '../../model/faults/nemesis.ts';
import type { NodeStatus } from '../../model/history/fault-periods.ts';
import type { MaelstromNetwork } from '../../model/network/maelstrom-network.ts';
import { Client } from '../../model/workload/client.ts';
import { diagnoseExecutable } from './diagnose-executable.ts';
import { adviceOn } from './envelope-check.ts';
import { NodeProcess, type NodeProcessOptions } from './node-process.ts';
import {
  describeStderr,
  describeStdout,
  describeUnanswered,
  type SentRequest,
} from './unanswered.ts';

/** The run cannot continue: a node has exited, or did not answer `init`. */
export class ClusterFailure extends Error {
  override readonly name: string = 'ClusterFailure';
}

/** An invalid line on a node's stdout. The harness ignores the node's further output until it restarts. */
export interface BadLine {
  readonly node: string;
  readonly problem: string;
  /** Whether the line is a well-formed message that is addressed to a client that has already been replaced. */
  readonly isLate: boolean;
  /** The first 200 characters of the offending line. */
  readonly line: string;
  /** A sentence that says how to fix the line. */
  readonly advice: string;
}

export interface ClusterOptions {
  readonly nodes: readonly string[];
  readonly bin: string;
  readonly args: readonly string[];
  /** Environment variables for the nodes, in addition to those inherited from the harness. */
  readonly env: { readonly [name: string]: string };
  readonly logDirectory: string;
  readonly network: MaelstromNetwork;
  readonly clock: Clock;
  readonly onBadLine: (badLine: BadLine) => void;
  /** Called when a stdout line has extra text after its first message. The extra text is ignored. */
  readonly onTrailingText?: (node: string, text: string) => void;
  readonly onStderrLine: (node: string, line: string) => void;
  /** Called when a restarted node has answered `init`, with the time that the restart took. */
  readonly onRestarted: (node: string, tookMs: number) => void;
  /** Called when a message is dropped because a paused node's queue is full. */
  readonly onOverflow: (node: string) => void;
  readonly onRead?: NodeProcessOptions['onRead'];
  /**
   * Signals that the user interrupted the run. Node exits are then not failures, because Ctrl-C also reaches the nodes.
   */
  readonly interrupt?: AbortSignal;
}

interface Member {
  readonly name: string;
  /** The client that sends `init`. Each restart of the node gets a new one. */
  client: Client;
  process: NodeProcess;
  state: NodeStatus;
  /** The number of times that the node was killed. A restart in progress uses it to detect another kill. */
  kills: number;
}

const initTimeoutMs = 10_000;

/**
 * The first client ID used to send `init` to restarted nodes. As in Maelstrom, the high ID lets a node detect a
 * restart.
 */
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
    // Avoid an unhandled rejection if a node fails before the caller awaits `failed`.
    this.failed.catch(() => {});
  }

  /** The nodes' process IDs, in the order of `options.nodes`. */
  get pids(): (number | undefined)[] {
    return this.#members.map(({ process }) => process.pid);
  }

  conditionOf(node: string): NodeStatus {
    return this.#members.find(({ name }) => name === node)?.state ?? 'down';
  }

  /** Starts all nodes and resolves when each has answered `init`. */
  async start(): Promise<void> {
    process.on('exit', this.#killAllOnExit);
    for (const name of this.#options.nodes) this.#add(name);
    const initialized = this.#members.map((member) => this.#initialize(member));
    const interrupted = new Promise<never>((_resolve, reject) => {
      const why = 'the run was interrupted before every node had answered init';
      this.#options.interrupt?.addEventListener('abort', () => reject(new ClusterFailure(why)));
    });
    await Promise.race([Promise.all(initialized), this.failed, interrupted]);
  }

  /** Stops all nodes, including paused ones, and resolves when their processes have exited. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#members.map((member) => member.process.stop()));
    process.off('exit', this.#killAllOnExit);
  }

  kill(nodes: readonly string[]): string[] {
    const alive = this.#membersWhere(
      (member) => member.state !== 'down' && nodes.includes(member.name),
    );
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
    const down = this.#membersWhere(({ state, name }) => state === 'down' && nodes.includes(name));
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
    const up = this.#membersWhere((member) => member.state === 'up' && nodes.includes(member.name));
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
    const paused = this.#membersWhere(
      ({ state, name }) => state === 'paused' && nodes.includes(name),
    );
    for (const member of paused) {
      member.state = 'up';
      member.process.resume();
    }
    return namesOf(paused);
  }

  #membersWhere(predicate: (member: Member) => boolean): Member[] {
    return this.#members.filter(predicate);
  }

  /** Kills all node processes when the harness exits. They would otherwise outlive it. */
  readonly #killAllOnExit = (): void => {
    for (const { process } of this.#members) process.kill();
  };

  #add(name: string): void {
    const { network, clock, onOverflow } = this.#options;
    const client = new Client(network, clock, `c${this.#members.length}`);
    const process = this.#spawn(name);
    const member: Member = { name, client, process, state: 'starting', kills: 0 };
    this.#members.push(member);
    const canTake = (): boolean => {
      const { canAccept } = member.process;
      if (!canAccept) onOverflow(name);
      return canAccept;
    };
    network.add(name, 'server', (envelope) => member.process.deliver(envelope), canTake);
  }

  /**
   * Starts a new process for the node. As in Maelstrom, the new process's output is read even if the harness had been
   * ignoring the old process for printing an invalid line.
   */
  async #restart(member: Member): Promise<void> {
    const { name, kills } = member;
    const { clock, network, onRestarted } = this.#options;
    const startedMs = clock.now();
    await member.process.ended;
    // During the wait above, another fault may have killed the node again, and even restarted it.
    if (this.#isStopped || member.kills !== kills) return;
    member.process = this.#spawn(name);
    member.client = new Client(network, clock, `c${this.#nextRestartClient++}`);
    const heldMessages = network.bringUp(name);
    await this.#initialize(member);
    if (this.#isStopped) return;
    if (member.kills === kills) onRestarted(name, clock.now() - startedMs);
    // Deliver the messages that were held while the node was down. If the node has been killed again meanwhile, the
    // network continues to hold them.
    network.redeliver(heldMessages);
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
      onBadLine: (problem, line, isLate) =>
        this.#handleBadLine({
          node: name,
          problem,
          isLate,
          line: line.slice(0, 200),
          advice: adviceOn(line),
        }),
      onTrailingText: (text) => this.#options.onTrailingText?.(name, text),
      onCrash: (exit) => this.#handleCrash(name, exit),
      onStderrLine: (line) => onStderrLine(name, line),
      onRead,
    });
  }

  #handleBadLine(badLine: BadLine): void {
    const { node, problem, line, advice } = badLine;
    const member = this.#members.find(({ name }) => name === node);
    if (member?.client.isWaiting !== true) return this.#options.onBadLine(badLine);
    // The node's output is now ignored, so its reply to `init` can never arrive. Fail the run immediately.
    const what = `printed a line to stdout that is not a valid message (${problem}): ${line}`;
    const output = describeStderr(member.process.recentOutput);
    this.#fail(
      new ClusterFailure(`before it answered init, node ${node} ${what}
Its further output is ignored. ${advice}
${output}`),
    );
  }

  #handleCrash(name: string, exit: string): void {
    const member = this.#members.find((it) => it.name === name);
    if (member === undefined || this.#options.interrupt?.aborted) return;
    const { process, client } = member;
    const startProblem = client.isWaiting ? diagnoseExecutable(this.#options.bin) : null;
    const why = startProblem === null ? '' : `${startProblem}\n`;
    const output = describeStdout(process.recentOutput) + describeStderr(process.recentOutput);
    const hasStarted = process.pid !== undefined;
    const what = hasStarted ? `${exit} before the end of the run` : exit;
    this.#fail(new ClusterFailure(`node ${name} ${what}\n${why}${hasStarted ? output : ''}`));
  }

  /** Explains to the user why a node has not answered a request. */
  explainMissingReply(node: string, sentRequest: SentRequest): string {
    const member = this.#members.find(({ name }) => name === node);
    return member === undefined ? '' : describeUnanswered(sentRequest, member.process.recentOutput);
  }

  /** Resolves when the node has answered `init`, or has been killed meanwhile. */
  async #initialize(member: Member): Promise<void> {
    const { name, client, kills } = member;
    const request = { type: 'init', node_id: name, node_ids: this.#options.nodes };
    const reply = await client.call(name, request, initTimeoutMs);
    if (member.kills !== kills) return;
    client.close();
    if (reply === null) {
      const sentRequest = { client: client.name, type: request.type, msgId: 1 };
      throw new ClusterFailure(
        `node ${name} did not answer init within ${initTimeoutMs} ms\n${this.explainMissingReply(name, sentRequest)}`,
      );
    }
    if (reply.type !== 'init_ok') {
      const output = describeStderr(member.process.recentOutput);
      throw new ClusterFailure(
        `node ${name} answered init with ${JSON.stringify(reply)} instead of init_ok\n${output}`,
      );
    }
    member.state = 'up';
  }
}

function namesOf(members: readonly Member[]): string[] {
  return members.map(({ name }) => name);
}
