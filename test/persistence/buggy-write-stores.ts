/** Stores with seeded bugs in writes, which appear even without crashes. */

import { partsOf } from '../../src/persistence/stored-contents.ts';
import type { HardState, NodeId, Term } from '../../src/raft/index.ts';
import {
  asIndex,
  type BuggyMemoryStore,
  commandBug,
  entryBug,
  hardStateBug,
  loadBug,
  utf8,
  withOverrides,
  writeBug,
} from './buggy-store.ts';

const writeBugs: readonly BuggyMemoryStore[] = [
  hardStateBug('loses the vote', ({ currentTerm }) => ({ currentTerm, votedFor: null })),
  hardStateBug('treats a vote for an empty ID as no vote', ({ currentTerm, votedFor }) => ({
    currentTerm,
    votedFor: votedFor || null,
  })),
  hardStateBug('treats a vote for the ID "null" as no vote', ({ currentTerm, votedFor }) => ({
    currentTerm,
    votedFor: votedFor === 'null' ? null : votedFor,
  })),
  hardStateBug('truncates node IDs to 255 characters', ({ currentTerm, votedFor }) => ({
    currentTerm,
    votedFor: votedFor === null ? null : (votedFor.slice(0, 255) as NodeId),
  })),
  hardStateBug('truncates the current term to 32 bits', ({ currentTerm, votedFor }) => ({
    currentTerm: (currentTerm >>> 0) as Term,
    votedFor,
  })),
  {
    defect: 'carries a vote over into a term without one',
    create(inner) {
      let votedFor: NodeId | null = null;
      const change = (hardState: HardState): HardState => {
        votedFor = hardState.votedFor ?? votedFor;
        return { ...hardState, votedFor };
      };
      return hardStateBug('', change).create(inner);
    },
  },
  writeBug('loses the term and vote of a write that has entries', ({ hardState, ...write }) => ({
    ...write,
    hardState: write.entries.length > 0 ? null : hardState,
  })),
  writeBug('does not truncate', (write) => ({ ...write, truncateFrom: null })),
  writeBug('truncates one entry too few', (write) => ({
    ...write,
    truncateFrom: write.truncateFrom && asIndex(write.truncateFrom + 1),
  })),
  writeBug('truncates one entry too many', (write) => ({
    ...write,
    truncateFrom: write.truncateFrom && asIndex(Math.max(1, write.truncateFrom - 1)),
  })),
  writeBug('truncates only if the write also appends', (write) => ({
    ...write,
    truncateFrom: write.entries.length > 0 ? write.truncateFrom : null,
  })),
  {
    defect: 'truncates after appending',
    create: (inner) =>
      withOverrides(inner, {
        write({ truncateFrom, ...write }, done) {
          inner.write({ ...write, truncateFrom: null }, () => {});
          const nothing = { hardState: null, snapshotChunk: null, entries: [] };
          inner.write({ ...nothing, truncateFrom }, done);
        },
      }),
  },
  {
    defect: 'changes the entries that it is given',
    create: (inner) =>
      withOverrides(inner, {
        write(write, done) {
          for (const entry of write.entries) Object.assign(entry, { isWritten: true });
          inner.write(write, done);
        },
      }),
  },
];

const entryBugs: readonly BuggyMemoryStore[] = [
  entryBug('truncates entry terms to 48 bits', (entry) => [
    { ...entry, term: (entry.term % 2 ** 48) as Term },
  ]),
  entryBug('truncates indices to 32 bits', (entry) => [
    { ...entry, index: asIndex(entry.index >>> 0) },
  ]),
  entryBug('loses entries without a command', (entry) => (entry.kind === 'noop' ? [] : [entry])),
  entryBug('recomputes the size of commands', (entry) => [
    entry.kind === 'command' ? { ...entry, bytes: utf8(entry.command).length } : entry,
  ]),
  entryBug('loses the outgoing voters', (entry) => [
    entry.kind === 'membership'
      ? { ...entry, membership: { ...entry.membership, outgoing: [] } }
      : entry,
  ]),
  entryBug('loses the learners', (entry) => [
    entry.kind === 'membership'
      ? { ...entry, membership: { ...entry.membership, learners: [] } }
      : entry,
  ]),
  entryBug('sorts the voters', (entry) => [
    entry.kind === 'membership'
      ? {
          ...entry,
          membership: { ...entry.membership, voters: entry.membership.voters.toSorted() },
        }
      : entry,
  ]),
  commandBug('writes commands as latin1', (text) => Buffer.from(text, 'latin1').toString('latin1')),
  commandBug('ends commands at a NUL', (text) => text.split('\u0000')[0] ?? ''),
  commandBug('trims commands', (text) => text.trim()),
  commandBug('limits command lengths to 16 bits', (text) => text.slice(0, 65_535)),
  commandBug('truncates commands that are longer than a segment', (text) => text.slice(0, 2 ** 20)),
];

const acknowledgementBugs: readonly BuggyMemoryStore[] = [
  {
    defect: 'acknowledges a write twice',
    create: (inner) =>
      withOverrides(inner, {
        write(write, done) {
          inner.write(write, done);
          done(null);
        },
      }),
  },
  {
    defect: 'acknowledges barriers immediately',
    create: (inner) =>
      withOverrides(inner, {
        write(write, done) {
          if (partsOf(write).length === 0) return done(null);
          inner.write(write, () => setImmediate(() => done(null)));
        },
      }),
  },
  {
    defect: 'acknowledges small writes out of order',
    create: (inner) =>
      withOverrides(inner, {
        write(write, done) {
          const turns = write.entries.length;
          inner.write(write, () => {
            if (turns === 0) process.nextTick(() => done(null));
            else setImmediate(() => done(null));
          });
        },
      }),
  },
  {
    defect: 'loses all data on the second load',
    create(inner) {
      const empty = {
        hardState: { currentTerm: 0 as Term, votedFor: null },
        snapshot: null,
        entries: [],
      };
      let loads = 0;
      return withOverrides(inner, { load: async () => (++loads > 2 ? empty : await inner.load()) });
    },
  },
  loadBug('starts with a nonzero term', (state) => ({
    ...state,
    hardState: {
      ...state.hardState,
      currentTerm: Math.max(1, state.hardState.currentTerm) as Term,
    },
  })),
];

export const buggyWriteStores: readonly BuggyMemoryStore[] = [
  ...writeBugs,
  ...entryBugs,
  ...acknowledgementBugs,
];
