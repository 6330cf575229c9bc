/** The types and argument helpers for the commands of the scenario language. */

import type { ScenarioNode } from './node.ts';
import { ensure } from './script-error.ts';
import type { Words } from './words.ts';
import type { World } from './world.ts';

/** The state of a running scenario: the cluster, and the topics hidden from traces. */
export interface ScenarioState {
  readonly world: World;
  readonly hidden: Set<string>;
}

export interface Command {
  /** The syntax: `tick [NODE...] [COUNT]`. */
  readonly usage: string;
  /** One sentence for the documentation. */
  readonly description: string;
  /**
   * Parses the arguments and runs the command. May return lines to print; events are traced automatically.
   *
   * @throws ScriptError if the command is invalid, or cannot run in the current state
   */
  run(state: ScenarioState, words: Words): readonly string[] | undefined;
}

export type Commands = { readonly [name: string]: Command };

/** Consumes the node names that follow. If there are none, returns all running nodes. */
export function takeNodes(world: World, words: Words): readonly ScenarioNode[] {
  const nodes: ScenarioNode[] = [];
  while (world.isNode(words.peek())) nodes.push(world.node(words.next('NODE')));
  return nodes.length > 0 ? nodes : world.running;
}

export function takeNode(world: World, words: Words): ScenarioNode {
  return world.node(words.next('NODE'));
}

/** Consumes the remaining arguments as node names. At least one is required. */
export function takeRestAsNodes(world: World, words: Words): readonly ScenarioNode[] {
  const ids = words.rest();
  ensure(ids.length > 0, 'NODE is missing');
  return ids.map((id) => world.node(id));
}
