/** Bugs in persisting state, and in responding before it is durable. */

import type { SeededBug } from '../seeded-bug.ts';

export const durability: readonly SeededBug[] = [
  {
    number: 29,
    title: 'the vote is not persisted before the reply',
    note: 'After a crash the node votes for another candidate in the same term. (Paper, Figure 2)',
    seen: 'https://github.com/stateIs0/lu-raft-kv/issues/33',
    file: 'raft/elections.ts',
    find: `  sendWhenDurable(state, {
    kind: 'voteResponse',
    from: state.id,
    to: message.from,
    term: state.currentTerm,
    granted,
    lastLogIndex: lastIndex(state.log),
    lastLogTerm: lastTerm(state.log),
  });`,
    replace: `  const response: VoteResponse = {
    kind: 'voteResponse',
    from: state.id,
    to: message.from,
    term: state.currentTerm,
    granted,
    lastLogIndex: lastIndex(state.log),
    lastLogTerm: lastTerm(state.log),
  };
  state.outbox.effects.push({ kind: 'send', message: response });`,
    caughtBy: { rules: 'durability/vote-is-durable-before-it-is-sent', simulation: '20' },
  },
  {
    number: 30,
    title: 'the term is not persisted',
    note: 'It is written only together with a vote, and lost if there was none.',
    seen: 'https://github.com/wenweihu86/raft-java/issues/57',
    file: 'raft/durability.ts',
    find: 'hardState.currentTerm === state.currentTerm && hardState.votedFor === state.votedFor;',
    replace: 'hardState.votedFor === state.votedFor;',
    caughtBy: { rules: 'durability/term-survives-a-restart' },
  },
  {
    number: 33,
    title: 'entries are persisted before their term',
    note: 'After a crash between the two writes, the log has entries of a term above the stored current term.',
    file: 'raft/durability.ts',
    find: 'const isHardStateNew = !matchesHardState(state, durability.handedHardState);',
    replace: `const isHardStateNew =
    last <= durability.submittedIndex && !matchesHardState(state, durability.handedHardState);`,
    caughtBy: { rules: 'durability/write-order-is-term-truncation-entries' },
  },
  {
    number: 34,
    title: 'entries are acknowledged after a failed fsync',
    note: 'The node halts, but it has already acknowledged data that is not durable.',
    seen: 'https://github.com/rostamlabs/rostam/issues/94',
    file: 'replica/replica.ts',
    find: "      if (failure !== null) return this.step({ kind: 'storageFailed'",
    replace:
      '      if (failure !== null) for (const message of effect.messages) this.send(message);\n' +
      "      if (failure !== null) return this.step({ kind: 'storageFailed'",
    caughtBy: {
      stories: 'replica/replica.test: a replica acknowledges nothing after a failed write',
      simulation: '50',
    },
  },
  {
    number: 35,
    title: 'entries are acknowledged before they are durable',
    note: 'The leader counts the entries as replicated, and a crash loses them. (Paper, Figure 2)',
    seen: 'https://github.com/deventlab/d-engine/pull/447',
    file: 'raft/follower.ts',
    find: "result.kind === 'accepted' ? result.matchIndex : asLogIndex(0),",
    replace: 'asLogIndex(0),',
    caughtBy: { rules: 'durability/entries-are-durable-before-ack', simulation: '20' },
  },
  {
    number: 36,
    title: 'a completed write marks entries as durable although they were replaced meanwhile (ABA)',
    note: 'The entries that the write made durable are no longer at these indices.',
    seen: 'https://github.com/cockroachdb/cockroach/issues/124440',
    file: 'raft/durability.ts',
    find: `  for (const write of durability.inFlight) {
    write.lastIndex = minIndex(write.lastIndex, index);
  }
`,
    replace: '',
    caughtBy: { rules: 'durability/stale-write-does-not-make-new-entries-durable' },
  },
  {
    number: 37,
    title: 'a restart resurrects truncated entries',
    note: 'The store overwrites replaced entries, but keeps entries that were only truncated.',
    seen: 'https://github.com/etcd-io/etcd/issues/22442',
    file: 'persistence/stored-contents.ts',
    find: `    if (truncateFrom !== null) this.entries.splice(this.#countBefore(truncateFrom));
    for (const entry of entries) {
      const last = this.entries.at(-1);
      if (last !== undefined && last.index !== entry.index - 1) this.entries.length = 0;
      this.entries.push(entry);
    }
`,
    replace: `    for (const entry of entries) {
      const at = this.entries.findIndex(({ index }) => index === entry.index);
      this.entries[at === -1 ? this.entries.length : at] = entry;
    }
`,
    caughtBy: { stories: 'persistence/memory.test: MemoryStore does not load truncated entries' },
  },
];
