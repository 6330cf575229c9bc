/** Commands for requests of clients and operators. */

import { asNodeId } from '../../../../raft/index.ts';
import { type Commands, takeNode, takeRestAsNodes } from '../command.ts';
import { ensure } from '../script-error.ts';
import { NamedWords, type Words } from '../words.ts';
import type { World } from '../world.ts';

/** Registers a request under the name given by `as NAME`, or under a generated name. */
function takeRequest(world: World, words: Words, kind: string) {
  const name = words.skip('as') ? words.next('NAME') : world.requests.unusedName(kind);
  return world.requests.add(name).id;
}

function takeUntil(words: Words, ends: readonly string[]): readonly string[] {
  const taken: string[] = [];
  while (!words.isDone && !ends.includes(words.peek() ?? '')) taken.push(words.next('NODE'));
  return taken;
}

export const clientCommands: Commands = {
  propose: {
    usage: 'propose NODE COMMAND... [bytes=N]',
    description: 'Proposes these commands to the node, in order.',
    run({ world }, words) {
      const node = takeNode(world, words);
      const all = words.rest();
      const bytes = new NamedWords(all.filter((word) => word.includes('='))).count('bytes') ?? 1;
      const commands = all.filter((word) => !word.includes('='));
      ensure(commands.length > 0, 'COMMAND is missing');
      for (const command of commands) {
        const requestId = world.requests.add(command).id;
        node.step({ kind: 'propose', requestId, command, bytes });
      }
      return undefined;
    },
  },
  read: {
    usage: 'read NODE NAME... [lease]',
    description:
      'Requests one linearizable read for each name. With `lease`, the reads use the leader lease.',
    run({ world }, words) {
      const node = takeNode(world, words);
      const rest = words.rest();
      const isByLease = rest.at(-1) === 'lease';
      const names = isByLease ? rest.slice(0, -1) : rest;
      const consistency = isByLease ? 'linearizableByLease' : 'linearizable';
      ensure(names.length > 0, 'NAME is missing');
      for (const name of names) {
        const requestId = world.requests.add(name).id;
        node.step({ kind: 'read', requestId, consistency });
      }
      return undefined;
    },
  },
  change: {
    usage: 'change NODE to NODE... [learners NODE...] [as NAME]',
    description:
      'Requests a membership change to these voters and learners. The default request names are ' +
      '`change`, `change2` and so on.',
    run({ world }, words) {
      const node = takeNode(world, words);
      ensure(words.skip('to'), 'expected "to NODE..."');
      const voters = takeUntil(words, ['learners', 'as']).map(asNodeId);
      const learners = words.skip('learners') ? takeUntil(words, ['as']).map(asNodeId) : [];
      const requestId = takeRequest(world, words, 'change');
      node.step({ kind: 'changeMembership', requestId, voters, learners });
      return undefined;
    },
  },
  transfer: {
    usage: 'transfer NODE to NODE|best [as NAME]',
    description: 'Requests a leadership transfer. The default request name is `transfer`.',
    run({ world }, words) {
      const node = takeNode(world, words);
      ensure(words.skip('to'), 'expected "to NODE" or "to best"');
      const target = words.next('NODE');
      const requestId = takeRequest(world, words, 'transfer');
      const id = target === 'best' ? null : asNodeId(target);
      node.step({ kind: 'transferLeadership', requestId, target: id });
      return undefined;
    },
  },
  unreachable: {
    usage: 'unreachable NODE PEER',
    description: "The node's transport reports that it has lost its connection to the peer.",
    run({ world }, words) {
      const node = takeNode(world, words);
      node.step({ kind: 'peerUnreachable', peer: asNodeId(words.next('PEER')) });
      return undefined;
    },
  },
  alive: {
    usage: 'alive NODE PEER',
    description:
      "The node's transport reports that a large message to or from the peer is still making progress.",
    run({ world }, words) {
      const node = takeNode(world, words);
      node.step({ kind: 'peerAlive', peer: asNodeId(words.next('PEER')) });
      return undefined;
    },
  },
  link: {
    usage: 'link NODE PEER TICKS',
    description:
      "The node's transport reports that a response from the peer may take this many ticks.",
    run({ world }, words) {
      const node = takeNode(world, words);
      const peer = asNodeId(words.next('PEER'));
      node.step({ kind: 'linkMeasured', peer, ticks: words.count('TICKS') });
      return undefined;
    },
  },
  lag: {
    usage: 'lag NODE [ends]',
    description:
      "The node's driver reports that its state machine is behind in applying the log, or no longer is.",
    run({ world }, words) {
      const node = takeNode(world, words);
      node.step({ kind: 'applyLag', isBehind: !words.skip('ends') });
      return undefined;
    },
  },
  batch: {
    usage: 'batch NODE...',
    description: 'The node processes inputs, but its effects are held back until `drain`.',
    run({ world }, words) {
      for (const node of takeRestAsNodes(world, words)) node.batch();
      return undefined;
    },
  },
  drain: {
    usage: 'drain NODE...',
    description: 'Executes all effects that the node has accumulated since `batch`.',
    run({ world }, words) {
      for (const node of takeRestAsNodes(world, words)) node.endBatch();
      return undefined;
    },
  },
  'drain-once': {
    usage: 'drain-once NODE...',
    description:
      'Executes the pending effects, but holds back any follow-up effects until `drain`.',
    run({ world }, words) {
      for (const node of takeRestAsNodes(world, words)) node.drainOnce();
      return undefined;
    },
  },
};
