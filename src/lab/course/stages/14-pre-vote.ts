/** Extra 14: a node asks before it raises its term, and the question disturbs nobody. */

import { checkCluster } from '../cluster/stage.ts';
import type { Message, Program } from '../program.ts';
import type { Rule, Stage } from '../stage.ts';
import { electionChecks } from './03-elections.ts';
import { heartbeatChecks } from './04-heartbeats.ts';
import { clientChecks } from './09-clients-and-forwarding.ts';
import { readChecks } from './10-reads.ts';
import * as rules from './rules/index.ts';
import { comparisonsOf } from './scene/candidates.ts';
import { atEdge, blaming, compactions, longLog, pastLog, preVotes } from './scene/edges.ts';
import {
  askForVote,
  campaignsDespite,
  candidacy,
  elect,
  expectVote,
  nodeCampaigns,
  repeat,
  voteOf,
} from './scene/elections.ts';
import { cut, heal, releaseResults } from './scene/followers.ts';
import { expectNoLeader } from './scene/forwarding.ts';
import { appendEntries, commit, giveLog, keepLeading, probe } from './scene/leaders.ts';
import { type Body, is, showLog } from './scene/messages.ts';
import type { Peer } from './scene/peer.ts';
import { answerTo, type Scene } from './scene/scene.ts';
import { type Check, playChecks } from './scene/stage-of.ts';
import { before, ofTerm } from './scene/symptoms.ts';
import { dueMs, longestTimeoutMs, shortestTimeoutMs, tickMs } from './scene/timing.ts';
import { install, type Snapshot, snapshotOf } from './snapshots/transfer.ts';

/** The node must begin no election while this happens. */
async function expectNoElection(
  scene: Scene,
  rule: Rule,
  reason: string,
  act: () => Promise<unknown>,
): Promise<void> {
  const count = scene.terms.campaigns.length;
  scene.onSent = () => {
    const campaign = scene.terms.campaigns[count];
    if (campaign === undefined) return;
    scene.judge.fail(
      rule,
      `no election, because ${reason}`,
      `n1 sent RequestVote in term ${campaign.term}`,
    );
  };
  await act();
  scene.onSent = () => {};
}

/** Every peer must get a new PreVote for this term and the node's log. */
async function expectPreVotes(scene: Scene, term: number, rule: Rule): Promise<void> {
  const { nowMs, peers, log } = scene;
  const show = (term: unknown, index: unknown, logTerm: unknown): string =>
    `PreVote with term ${term}, lastLogIndex ${index} and lastLogTerm ${logTerm}`;
  const expected = show(term, log.entries.length, log.entries.at(-1)?.term ?? 0);
  const got = ({ last }: Peer): string => {
    const { message, atMs = 0 } = last.get('PreVote') ?? {};
    if (message === undefined || atMs <= nowMs) return 'none';
    return show(message.body['term'], message.body['lastLogIndex'], message.body['lastLogTerm']);
  };
  const missed = (): Peer | undefined => peers.find((peer) => got(peer) !== expected);
  await expectNoElection(
    scene,
    rules.askBeforeCampaigning,
    'no majority has granted a PreVote',
    () => scene.until(() => missed() === undefined, longestTimeoutMs),
  );
  const peer = missed();
  if (peer !== undefined)
    scene.judge.fail(rule, expected, `${peer.name} got ${got(peer)}`, peer.name);
}

/** The peers answer nothing by themselves. */
function silence({ peers }: Scene): void {
  for (const peer of peers) peer.answer = () => null;
}

function answerAsUsual({ peers }: Scene): void {
  for (const peer of peers) peer.answer = (request) => peer.usualAnswer(request);
}

function refusePreVotes(peer: Peer, term: number): void {
  peer.answer = (request) =>
    is(request, 'PreVote')
      ? { type: 'PreVoteResult', term, voteGranted: false }
      : peer.usualAnswer(request);
}

