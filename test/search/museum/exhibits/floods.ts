/** Repairs that answer delay with more messages, which cause more delay. */

import type { Exhibit } from '../exhibit.ts';

export const floods: readonly Exhibit[] = [
  {
    number: 194,
    title: 'a large cluster surveys all its links when one answer is late',
    note: 'With 25 nodes, each survey has thousands of messages, and makes more answers late.',
    file: 'replica/relaying/link-prober.ts',
    find: 'return this.#options.nodes.length <= smallClusterSize;',
    replace: 'return this.#options.nodes.length <= 1000 * smallClusterSize;',
    caughtBy: {
      stories:
        'replica/detours.test: a broken link costs one more hop for its own messages, and nothing else',
    },
  },
  {
    number: 195,
    title: 'a survey begins while the messages of the last one are still on their way',
    note: 'On an overloaded network no survey ends, and surveys alone keep it overloaded.',
    file: 'replica/relaying/link-prober.ts',
    find: 'const maxOvertaken = 6;',
    replace: 'const maxOvertaken = 0;',
    caughtBy: {
      stories:
        'replica/relaying.test: surveys that are slower than their pause do not overtake each other for long',
    },
  },
  {
    number: 196,
    title: 'failed campaigns do not back off',
    note: 'Every node without a leader asks all others, at the same rate for ever.',
    file: 'raft/elections.ts',
    find: '  state.campaigns++;\n',
    replace: '  state.campaigns = 1;\n',
    caughtBy: { rules: 'timers/failed-campaigns-back-off' },
  },
  {
    number: 197,
    title: 'every granted pre-vote starts a new wait',
    note: 'A node that can send but not receive then keeps all others from campaigning.',
    file: 'raft/timing/campaigns.ts',
    find: 'if (state.campaigns > 0 || crowdingOf(state) === 1) return;',
    replace: 'if (crowdingOf(state) === 1) return;',
    caughtBy: { rules: 'prevote/many-voters-yield-once' },
  },
  {
    number: 198,
    title: 'a forwarded command is copied to check a direct link',
    note: 'If the leader restarts between the copies, it refuses a command that is in its log.',
    file: 'replica/relaying/relaying-transport.ts',
    find: "kind !== 'forwardRequest' && ",
    replace: '',
    caughtBy: {
      stories:
        'replica/detours.test: the direct link is checked with copies, but never with one of a forwarded command',
    },
  },
  {
    number: 233,
    title: 'a node that gets no answers goes on asking all voters',
    note: 'After a stall, the pre-votes of 25 nodes keep a narrow network full, and no leader is elected.',
    file: 'raft/timing/pre-vote-probing.ts',
    find: '  state.unansweredPreVotes += missing.length;\n',
    replace: '',
    caughtBy: { rules: 'timers/unanswered-node-asks-one-voter' },
  },
];
