/**
 * Tests that the specification detects injected errors: tampered states and effects of a correct Raft core, networks
 * that alter messages, and disks that lose data.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MessageView } from '../../../../src/lab/check/specification/message-view.ts';
import {
  Specification,
  type SpecificationOptions,
  SpecificationViolation,
} from '../../../../src/lab/check/specification/specification.ts';
import type { EffectView, InputView } from '../../../../src/lab/check/specification/step-view.ts';
import type { NodeView } from '../../../../src/lab/check/specification/view.ts';
import type { Message } from '../../../../src/raft/index.ts';
import { deepTest } from '../../../support/tiers.ts';
import type { Command } from './checked-node.ts';
import { World, type WorldOptions } from './world.ts';

/** Tampers with the data passed to the specification. Returns null to leave it unchanged. */
interface Tampering {
  readonly view?: (view: NodeView, input: InputView) => NodeView | null;
  readonly effect?: (effect: EffectView) => readonly EffectView[] | null;
}

class TamperedSpecification extends Specification {
  readonly #tampering: Tampering;
  hasTampered = false;

  constructor(options: SpecificationOptions, tampering: Tampering) {
    super(options);
    this.#tampering = tampering;
  }

  override stepped(node: string, input: InputView, view: NodeView): void {
    const changed = this.hasTampered ? null : (this.#tampering.view?.(view, input) ?? null);
    this.hasTampered ||= changed !== null;
    super.stepped(node, input, changed ?? view);
  }

  override drained(node: string, effects: readonly EffectView[], view: NodeView): void {
    const shown = effects.flatMap((effect) => {
      const changed = this.hasTampered ? null : (this.#tampering.effect?.(effect) ?? null);
      this.hasTampered ||= changed !== null;
      return changed ?? [effect];
    });
    super.drained(node, shown, view);
  }
}

/** Runs random clusters until one violates a rule, and returns that rule. */
function violatedRule(options: WorldOptions, disturb: (world: World) => void = () => {}): string {
  for (let seed = 1; seed <= 60; seed++) {
    const world = new World(seed, options);
    try {
      for (let part = 0; part < 20; part++) {
        world.run(20);
        disturb(world);
      }
    } catch (error) {
      if (error instanceof SpecificationViolation) return error.rule;
      throw error;
    }
  }
  return 'none';
}

const tamperedWith = (tampering: Tampering): WorldOptions => ({
  createSpecification: (options) => new TamperedSpecification(options, tampering),
});

/** Tampers with the messages of one kind. */
function tamperWithMessage<K extends MessageView['kind']>(
  kind: K,
  change: (message: Extract<MessageView, { kind: K }>) => MessageView | null,
): Tampering {
  const isOfKind = (message: MessageView): message is Extract<MessageView, { kind: K }> =>
    message.kind === kind;
  const changed = (message: MessageView) => (isOfKind(message) ? change(message) : null);
  return {
    effect: (effect) => {
      if (effect.kind === 'send') {
        const message = changed(effect.message);
        return message === null ? null : [{ kind: 'send', message }];
      }
      if (effect.kind !== 'persist') return null;
      const at = effect.messages.findIndex((message) => changed(message) !== null);
      const messages = effect.messages.map((message, i) =>
        i === at ? (changed(message) ?? message) : message,
      );
      return at === -1 ? null : [{ ...effect, messages }];
    },
  };
}

const withLog = (view: NodeView, entries: NodeView['log']['entries']): NodeView => ({
  ...view,
  log: { ...view.log, entries },
});

const tamperings: { readonly [rule: string]: Tampering } = {
  'a node votes at most once per term': {
    view: (view, { kind }) =>
      view.votedFor !== null && kind === 'tick' && view.role.kind === 'follower'
        ? { ...view, votedFor: 'somebody' }
        : null,
  },
  'a vote is granted only to a node that requested it in this term': {
    view: (view, { kind }) =>
      view.votedFor === null && kind === 'tick' ? { ...view, votedFor: 'n1' } : null,
  },
  'the term never decreases': {
    view: (view, { kind }) =>
      view.currentTerm > 1 && view.role.kind === 'follower' && kind === 'tick'
        ? { ...view, currentTerm: view.currentTerm - 1 }
        : null,
  },
  'a new term comes from a message or from starting an election': {
    view: (view) => ({ ...view, currentTerm: view.currentTerm + 1, votedFor: null }),
  },
  'a leader has the votes of a quorum': {
    view: (view, { kind }) =>
      view.role.kind === 'candidate' && kind === 'tick'
        ? { ...view, role: { kind: 'leader', progress: [] } }
        : null,
  },
  'a node campaigns only after winning a pre-vote': {
    view: (view, { kind }) =>
      view.role.kind === 'preCandidate' && kind === 'tick'
        ? {
            ...view,
            currentTerm: view.currentTerm + 1,
            votedFor: 'n1',
            role: { kind: 'candidate' },
          }
        : null,
  },
  'the commit index never decreases': {
    view: (view) => (view.commitIndex > 3 ? { ...view, commitIndex: 0 } : null),
  },
  'a follower commits only entries known to match the leader': {
    view: ({ ...view }, { kind }) => {
      const isAhead = view.log.baseIndex + view.log.entries.length > view.commitIndex;
      return isAhead && view.role.kind === 'follower' && kind === 'tick'
        ? { ...view, commitIndex: view.commitIndex + 1 }
        : null;
    },
  },
  'a leader never deletes from its log': {
    view: (view, { kind }) =>
      view.role.kind === 'leader' && kind === 'tick'
        ? withLog(view, view.log.entries.slice(0, -1))
        : null,
  },
  'the log ends at the expected index': {
    view: (view) =>
      view.role.kind === 'follower' && view.log.entries.length > 1
        ? withLog(view, view.log.entries.slice(0, -1))
        : null,
  },
  'the last membership in the log is in effect': {
    view: (view) =>
      view.commitIndex > 2
        ? {
            ...view,
            memberships: [{ index: 1, membership: { voters: ['n1'], outgoing: [], learners: [] } }],
          }
        : null,
  },
  'a match index is at most what the follower acknowledged': {
    view: (view, { kind }) =>
      view.role.kind === 'leader' && kind === 'receive'
        ? {
            ...view,
            role: {
              kind: 'leader',
              progress: ['n1', 'n2', 'n3'].map((peer) => ({ peer, matchIndex: 1_000_000 })),
            },
          }
        : null,
  },
  'a vote is durable before the response is sent': tamperWithMessage('voteResponse', (message) =>
    message.granted ? null : { ...message, granted: true },
  ),
  'a follower acknowledges only entries known to match the leader': tamperWithMessage(
    'heartbeatResponse',
    (message) => ({
      ...message,
      matchIndex: message.matchIndex + 1000,
    }),
  ),
  'a follower echoes only a heartbeat round that it has received': tamperWithMessage(
    'appendResponse',
    (message) => ({
      ...message,
      round: message.round + 1,
    }),
  ),
  'a leader announces only an index that it has committed': tamperWithMessage(
    'heartbeatRequest',
    (message) => ({
      ...message,
      commitIndex: message.commitIndex + 1,
    }),
  ),
  'an append has the term of the preceding entry': tamperWithMessage('appendRequest', (message) =>
    message.prevIndex === 0 ? null : { ...message, prevTerm: message.prevTerm + 1 },
  ),
  'the entries of an append match the log': tamperWithMessage('appendRequest', (message) =>
    message.entries.length === 0
      ? null
      : { ...message, entries: message.entries.map((entry) => ({ ...entry, term: 1000 })) },
  ),
  'a vote request has the term and last log position of its sender': tamperWithMessage(
    'voteRequest',
    (message) => ({
      ...message,
      lastLogIndex: message.lastLogIndex + 1,
    }),
  ),
  'a message carries the current term': tamperWithMessage('newerTerm', (message) => ({
    ...message,
    term: message.term + 1,
  })),
  'only the leader of a term sends leader messages': tamperWithMessage(
    'voteResponse',
    ({ from, to, term }) => ({
      kind: 'timeoutNow',
      from,
      to,
      term: term + 1,
    }),
  ),
  'a candidate asks for votes only after its own vote is durable': {
    effect: (effect) => {
      const request = effect.kind === 'persist' ? effect.messages[0] : undefined;
      return request?.kind === 'voteRequest' ? [{ kind: 'send', message: request }, effect] : null;
    },
  },
  'the term and vote on disk are those in memory': {
    effect: (effect) =>
      effect.kind === 'persist' && effect.hardState !== null
        ? [{ ...effect, hardState: { ...effect.hardState, votedFor: 'somebody' } }]
        : null,
  },
  'entries are applied once, and in order': {
    effect: (effect) => (effect.kind === 'apply' ? [effect, effect] : null),
  },
  'a snapshot is taken exactly at the applied index': {
    effect: (effect) =>
      effect.kind === 'takeSnapshot'
        ? [{ ...effect, snapshot: { ...effect.snapshot, index: effect.snapshot.index - 1 } }]
        : null,
  },
  'only a requested read is served': {
    effect: (effect) => (effect.kind === 'readReady' ? [effect, effect] : null),
  },
  'nothing is done after the store has failed': {
    effect: (effect) => (effect.kind === 'halt' ? [{ kind: 'drop' }] : null),
  },
};

for (const [rule, tampering] of Object.entries(tamperings)) {
  test(`the specification detects a violation of "${rule}"`, () => {
    assert.equal(violatedRule(tamperedWith(tampering)), rule);
  });
}

const alterations: {
  readonly [what: string]: (message: Message<Command>) => Message<Command> | null;
} = {
  'a term': (message) => ({ ...message, term: (message.term + 1) as typeof message.term }),
  'a sender': (message) => ({ ...message, from: 'n7' as typeof message.from }),
  'a granted vote': (message) =>
    message.kind === 'voteResponse' ? { ...message, granted: !message.granted } : null,
  'an acknowledged index': (message) =>
    message.kind === 'appendResponse' && message.result.kind === 'accepted'
      ? {
          ...message,
          result: { ...message.result, matchIndex: (message.result.matchIndex + 1) as never },
        }
      : null,
  'a commit index': (message) =>
    message.kind === 'heartbeatRequest'
      ? { ...message, commitIndex: (message.commitIndex + 1) as never }
      : null,
  'a byte of a snapshot': (message) => {
    if (message.kind !== 'snapshotRequest') return null;
    const data = message.data.map((byte, i) => (i === 0 ? byte ^ 1 : byte));
    return { ...message, data };
  },
};

for (const [what, change] of Object.entries(alterations)) {
  test(`the specification detects a network that alters ${what}`, () => {
    const alter: WorldOptions['alter'] = (message) => change(message) ?? message;
    assert.equal(
      violatedRule({ alter }),
      'the network delivers only what was sent, as it was sent',
    );
  });
}

test('the specification detects a network that alters a command', () => {
  const alter: WorldOptions['alter'] = (message) => {
    if (message.kind !== 'appendRequest') return message;
    const entries = message.entries.map((entry) =>
      entry.kind === 'command' ? { ...entry, command: { ...entry.command, value: -1 } } : entry,
    );
    return { ...message, entries };
  };
  assert.equal(violatedRule({ alter }), 'an entry matches the one that its leader created');
});

const restartRule = 'a node restarts with the state on its disk';

test('the specification detects a disk that loses a durable entry', () => {
  const forget = (world: World) => {
    const [node] = world.nodes;
    if (node === undefined || node.durable.entries.length === 0) return;
    node.durable.entries.pop();
    node.crash(0, 0);
  };
  assert.equal(violatedRule({}, forget), restartRule);
});

test('the specification detects a disk that loses a durable vote', () => {
  const forget = (world: World) => {
    const [node] = world.nodes;
    if (node === undefined || node.durable.hardState.votedFor === null) return;
    node.durable.hardState = { ...node.durable.hardState, votedFor: null };
    node.crash(0, 0);
  };
  assert.equal(violatedRule({}, forget), restartRule);
});

test('the specification detects a disk that loses its snapshot and starts empty', () => {
  const forget = (world: World) => {
    for (const node of world.nodes) {
      if (node.durable.snapshot === null) continue;
      node.durable.snapshot = null;
      node.durable.entries = [];
      node.crash(0, 0);
    }
  };
  assert.equal(violatedRule({}, forget), restartRule);
});

test('the specification detects a disk that restores truncated entries', () => {
  const revive = (world: World) => {
    for (const node of world.nodes) {
      const last = node.durable.entries.at(-1);
      if (last === undefined) continue;
      node.durable.entries.push({ ...last, index: (last.index + 1) as typeof last.index });
      node.crash(0, 0);
    }
  };
  assert.equal(violatedRule({}, revive), restartRule);
});

deepTest(
  'the specification allows a snapshot to be on disk even though its write was reported as failed',
  () => {
    let failures = 0;
    const fail = (world: World): void => {
      for (const node of world.nodes.filter(({ isSaving }) => isSaving)) {
        failures++;
        node.failStorage();
        node.crash(0, 1);
      }
    };
    assert.equal(violatedRule({}, fail), 'none');
    assert.ok(failures > 20, `only ${failures} snapshot writes failed`);
  },
);