function askForPreVote(scene: Scene, peer: Peer, term: number): Promise<Body | null> {
  return scene.ask(peer, candidacy('PreVote', peer, term));
}

/** The node must grant the pre-vote, unless there is a reason to refuse. */
async function expectAnswer(
  scene: Scene,
  peer: Peer,
  term: number,
  rule: Rule,
  reasonToRefuse?: string,
): Promise<void> {
  const grants = reasonToRefuse === undefined;
  const ownTerm = scene.terms.shown;
  const answer = await askForPreVote(scene, peer, term);
  if (answer === null) scene.judge.fail(rule, `PreVoteResult for ${peer.name}`, 'none came');
  if (answer['voteGranted'] !== grants) {
    const expected = grants
      ? `a pre-vote for ${peer.name}`
      : `a refusal, because ${reasonToRefuse}`;
    scene.judge.fail(rule, expected, `n1 ${grants ? 'refused' : 'granted'} it`);
  }
  const expected = grants ? term : ownTerm;
  if (answer['term'] === expected) return;
  const broken = grants ? rules.grantPreVote : rules.preVoteChangesNothing;
  scene.judge.fail(broken, `term ${expected} in the result`, `it has term ${answer['term']}`);
}

async function asksFirst(scene: Scene): Promise<void> {
  const { peers } = scene;
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 is cut off from its leader, and from all other nodes.');
  await giveLog(scene, n2, scene.logOf([1, 1]));
  cut(scene, peers);
  for (let round = 0; round < 2; round++)
    await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);

  scene.situation('The pre-votes for n1 are delayed, and arrive after a heartbeat of its leader.');
  scene.judge.suspect(rules.countPreVotes, rules.heartbeatRestartsTimer, rules.storeEntries);
  for (const peer of peers) peer.isSlow = true;
  heal(scene);
  await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
  await expectNoElection(
    scene,
    rules.countPreVotes,
    'n1 has heard a leader since it asked',
    async () => {
      await probe(scene, n2);
      await releaseResults(scene, peers);
      await keepLeading(scene, n2, 2 * dueMs);
    },
  );

  scene.situation(
    'The pre-votes for n1 are delayed. The other nodes enter term 7, and refuse the next ones.',
  );
  await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
  for (const peer of peers) {
    peer.isSlow = false;
    refusePreVotes(peer, 7);
  }
  await scene.until(() => scene.terms.offered === 7, longestTimeoutMs);
  await expectPreVotes(scene, 8, rules.learnTermFromRefusal);
  await expectNoElection(
    scene,
    rules.countCurrentPreVotes,
    `the grants are for term ${n2.term + 1}, and n1 asks for term 8`,
    async () => {
      await releaseResults(scene, peers);
      await scene.pass(dueMs);
    },
  );

  scene.situation('Of five nodes, only n2 grants the pre-vote. Its result arrives three times.');
  n2.answer = (request) => n2.usualAnswer(request);
  n2.copies = 3;
  await expectNoElection(scene, rules.countPreVotes, 'only 2 of the 5 nodes agree', () =>
    scene.pass(longestTimeoutMs),
  );

  scene.situation('n2 and n3 grant the pre-vote, but nobody votes. Then n1 is cut off again.');
  scene.judge.suspect(rules.countPreVotes, rules.electionTimeout, rules.winByMajority);
  n3.answer = (request) => n3.usualAnswer(request);
  const { term } = await nodeCampaigns(scene);
  cut(scene, peers);
  await expectPreVotes(scene, term + 1, rules.askBeforeCampaigning);
}

