/** Defects of clusters that know their members by names, which people reuse and copy. */

import type { Exhibit } from '../exhibit.ts';

const stories = 'stories of identity';
const founding = 'identity/founding.integration.test';
const losses = 'identity/losses.integration.test';

export const identity: readonly Exhibit[] = [
  {
    number: 185,
    title: 'a member is known by its name alone',
    note: 'A wiped member votes, and an acknowledged write is lost. This project had it.',
    file: 'transport/connect.ts',
    find: '    ...(guard && { gate: guard }),\n',
    replace: '',
    caughtBy: {
      [stories]: `${losses}: a wiped member that starts first does not help to lose a write`,
      accidents: '20',
    },
  },
  {
    number: 186,
    title: 'members do not compare the identities of their clusters',
    note: 'A reused address makes members of two clusters lock each other out. This project had it.',
    file: 'identity/rejections.ts',
    find: '  if (cluster.id !== other.cluster.id) {',
    replace: '  if (cluster.id === node) {',
    caughtBy: {
      [stories]: `${founding}: a member of another cluster is refused by name`,
    },
  },
  {
    number: 187,
    title: 'a member counts on an older copy of its directory',
    note: 'It answers nothing for ever, or helps to elect a leader that lacks a write. This project had it.',
    file: 'identity/rejections.ts',
    find: '  if (!isBefore(holdings, mark)) return null;',
    replace: '  if (!isBefore(holdings, mark) || node !== directory) return null;',
    caughtBy: {
      [stories]: `${losses}: a follower recognises an old copy after its own restart`,
      accidents: '100',
    },
  },
  {
    number: 188,
    title: 'a process that a clone has displaced is refused for ever',
    note: 'The clone has long gone. This project had it.',
    file: 'transport/tcp/peer-listener.ts',
    find: 'known?.socket.writable && known.earlierLives',
    replace: 'known?.earlierLives',
    caughtBy: {
      [stories]: `transport/tcp-lives.test: a run that was displaced comes back when the later one has gone`,
    },
  },
  {
    number: 189,
    title: 'a wiped founder founds a new cluster before its peers can call it',
    note: 'It is healthy, empty and writable. This project had it.',
    file: 'identity/guard.ts',
    find: 'const hasWaited = this.#hasListened(isTick);',
    replace: 'const hasWaited = true;',
    caughtBy: {
      [stories]: `${founding}: a founder that was alone does not found a second cluster while the others call it`,
    },
  },
  {
    number: 190,
    title: 'members whose histories have forked accept each other',
    note: 'Linearizable reads differ by member. This project had it.',
    file: 'identity/rejections.ts',
    find: 'forkBetween(cluster.terms, other.cluster.terms)',
    replace: 'forkBetween(cluster.terms, [])',
    caughtBy: {
      [stories]: `${losses}: members that have gone on from old copies do not mix with the one that has the rest`,
    },
  },
  {
    number: 191,
    title: 'a leader admits a directory before a majority knows it',
    note: 'After a wipe, the others take the empty directory for the first one.',
    file: 'identity/admission.ts',
    find: 'hasQuorum(membershipOf(core), (voter) => hasSaved(claim, voter))',
    replace: 'hasQuorum(membershipOf(core), () => hasSaved(claim, core.id))',
    caughtBy: {
      [stories]: `${founding}: two members of five do not admit a directory, although one of them leads`,
    },
  },
  {
    number: 192,
    title: 'a member that has replaced its previous incarnation campaigns before it has the log',
    note: 'In the first membership it is the only voter, so it wins.',
    file: 'identity/guard.ts',
    find: '    if (knowledge.isCatchingUp(core)) return true;\n',
    replace: '',
    caughtBy: {
      [stories]: `${losses}: a founder that rejoins does not elect itself by the first membership in its log`,
    },
  },
  {
    number: 193,
    title: 'a healthy member is removed while another one is dead',
    note: 'The call fails, and the removal happens later. This project had it.',
    file: 'store/server/cluster/reconfiguration.ts',
    find: 'leaving.connectedMs !== null && healthy(others) < needed',
    replace: 'leaving.connectedMs !== null && healthy(voters) < needed',
    caughtBy: {
      'stories of the store':
        'store/server/cluster/reconfiguration.test: a voter is removed only if the others have a majority, or it is down',
    },
  },
];
