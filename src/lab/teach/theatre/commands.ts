/** Translates clicks to commands of the scenario language. */

import type { MessageViewModel, ViewModel } from './view-model.ts';

/** Builds the shortest `deliver`, `drop` or `duplicate` command that identifies one in-flight message. */
export function messageCommand(
  verb: 'deliver' | 'drop' | 'duplicate',
  message: MessageViewModel,
  messages: readonly MessageViewModel[],
): string {
  const { kind, from, to, fields } = message;
  const matching = messages.filter((it) => it.kind === kind && it.from === from && it.to === to);
  const address = `${kind} from ${from} to ${to}`;
  if (matching.length === 1) return `${verb} ${address}`;
  if (matching[0] === message) return `${verb} first ${address}`;
  return `${verb} first ${address} ${fields}`;
}

/** Returns an unused request name, adding a numeric suffix if needed: `x`, `x2`, ... */
export function unusedRequestName({ requests }: ViewModel, name: string): string {
  const isTaken = (candidate: string) => requests.some((request) => request.name === candidate);
  let free = name;
  for (let number = 2; isTaken(free); number++) free = `${name}${number}`;
  return free;
}

/** Returns the default command for a new proposal: the first letter that no request uses yet. */
export function nextCommand(viewModel: ViewModel): string {
  const letters = 'abcdefghijklmnopqrstuvwxyz';
  for (let round = 1; ; round++) {
    for (const letter of letters) {
      const name = round === 1 ? letter : `${letter}${round}`;
      if (unusedRequestName(viewModel, name) === name) return name;
    }
  }
}

/** The shortest list of commands that cuts these links. */
export function cutLinks(
  links: readonly (readonly [string, string])[],
  isSplit: boolean,
  ids: readonly string[],
): readonly string[] {
  if (isSplit) {
    const [first] = ids;
    const isApart = (id: string) =>
      links.some(([a, b]) => (a === first && b === id) || (b === first && a === id));
    const left = ids.filter((id) => !isApart(id));
    const right = ids.filter(isApart);
    if (left.length > 0 && right.length > 0) return [partition([left, right])];
  }
  const others = new Map<string, string[]>();
  for (const [a, b] of links) others.set(a, [...(others.get(a) ?? []), b]);
  return [...others].map(([a, list]) => `cut ${a} ${list.join(' ')}`);
}

export function partition(groups: readonly (readonly string[])[]): string {
  return `partition ${groups.map((group) => group.join(' ')).join(' | ')}`;
}

/** Builds the script command that asks `node` to change the membership to these voters and learners. */
export function membershipCommand(
  node: string,
  voters: readonly string[],
  learners: readonly string[],
): string {
  const learnersText = learners.length === 0 ? '' : ` learners ${learners.join(' ')}`;
  return `change ${node} to ${voters.join(' ')}${learnersText}`;
}

/**
 * Returns the command that delivers the pending messages during autoplay, or null if there are none and time must
 * advance.
 */
export function nextAutoplayCommand({ messages }: ViewModel): string | null {
  if (messages.every(({ isHeld }) => isHeld)) return null;
  // Use `settle` if the script is holding back any messages, because `deliver` would deliver those too.
  return messages.some(({ isHeld }) => isHeld) ? 'settle' : 'deliver';
}