async function answersPreVotes(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 has just heard its leader. n3 asks for a pre-vote, with a good log.');
  n2.term = 2;
  await giveLog(scene, n2, scene.logOf([1, 2]));
  const next = n2.term + 1;
  n3.log = [...n2.log];
  await expectAnswer(scene, n3, next, rules.protectTheLeader, 'n1 has just heard a leader');
  await probe(scene, n2);
  n3.log = scene.logOf([1, 2, 4, 4]);
  await expectAnswer(scene, n3, next + 5, rules.protectTheLeader, 'n1 has just heard a leader');
  n3.log = [...n2.log];

  scene.situation('n1 hears its leader, but has to refuse its entries. n3 asks for a pre-vote.');
  n2.add(null);
  await repeat(scene, () => probe(scene, n2));
  const heardMs = scene.nowMs;
  await probe(scene, n2);
  // A node that answers late may also decide late.
  if (scene.nowMs === heardMs) await scene.pass(shortestTimeoutMs - tickMs);
  await expectAnswer(
    scene,
    n3,
    next,
    rules.protectTheLeader,
    'n1 has heard a leader within 150 ms',
  );
  n2.log.pop();

  scene.situation(
    `n1, with the log ${showLog(n2.log)}, has heard no leader for an election timeout. Others ask for pre-votes.`,
  );
  cut(scene, scene.peers);
  await expectPreVotes(scene, next, rules.askBeforeCampaigning);
  silence(scene);
  heal(scene);
  for (const term of [next - 2, next - 1]) {
    await expectAnswer(scene, n3, term, rules.grantPreVote, `n1 is in term ${n2.term}`);
  }
  scene.say('A heartbeat of a deposed leader arrives.');
  await scene.ask(n3, { ...appendEntries(n3, 0, 0), term: 1 });
  await expectAnswer(scene, n2, next, rules.grantPreVote);
  await expectAnswer(scene, n3, next, rules.preVoteChangesNothing);
  await expectPreVotes(scene, next, rules.preVoteChangesNothing);
  await expectVote(scene, n2, next, rules.preVoteChangesNothing);

  scene.situation(
    'n1 has voted for n2, and its timer runs out. n3 asks for a vote in that term, and for a pre-vote.',
  );
  scene.judge.suspect(rules.askBeforeCampaigning, rules.oneVotePerTerm);
  await expectPreVotes(scene, next + 1, rules.askBeforeCampaigning);
  await askForVote(scene, n3, next);
  await expectAnswer(scene, n3, next + 1, rules.grantPreVote);
  await expectAnswer(scene, n3, next + 5, rules.grantPreVote);

  scene.situation('n3 asks for a pre-vote every 50 ms, and never campaigns.');
  scene.judge.suspect(rules.preVoteChangesNothing, rules.refusalKeepsTimer);
  await campaignsDespite(scene, () => askForPreVote(scene, n3, next + 1));
  await campaignsDespite(scene, () => askForPreVote(scene, n3, next));

  scene.situation('n1 leads. n3 asks for a pre-vote, with a good log.');
  scene.judge.suspect(rules.countPreVotes, rules.winByMajority);
  answerAsUsual(scene);
  const { term } = await elect(scene);
  await scene.pass(longestTimeoutMs);
  await expectAnswer(scene, n3, term + 1, rules.protectTheLeader, 'n1 leads');

  scene.situation(
    'n1 leads. n3 has entered a later term, and its refusal of the pre-vote arrives late.',
  );
  n3.term = term + 2;
  await scene.deliver(refusalOf(n3, n3.term));
  await scene.pass(2 * dueMs);

  scene.situation('n1 has led, and is deposed. Then it is cut off, and later restarted.');
  await giveLog(scene, n2, scene.log.known);
  cut(scene, scene.peers);
  await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
  await scene.restart();
  await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
  n3.log = [...n2.log];
  await expectAnswer(scene, n3, n2.term + 1, rules.grantPreVote);
}

async function comparesLogs(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  silence(scene);
  for (const { own, worse, better } of comparisonsOf(scene)) {
    scene.situation('n1 follows n2, which then crashes.');
    n2.term = Math.max(n2.term, 10);
    await giveLog(scene, n2, own);
    await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
    for (const log of [...worse, ...better]) {
      n3.log = log;
      scene.situation(
        `n1 has the log ${showLog(own)}. n3 asks for a pre-vote with ${showLog(log)}.`,
      );
      const reason = worse.includes(log) ? 'the log of n3 is less up to date' : undefined;
      await expectAnswer(scene, n3, n2.term + 1, rules.grantPreVote, reason);
    }
  }
}

