/** Commands that print the state of the cluster, or select what traces show. */

import { asLogIndex } from '../../../../raft/index.ts';
import { type Commands, type ScenarioState, takeNode, takeNodes } from '../command.ts';
import { drawLogs, drawStatus } from '../draw.ts';
import { messageKinds } from '../messages.ts';
import { ensure } from '../script-error.ts';
import { effectTopics, otherTopics } from '../trace.ts';
import type { Words } from '../words.ts';

const groups: { readonly [name: string]: readonly string[] } = {
  all: [...messageKinds, ...effectTopics, ...otherTopics],
  messages: messageKinds,
  heartbeats: ['heartbeatRequest', 'heartbeatResponse'],
  snapshots: [
    'snapshotRequest',
    'snapshotResponse',
    'takeSnapshot',
    'restore',
    'compact',
    'readSnapshot',
  ],
  appends: ['appendRequest', 'appendResponse'],
  preVotes: ['preVoteRequest', 'preVoteResponse'],
  votes: ['voteRequest', 'voteResponse'],
};

function takeTopics(words: Words): readonly string[] {
  const names = words.rest();
  ensure(names.length > 0, 'TOPIC is missing');
  const known = [...Object.keys(groups), ...(groups['all'] ?? [])];
  return names.flatMap((name) => {
    ensure(known.includes(name), `unknown topic "${name}"; known: ${known.join(' ')}`);
    return groups[name] ?? [name];
  });
}

export const inspection: Commands = {
  status: {
    usage: 'status [NODE...]',
    description:
      'Prints role, term, vote and indices, and for a leader the progress of each follower.',
    run({ world }, words) {
      const nodes = words.isDone ? world.nodes : takeNodes(world, words);
      words.end();
      return nodes.flatMap(drawStatus);
    },
  },
  logs: {
    usage: 'logs [NODE...]',
    description:
      'Draws the logs: the term of each entry, `|` after the last committed one, and ' +
      'parentheses around those that are not durable.',
    run({ world }, words) {
      const nodes = words.isDone ? world.nodes : takeNodes(world, words);
      words.end();
      return drawLogs(nodes);
    },
  },
  explain: {
    usage: 'explain NODE [INDEX]',
    description: 'Prints what the node waits for, or why an index is not committed.',
    run({ world }, words) {
      const node = takeNode(world, words);
      const index = words.isDone ? undefined : asLogIndex(words.count('INDEX'));
      return node.raft.explain(index).split('\n');
    },
  },
  timers: {
    usage: 'timers [NODE...]',
    description:
      "Prints a node's current base election timeout T, its randomized timeout of at least T, " +
      'and the elapsed ticks.',
    run({ world }, words) {
      return takeNodes(world, words).map(({ id, raft }) => {
        const { electionTicks, electionTimeoutTicks, electionElapsedTicks } = raft.save().timers;
        const passed = `passed=${electionElapsedTicks}`;
        return `${id} T=${electionTicks} wait=${electionTimeoutTicks} ${passed}`;
      });
    },
  },
  hide: {
    usage: 'hide TOPIC...',
    description:
      'Hides these topics in later traces. A topic is a message kind, an effect kind, `disk` or `all`.',
    run({ hidden }: ScenarioState, words) {
      for (const topic of takeTopics(words)) hidden.add(topic);
      return undefined;
    },
  },
  show: {
    usage: 'show TOPIC...',
    description: 'Shows these topics in traces again.',
    run({ hidden }: ScenarioState, words) {
      for (const topic of takeTopics(words)) hidden.delete(topic);
      return undefined;
    },
  },
  mark: {
    usage: 'mark',
    description: 'Resets the message counter of `expect count`.',
    run({ world }, words) {
      words.end();
      world.countFrom = world.network.sent.length;
      return undefined;
    },
  },
};
