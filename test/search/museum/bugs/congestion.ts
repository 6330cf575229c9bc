/** Congestion bugs: a recovery mechanism reacts to delay with more messages, which cause more delay. */

import type { SeededBug } from '../seeded-bug.ts';

export const congestion: readonly SeededBug[] = [
  {
    number: 194,
    title: 'a large cluster probes all its links when one response is late',
    note: 'With 25 nodes, each probe round sends thousands of messages, which delay more responses.',
    file: 'replica/relaying/link-prober.ts',
    find: 'return this.#options.nodes.length <= smallClusterSize;',
    replace: 'return this.#options.nodes.length <= 1000 * smallClusterSize;',
    caughtBy: {
      stories:
        'replica/relay-routes.test: ' +
        'in a large cluster, routing around a broken link costs one extra hop per message and no other traffic',
    },
  },
  {
    number: 195,
    title: 'a round of link probes begins while the previous round is still in flight',
    note: 'On an overloaded network no round completes, and the probes alone keep it overloaded.',
    file: 'replica/relaying/link-prober.ts',
    find: 'const maxOverlaps = 6;',
    replace: 'const maxOverlaps = 0;',
    caughtBy: {
      stories:
        'replica/relaying.test: on a slow network, link probes back off until consecutive probes no longer overlap',
    },
  },
  {
    number: 196,
    title: 'failed campaigns do not back off',
    note: 'Every node without a leader keeps sending vote requests to all others at a constant rate.',
    file: 'raft/elections.ts',
    find: '  state.timers.campaigns++;\n',
    replace: '  state.timers.campaigns = 1;\n',
    caughtBy: { rules: 'timers/failed-campaigns-back-off' },
  },
  {
    number: 197,
    title: 'every granted pre-vote restarts the election timer',
    note: 'A node that can send but not receive then keeps all others from campaigning.',
    file: 'raft/timing/campaigns.ts',
    find: 'state.timers.campaigns > 0 || clusterScaleOf(state) === 1',
    replace: 'clusterScaleOf(state) === 1',
    caughtBy: { rules: 'prevote/large-cluster-grant-resets-timer-once' },
  },
  {
    number: 198,
    title: 'a forwarded command is duplicated to probe a direct link',
    note: 'If the leader restarts between the copies, it rejects a command that is in its log.',
    file: 'replica/relaying/router.ts',
    find: "kind !== 'forwardRequest' && ",
    replace: '',
    caughtBy: {
      stories:
        'replica/relay-routes.test: ' +
        'a broken direct link is retested with copies of relayed messages, but never of forwarded commands',
    },
  },
  {
    number: 233,
    title: 'a node that gets no responses keeps sending pre-votes to all voters',
    note: 'After a stall, the pre-votes of 25 nodes saturate a low-bandwidth network, and no leader is elected.',
    file: 'raft/timing/pre-vote-probing.ts',
    find: '  state.timers.unansweredPreVotes += missing.length;\n',
    replace: '',
    caughtBy: { rules: 'timers/unanswered-pre-votes-go-to-one-voter-at-a-time' },
  },
];