/** The peer's grant of the node's last PreVote, for the check to deliver. */
function grantOf(peer: Peer): Message {
  const request = peer.last.get('PreVote')?.message;
  if (request === undefined) throw new Error(`${peer.name} was not asked for a pre-vote`);
  return answerTo(request, {
    type: 'PreVoteResult',
    term: request.body['term'],
    voteGranted: true,
  });
}

function refusalOf(peer: Peer, term: number): Message {
  const grant = grantOf(peer);
  return { ...grant, body: { ...grant.body, term, voteGranted: false } };
}

async function keepsVotesApart(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  for (const isVoteFirst of [true, false]) {
    scene.situation(
      'An election of n1 among 5 nodes times out. n2 grants the next pre-vote, and the vote of n3 in that election arrives late.',
    );
    answerAsUsual(scene);
    const { term } = await nodeCampaigns(scene);
    scene.story.rewind(0);
    scene.say(`n1 campaigns in term ${term}.`);
    const vote = voteOf(n3);
    silence(scene);
    await scene.drain();
    await expectPreVotes(scene, term + 1, rules.askBeforeCampaigning);
    scene.judge.suspect(rules.countPreVotes, rules.winByMajority, rules.stepDown);
    await expectNoElection(scene, rules.countPreVotes, 'only 2 of the 5 nodes agree', async () => {
      await scene.deliver(...(isVoteFirst ? [vote, grantOf(n2)] : [grantOf(n2), vote]));
      await scene.pass(dueMs);
    });
  }
}

async function stopsAskingInNewTerm(scene: Scene): Promise<void> {
  const n2 = scene.peer(2);
  scene.situation(
    'n1 asks for pre-votes, and then votes for n2 in that term. The grants arrive late.',
  );
  await expectPreVotes(scene, scene.term + 1, rules.askBeforeCampaigning);
  const grants = scene.peers.map(grantOf);
  await expectVote(scene, n2, scene.term + 1, rules.newTermNewVote);
  scene.judge.suspect(rules.countCurrentPreVotes, rules.voteRestartsTimer, rules.campaignInNewTerm);
  await expectNoElection(scene, rules.countCurrentPreVotes, 'the term has changed', async () => {
    await scene.deliver(...grants);
    await scene.pass(dueMs);
  });
}

async function learnsTheNextTerm(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const learn = async (term: number): Promise<void> => {
    for (const peer of scene.peers) refusePreVotes(peer, term);
    await scene.until(() => scene.terms.offered === term, longestTimeoutMs);
    await expectPreVotes(scene, term + 1, rules.learnTermFromRefusal);
  };
  scene.situation(
    'n1 has voted. The other nodes are in the very term that it asks for, and refuse.',
  );
  const term = scene.term + 1;
  await learn(term);
  scene.say('n1 has not voted in that term.');
  await expectVote(scene, n3, term, rules.learnTermFromRefusal);

  scene.situation('n1 learns a later term from a refused pre-vote, passes it on, and crashes.');
  scene.judge.suspect(rules.saveTerm, ...ofTerm);
  n2.term = term;
  await learn(term + 2);
  await scene.ask(n2, appendEntries(n2, 0, 0));
  await scene.restart();
  await probe(scene, n2);
}

async function refusesClients(scene: Scene): Promise<void> {
  scene.situation('n1 has never heard a leader, and asks for pre-votes. Clients write.');
  cut(scene, scene.peers);
  await expectPreVotes(scene, 1, rules.askBeforeCampaigning);
  await expectNoLeader(scene, 1);
}

