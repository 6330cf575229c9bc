/**
 * Builds a scenario script line by line. Each line is executed immediately on a scenario cluster, because writing a
 * `deliver` command requires knowing which messages are in flight.
 */

import type { Input, Message } from '../../../raft/index.ts';
import { isSameValue } from '../../check/invariants/same-value.ts';
import { type Plan, settingsOf } from '../raft/plan.ts';
import type { ScenarioViolation } from '../scenario/checker.ts';
import type { ScenarioState } from '../scenario/command.ts';
import type { ScenarioNode } from '../scenario/node.ts';
import type { Command } from '../scenario/notation.ts';
import { performStep } from '../scenario/run.ts';
import { parseLine } from '../scenario/script.ts';
import { ScriptError } from '../scenario/script-error.ts';
import { scenarioSettings, World } from '../scenario/world.ts';
import { distinguishingFields, messageKey } from './message-matching.ts';

export class ScriptWriter {
  readonly lines: string[] = [];
  readonly #state: ScenarioState = { world: new World(), hidden: new Set() };
  readonly #messageKeys = new WeakMap<Message<Command>, string>();
  readonly #counts = new Map<string, number>();
  #divergence: string | null = null;

  constructor(plan: Plan) {
    this.write(clusterLine(plan));
    for (let position = 0; position < Math.min(plan.nodes, plan.preferredNodes); position++)
      this.write(`setting n${position + 1} priority=${settingsOf(plan, position).priority}`);
  }

  get violation(): ScenarioViolation | null {
    return this.#state.world.checker.violation;
  }

  /** The first divergence of this cluster from the original run, or null. */
  get divergence(): string | null {
    return this.#divergence;
  }

  node(name: string): ScenarioNode {
    return this.#state.world.node(name);
  }

  /**
   * Executes a line and appends it to the script. If the line fails, records that the script has diverged from the
   * original run.
   */
  write(line: string): void {
    if (this.violation !== null) return;
    const { step } = parseLine(line, this.lines.length + 1);
    try {
      if (step !== null) performStep(this.#state, step);
      this.lines.push(line);
    } catch (error) {
      if (!(error instanceof ScriptError)) throw error;
      this.recordDivergence(`${line}: ${error.message.split('\n')[0]}`);
    }
    this.#state.world.journal.take();
  }

  recordDivergence(what: string): void {
    this.#divergence ??= what;
  }

  /** Writes the script line for one input of a core. */
  writeInput(node: string, input: Input<unknown>, isDeliveredAgain: boolean): void {
    switch (input.kind) {
      case 'tick':
        return this.write(`late ${node} ${input.lateTicks ?? 0}`);
      case 'receive':
        return this.#writeDelivery(input.message, isDeliveredAgain);
      case 'propose': {
        const bytes = input.bytes === 1 ? '' : ` bytes=${input.bytes}`;
        return this.write(`propose ${node} ${this.#name('c')}${bytes}`);
      }
      case 'read': {
        const lease = input.consistency === 'linearizable' ? '' : ' lease';
        return this.write(`read ${node} ${this.#name('r')}${lease}`);
      }
      case 'changeMembership': {
        const { voters, learners } = input;
        const learning = learners.length === 0 ? '' : ` learners ${learners.join(' ')}`;
        return this.write(`change ${node} to ${voters.join(' ')}${learning}`);
      }
      case 'transferLeadership':
        return this.write(`transfer ${node} to ${input.target ?? 'best'}`);
      case 'persisted':
        return this.write(`sync ${node} 1`);
      case 'snapshotTaken':
        return this.write(`save ${node}`);
      case 'snapshotFailed':
        return this.write(`save ${node} fails`);
      case 'snapshotRead':
        return this.write(`load ${node} for ${input.peer}`);
      case 'snapshotLost':
        return this.write(`load ${node} for ${input.peer} lost`);
      case 'peerUnreachable':
        return this.write(`unreachable ${node} ${input.peer}`);
      case 'peerAlive':
        return this.write(`alive ${node} ${input.peer}`);
      case 'linkMeasured':
        return this.write(`link ${node} ${input.peer} ${input.ticks}`);
      case 'applyLag':
        return this.write(`lag ${node}${input.isBehind ? '' : ' ends'}`);
      case 'applied':
      case 'snapshotWanted':
      case 'snapshotPreferred':
      case 'snapshotKnown':
      case 'storageFailed':
        return;
    }
  }

  /** Generates the next request name, such as `c1` or `c2`. The original command is irrelevant to the Raft core. */
  #name(letter: string): string {
    const count = (this.#counts.get(letter) ?? 0) + 1;
    this.#counts.set(letter, count);
    return `${letter}${count}`;
  }

  #writeDelivery(message: Message<unknown>, isDeliveredAgain: boolean): void {
    const { kind, from, to } = message;
    const key = messageKey(message);
    const similar = this.#state.world.network.find({ kind, from, to, fields: [] });
    const matching = similar.filter((other) => this.#keyOf(other) === key);
    const [first] = matching;
    if (first === undefined) return this.recordDivergence(`message not in flight: ${key}`);
    const others = similar.filter((other) => !matching.includes(other));
    const what = [`${kind} from ${from} to ${to}`, ...distinguishingFields(first, others)].join(
      ' ',
    );
    if (isDeliveredAgain) this.write(`duplicate first ${what}`);
    this.write(`deliver ${matching.length > 1 || isDeliveredAgain ? 'first ' : ''}${what}`);
  }

  #keyOf(message: Message<Command>): string {
    return this.#messageKeys.getOrInsertComputed(message, () => messageKey(message));
  }
}

/** Returns the script's `cluster` command, listing only the settings that differ from the scenario defaults. */
function clusterLine({ seed, nodes, settings }: Plan): string {
  const names = Array.from({ length: nodes }, (_, position) => `n${position + 1}`);
  const nonDefault = Object.entries(settings).filter(
    ([name, value]) => !isSameValue(value, scenarioSettings[name as keyof typeof settings]),
  );
  const words = nonDefault.map(([name, value]) =>
    typeof value === 'object' ? `${name}=${value.min}..${value.max}` : `${name}=${value}`,
  );
  return ['cluster', ...names, `seed=${seed}`, ...words].join(' ');
}
