/** Stores with seeded bugs in writes, which appear even without crashes. */

import { partsOf } from '../../src/persistence/stored-contents.ts';
import type { HardState, NodeId, Term } from '../../src/raft/index.ts';
import {
  appending,
  asIndex,
  loading,
  spelling,
  utf8,
  voting,
  type Wrong,
  withOverrides,
  writing,
} from './wrong-store.ts';

const wrongWrites: readonly Wrong[] = [
  voting('loses the vote', ({ currentTerm }) => ({ currentTerm, votedFor: null })),
  voting('treats a vote for an empty ID as no vote', ({ currentTerm, votedFor }) => ({
    currentTerm,
    votedFor: votedFor || null,
  })),
  voting('treats a vote for the ID "null" as no vote', ({ currentTerm, votedFor }) => ({
    currentTerm,
    votedFor: votedFor === 'null' ? null : votedFor,
  })),
  voting('truncates node IDs to 255 characters', ({ currentTerm, votedFor }) => ({
    currentTerm,
    votedFor: votedFor === null ? null : (votedFor.slice(0, 255) as NodeId),
  })),
  voting('truncates the current term to 32 bits', ({ currentTerm, votedFor }) => ({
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
      return voting('', change).create(inner);
    },
  },
  writing('loses the term and vote of a write that has entries', ({ hardState, ...write }) => ({
    ...write,
    hardState: write.entries.length > 0 ? null : hardState,
  })),
  writing('does not truncate', (write) => ({ ...write, truncateFrom: null })),
  writing('truncates one entry too few', (write) => ({
    ...write,
    truncateFrom: write.truncateFrom && asIndex(write.truncateFrom + 1),
  })),
  writing('truncates one entry too many', (write) => ({
    ...write,
    truncateFrom: write.truncateFrom && asIndex(Math.max(1, write.truncateFrom - 1)),
  })),
  writing('truncates only if the write also appends', (write) => ({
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

const wrongEntries: readonly Wrong[] = [
  appending('truncates entry terms to 48 bits', (entry) => [
    { ...entry, term: (entry.term % 2 ** 48) as Term },
  ]),
  appending('truncates indices to 32 bits', (entry) => [
    { ...entry, index: asIndex(entry.index >>> 0) },
  ]),
  appending('loses entries without a command', (entry) => (entry.kind === 'noop' ? [] : [entry])),
  appending('recomputes the size of commands', (entry) => [
    entry.kind === 'command' ? { ...entry, bytes: utf8(entry.command).length } : entry,
  ]),
  appending('loses the outgoing voters', (entry) => [
    entry.kind === 'membership'
      ? { ...entry, membership: { ...entry.membership, outgoing: [] } }
      : entry,
  ]),
  appending('loses the learners', (entry) => [
    entry.kind === 'membership'
      ? { ...entry, membership: { ...entry.membership, learners: [] } }
      : entry,
  ]),
  appending('sorts the voters', (entry) => [
    entry.kind === 'membership'
      ? {
          ...entry,
          membership: { ...entry.membership, voters: entry.membership.voters.toSorted() },
        }
      : entry,
  ]),
  spelling('writes commands as latin1', (text) => Buffer.from(text, 'latin1').toString('latin1')),
  spelling('ends commands at a NUL', (text) => text.split('\u0000')[0] ?? ''),
  spelling('trims commands', (text) => text.trim()),
  spelling('limits command lengths to 16 bits', (text) => text.slice(0, 65_535)),
  spelling('truncates commands that are longer than a segment', (text) => text.slice(0, 2 ** 20)),
];

const wrongReports: readonly Wrong[] = [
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
  loading('starts with a nonzero term', (state) => ({
    ...state,
    hardState: {
      ...state.hardState,
      currentTerm: Math.max(1, state.hardState.currentTerm) as Term,
    },
  })),
];

export const wrongWriters: readonly Wrong[] = [...wrongWrites, ...wrongEntries, ...wrongReports];
