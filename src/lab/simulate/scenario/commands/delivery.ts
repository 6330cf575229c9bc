/** Commands that deliver or drop messages. */

import type { Message } from '../../../../raft/index.ts';
import { type Commands, takeNode, takeRestAsNodes } from '../command.ts';
import { formatMessage, parseForged } from '../messages.ts';
import type { Command } from '../notation.ts';
import { parsePattern } from '../pattern.ts';
import { ensure } from '../script-error.ts';
import type { Words } from '../words.ts';
import type { World } from '../world.ts';

/** Parses a message pattern and returns the matching in-flight messages, or only the `first` or `last` one sent. */
function takeMessages(world: World, words: Words): readonly Message<Command>[] {
  const isFirst = words.skip('first');
  const isLast = !isFirst && words.skip('last');
  const isBackwards = !isFirst && !isLast && words.skip('backwards');
  const found = world.network.findOrThrow(parsePattern(words));
  if (isFirst) return found.slice(0, 1);
  if (isLast) return found.slice(-1);
  return isBackwards ? found.toReversed() : found;
}

/** Both directions of every link between the two groups. */
function linksBetween(
  world: World,
  left: readonly string[],
  right: readonly string[],
): [string, string][] {
  return left.flatMap((a) =>
    right.flatMap((b): [string, string][] => {
      const [one, other] = [world.node(a).id, world.node(b).id];
      return one === other
        ? []
        : [
            [one, other],
            [other, one],
          ];
    }),
  );
}

/** Parses a list of links: `NODE NODE...` selects both directions, and `from NODE to NODE...` only one. */
function takeLinks(world: World, words: Words): [string, string][] {
  const isOneWay = words.skip('from');
  const from = takeNode(world, words).id;
  if (isOneWay) ensure(words.skip('to'), 'expected "from NODE to NODE..."');
  const others = takeRestAsNodes(world, words).map(({ id }) => id);
  return isOneWay ? others.map((to) => [from, to]) : linksBetween(world, [from], others);
}

const delivery: Commands = {
  deliver: {
    usage: 'deliver [first|last|backwards] [KIND] [from NODE] [to NODE] [FIELD...]',
    description:
      'Delivers the matching in-flight messages. Messages sent in response stay in flight.',
    run({ world }, words) {
      for (const message of takeMessages(world, words)) world.deliver(message);
      return undefined;
    },
  },
  settle: {
    usage: 'settle [NODE...]',
    description:
      'Delivers messages until none is in flight, in the whole cluster or between these nodes.',
    run({ world }, words) {
      const ids: readonly string[] = words.isDone
        ? world.ids
        : takeRestAsNodes(world, words).map(({ id }) => id);
      world.settle(({ from, to }) => ids.includes(from) && ids.includes(to));
      return undefined;
    },
  },
  drop: {
    usage: 'drop [first|last] [KIND] [from NODE] [to NODE] [FIELD...]',
    description: 'Drops the matching in-flight messages.',
    run({ world }, words) {
      for (const message of takeMessages(world, words)) {
        world.network.remove(message);
        world.journal.record({ kind: 'lost', message, why: 'lost' });
      }
      return undefined;
    },
  },
  duplicate: {
    usage: 'duplicate [first|last] [KIND] [from NODE] [to NODE] [FIELD...]',
    description: 'Appends a copy of each matching message to the in-flight messages.',
    run({ world }, words) {
      for (const message of takeMessages(world, words)) {
        const copy = { ...message };
        world.network.addCopy(copy);
        world.journal.record({ kind: 'duplicated', message, copy });
      }
      return undefined;
    },
  },
  hold: {
    usage: 'hold [KIND] [from NODE] [to NODE] [FIELD...]',
    description:
      'Keeps `settle`, `run` and the election commands from delivering matching messages, until `release`.',
    run({ world }, words) {
      world.network.hold(parsePattern(words));
      return undefined;
    },
  },
  release: {
    usage: 'release',
    description: 'Cancels all `hold` commands.',
    run({ world }, words) {
      words.end();
      world.network.releaseAll();
      return undefined;
    },
  },
  messages: {
    usage: 'messages',
    description: 'Prints the in-flight messages, in the order in which they were sent.',
    run({ world }) {
      return world.network.inFlight.map(
        (message) => `${message.from} → ${message.to} ${formatMessage(message)}`,
      );
    },
  },
  receive: {
    usage: 'receive NODE KIND from NODE [FIELD...]',
    description:
      "Delivers a forged message. Its term and round default to the receiver's current ones, " +
      'except that vote requests default to the next term.',
    run({ world }, words) {
      const node = takeNode(world, words);
      const kind = words.next('KIND');
      ensure(words.skip('from'), 'expected "from NODE"');
      const from = words.next('NODE');
      const { currentTerm, role, preVoteRound } = node.raft.save();
      const round = role.kind === 'leader' ? role.round : 0;
      const defaults = { term: currentTerm, round, preVoteRound };
      const message = parseForged(kind, from, node.id, words.rest(), defaults);
      world.safety.isOff = true;
      world.checker.turnOff();
      world.deliverCopy(message);
      return undefined;
    },
  },
};

const links: Commands = {
  cut: {
    usage: 'cut NODE NODE... | cut from NODE to NODE...',
    description:
      'Cuts these links in both directions, or in one. Messages delivered over a cut link are lost.',
    run({ world }, words) {
      for (const [from, to] of takeLinks(world, words)) world.network.cut(from, to);
      return undefined;
    },
  },
  isolate: {
    usage: 'isolate NODE...',
    description: 'Cuts all links of these nodes.',
    run({ world }, words) {
      for (const { id } of takeRestAsNodes(world, words)) {
        for (const [from, to] of linksBetween(world, [id], world.ids)) world.network.cut(from, to);
      }
      return undefined;
    },
  },
  partition: {
    usage: 'partition NODE... | NODE... [| NODE...]',
    description: 'Cuts all links between the groups.',
    run({ world }, words) {
      const groups = words
        .rest()
        .join(' ')
        .split('|')
        .map((group) => group.trim().split(' '));
      ensure(groups.length > 1, 'separate the groups with "|"');
      for (const [at, left] of groups.entries()) {
        for (const right of groups.slice(at + 1)) {
          for (const [from, to] of linksBetween(world, left, right)) world.network.cut(from, to);
        }
      }
      return undefined;
    },
  },
  heal: {
    usage: 'heal [NODE NODE... | from NODE to NODE...]',
    description: 'Restores these links, or all links.',
    run({ world }, words) {
      if (words.isDone) world.network.healAll();
      else for (const [from, to] of takeLinks(world, words)) world.network.heal(from, to);
      return undefined;
    },
  },
};

export const network: Commands = { ...delivery, ...links };
