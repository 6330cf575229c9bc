/**
 * Writes a script line by line. It runs each line at once in its own cluster, because it must
 * know the messages in flight there to select the next one to deliver.
 */

import type { Input, Message } from '../../../raft/index.ts';
import { isSameValue } from '../../check/invariants/same-value.ts';
import { type Plan, settingsOf } from '../raft/plan.ts';
import type { ScenarioState } from '../scenario/command.ts';
import { ScriptFault } from '../scenario/fault.ts';
import type { Breach } from '../scenario/judge.ts';
import type { ScenarioNode } from '../scenario/node.ts';
import type { Command } from '../scenario/notation.ts';
import { performStep } from '../scenario/run.ts';
import { parseLine } from '../scenario/script.ts';
import { scenarioSettings, World } from '../scenario/world.ts';
import { likenessOf, wordsThatMean } from './message-likeness.ts';

export class Narrator {
  readonly lines: string[] = [];
  readonly #state: ScenarioState = { world: new World(), hidden: new Set() };
  readonly #likenesses = new WeakMap<Message<Command>, string>();
  readonly #counts = new Map<string, number>();
  #difference: string | null = null;

  constructor(plan: Plan) {
    this.say(clusterLine(plan));
    for (let position = 0; position < Math.min(plan.nodes, plan.preferredNodes); position++)
      this.say(`setting n${position + 1} priority=${settingsOf(plan, position).priority}`);
  }

  get breach(): Breach | null {
    return this.#state.world.judge.breach;
  }

  /** The first divergence of this cluster from the original run, or null. */
  get difference(): string | null {
    return this.#difference;
  }

  node(name: string): ScenarioNode {
    return this.#state.world.node(name);
  }

  /** Runs a line and keeps it. A line that fails is left out. */
  say(line: string): void {
    if (this.breach !== null) return;
    const { step } = parseLine(line, this.lines.length + 1);
    try {
      if (step !== null) performStep(this.#state, step);
      this.lines.push(line);
    } catch (error) {
      if (!(error instanceof ScriptFault)) throw error;
      this.differs(`${line}: ${error.message.split('\n')[0]}`);
    }
    this.#state.world.journal.take();
  }

  differs(what: string): void {
    this.#difference ??= what;
  }

  /** Writes the script line for one input of a core. */
  sayInput(node: string, input: Input<unknown>, isDeliveredAgain: boolean): void {
    switch (input.kind) {
      case 'tick':
        return this.say(`tick ${node}`);
      case 'receive':
        return this.#sayDelivery(input.message, isDeliveredAgain);
      case 'propose': {
        const bytes = input.bytes === 1 ? '' : ` bytes=${input.bytes}`;
        return this.say(`propose ${node} ${this.#name('c')}${bytes}`);
      }
      case 'read': {
        const lease = input.consistency === 'linearizable' ? '' : ' lease';
        return this.say(`read ${node} ${this.#name('r')}${lease}`);
      }
      case 'changeMembership': {
        const { voters, learners } = input;
        const learning = learners.length === 0 ? '' : ` learners ${learners.join(' ')}`;
        return this.say(`change ${node} to ${voters.join(' ')}${learning}`);
      }
      case 'transferLeadership':
        return this.say(`transfer ${node} to ${input.target ?? 'best'}`);
      case 'persisted':
        return this.say(`sync ${node} 1`);
      case 'snapshotTaken':
        return this.say(`save ${node}`);
      case 'snapshotFailed':
        return this.say(`save ${node} fails`);
      case 'snapshotRead':
        return this.say(`load ${node} for ${input.peer}`);
      case 'snapshotLost':
        return this.say(`load ${node} for ${input.peer} lost`);
      case 'peerUnreachable':
        return this.say(`unreachable ${node} ${input.peer}`);
      case 'peerAlive':
        return this.say(`alive ${node} ${input.peer}`);
      case 'linkMeasured':
        return this.say(`link ${node} ${input.peer} ${input.ticks}`);
      case 'applied':
      case 'snapshotWanted':
      case 'snapshotPreferred':
      case 'snapshotKnown':
      case 'storageFailed':
        return;
    }
  }

  /** Returns `c1`, `c2` and so on, because the content of commands does not matter to the cores. */
  #name(letter: string): string {
    const count = (this.#counts.get(letter) ?? 0) + 1;
    this.#counts.set(letter, count);
    return `${letter}${count}`;
  }

  #sayDelivery(message: Message<unknown>, isDeliveredAgain: boolean): void {
    const { kind, from, to } = message;
    const wanted = likenessOf(message);
    const similar = this.#state.world.network.find({ kind, from, to, fields: [] });
    const meant = similar.filter((other) => this.#likenessOf(other) === wanted);
    const [first] = meant;
    if (first === undefined) return this.differs(`message not in flight: ${wanted}`);
    const others = similar.filter((other) => !meant.includes(other));
    const what = [`${kind} from ${from} to ${to}`, ...wordsThatMean(first, others)].join(' ');
    if (isDeliveredAgain) this.say(`duplicate first ${what}`);
    this.say(`deliver ${meant.length > 1 || isDeliveredAgain ? 'first ' : ''}${what}`);
  }

  #likenessOf(message: Message<Command>): string {
    const known = this.#likenesses.get(message) ?? likenessOf(message);
    this.#likenesses.set(message, known);
    return known;
  }
}

/** Includes only settings that differ from a scenario's defaults. */
function clusterLine({ seed, nodes, settings }: Plan): string {
  const names = Array.from({ length: nodes }, (_, position) => `n${position + 1}`);
  const unusual = Object.entries(settings).filter(
    ([name, value]) => !isSameValue(value, scenarioSettings[name as keyof typeof settings]),
  );
  const words = unusual.map(([name, value]) =>
    typeof value === 'object' ? `${name}=${value.min}..${value.max}` : `${name}=${value}`,
  );
  return ['cluster', ...names, `seed=${seed}`, ...words].join(' ');
}