async function hearsSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation('n1 asks for pre-votes, and gets a snapshot of its leader before the grants.');
  const [n2, n3] = [await giveLog(scene, scene.peer(2), []), scene.peer(3)];
  silence(scene);
  await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
  const grants = scene.peers.map(grantOf);
  n2.log = [...snapshot.log];
  n3.log = [...snapshot.log];
  commit(scene, n2);
  await install(scene, n2, snapshot);
  scene.judge.suspect(rules.countPreVotes, rules.heartbeatRestartsTimer);
  await expectNoElection(scene, rules.countPreVotes, 'n1 has heard a leader', async () => {
    await scene.deliver(...grants);
    await install(scene, n2, snapshot);
    await expectAnswer(
      scene,
      n3,
      n2.term + 1,
      rules.protectTheLeader,
      'n1 has just heard a leader',
    );
  });
}

async function needsMajority(scene: Scene): Promise<void> {
  const { judge, peers, terms } = scene;
  scene.situation(
    `n1 is one pre-vote short in a cluster of ${judge.size}. A refusal and a heartbeat of an earlier term come before the last one.`,
  );
  silence(scene);
  const [n2, last] = [scene.peer(2), scene.peer(judge.size)];
  const startMs = scene.nowMs;
  await giveLog(scene, n2, []);
  // A node that answers late may also ask late, when little of its timeout is left.
  const gapMs = scene.nowMs === startMs ? dueMs : 2 * tickMs;
  await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
  const refusal = refusalOf(last, n2.term);
  const grants = peers.map(grantOf).slice(0, judge.majority - 1);
  const reason = `only ${judge.majority - 1} of the ${judge.size} nodes agree`;
  await expectNoElection(scene, rules.countPreVotes, reason, async () => {
    await scene.deliver(...grants.slice(1));
    await scene.deliver(refusal);
    await scene.send(last, { ...appendEntries(last, 0, 0), term: n2.term - 1 });
    await scene.pass(gapMs);
  });
  const count = terms.campaigns.length;
  await scene.deliver(...grants.slice(0, 1));
  if (await scene.until(() => terms.campaigns.length > count, dueMs)) return;
  const expected = `RequestVote, because ${judge.majority} of the ${judge.size} nodes agree`;
  judge.fail(rules.countPreVotes, expected, 'none came');
}

const number = 14;

/** Stages 12 and 13 have pre-votes in their clusters, too, once the program has learned them. */
const clusterSeeds = { from: 13, to: 14 };

const comparing: Check = { nodes: 3, cases: [comparesLogs] };

const ownChecks: readonly Check[] = [
  { nodes: 5, cases: [asksFirst] },
  { nodes: 3, cases: [answersPreVotes] },
  comparing,
  { nodes: 3, cases: [refusesClients] },
  { nodes: 5, cases: [keepsVotesApart, stopsAskingInNewTerm, needsMajority] },
  { nodes: 4, cases: [needsMajority, learnsTheNextTerm] },
];

const earlierChecks = atEdge(
  [blaming([rules.preVoteChangesNothing, ...before(number)]), preVotes],
  [...electionChecks, ...heartbeatChecks, ...clientChecks.slice(0, 1), ...readChecks.slice(0, 1)],
);

/** Extra 14 does not need extra 13. A program that has both must also show them together. */
async function checksWithSnapshots(program: Program): Promise<Check[]> {
  const snapshot = await snapshotOf(program, pastLog);
  if ('mistake' in snapshot) return atEdge([longLog], [comparing]);
  return [
    ...atEdge([longLog, compactions], [comparing]),
    { nodes: 3, cases: [(scene) => hearsSnapshot(scene, snapshot)] },
  ];
}

export const preVote: Stage = {
  number,
  title: 'Pre-vote',
  page: '14-pre-vote.md',
  isExtra: true,
  check: async (program) =>
    (await playChecks(program, number, [...ownChecks, ...earlierChecks])) ??
    (await playChecks(program, number, await checksWithSnapshots(program))) ??
    checkCluster(program, { seeds: clusterSeeds, compacts: false }),
};
