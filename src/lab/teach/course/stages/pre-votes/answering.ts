import * as rules from '../rules/index.ts';
import { comparisonsOf } from '../scene/candidates.ts';
import { askForVote, campaignsDespite, elect, expectVote, repeat } from '../scene/elections.ts';
import { cut, heal } from '../scene/followers.ts';
import { appendEntries, commit, probe, replicateLog } from '../scene/leaders.ts';
import { formatLog } from '../scene/messages.ts';
import type { Scene } from '../scene/scene.ts';
import { longestTimeoutMs, maxDelayMs, shortestTimeoutMs, tickMs } from '../scene/timing.ts';
import { install, type Snapshot } from '../snapshots/transfer.ts';
import {
  answerAsUsual,
  askForPreVote,
  expectAnswer,
  expectNoElection,
  expectPreVotes,
  grantOf,
  refusalOf,
  silence,
} from './exchange.ts';

export async function answersPreVotes(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation(
    'n1 has just heard from its leader. n3 asks for a pre-vote, with an up-to-date log.',
  );
  n2.term = 2;
  await replicateLog(scene, n2, scene.logOf([1, 2]));
  const next = n2.term + 1;
  n3.log = [...n2.log];
  await expectAnswer(scene, n3, next, rules.protectTheLeader, 'n1 has just heard from a leader');
  await probe(scene, n2);
  n3.log = scene.logOf([1, 2, 4, 4]);
  await expectAnswer(
    scene,
    n3,
    next + 5,
    rules.protectTheLeader,
    'n1 has just heard from a leader',
  );
  n3.log = [...n2.log];

  scene.situation(
    'n1 hears from its leader, but has to refuse its entries. n3 asks for a pre-vote.',
  );
  n2.add(null);
  await repeat(scene, () => probe(scene, n2));
  const heardMs = scene.nowMs;
  await probe(scene, n2);
  // Wait until just before the minimum election timeout, but only if the node replied immediately. A node that buffers
  // its input might otherwise handle the PreVote after the timeout.
  if (scene.nowMs === heardMs) await scene.advance(shortestTimeoutMs - tickMs);
  await expectAnswer(
    scene,
    n3,
    next,
    rules.protectTheLeader,
    'n1 has heard from a leader within 150 ms',
  );
  n2.log.pop();

  scene.situation(
    `n1, with the log ${formatLog(n2.log)}, has not heard from a leader for an election timeout. Its peers ask for pre-votes.`,
  );
  cut(scene, scene.peers);
  await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);
  silence(scene);
  heal(scene);
  for (const term of [next - 2, next - 1]) {
    await expectAnswer(scene, n3, term, rules.grantPreVote, `n1 is in term ${n2.term}`);
  }
  scene.note('A heartbeat from a deposed leader arrives.');
  await scene.ask(n3, { ...appendEntries(n3, 0, 0), term: 1 });
  await expectAnswer(scene, n2, next, rules.grantPreVote);
  await expectAnswer(scene, n3, next, rules.preVoteChangesNothing);
  await expectPreVotes(scene, n2.term, rules.preVoteChangesNothing);
  await expectVote(scene, n2, next, rules.preVoteChangesNothing);

  scene.situation(
    'n1 has voted for n2, and its timer expires. n3 asks for a vote in that term, and for a pre-vote.',
  );
  scene.checker.suspect(rules.askBeforeCampaigning, rules.oneVotePerTerm);
  await expectPreVotes(scene, next, rules.askBeforeCampaigning);
  await askForVote(scene, n3, next);
  await expectAnswer(scene, n3, next + 1, rules.grantPreVote);
  await expectAnswer(scene, n3, next + 5, rules.grantPreVote);

  scene.situation('n3 asks for a pre-vote every 50 ms, and never campaigns.');
  scene.checker.suspect(rules.preVoteChangesNothing, rules.refusalKeepsTimer);
  await campaignsDespite(scene, () => askForPreVote(scene, n3, next + 1));
  await campaignsDespite(scene, () => askForPreVote(scene, n3, next));

  scene.situation('n1 is the leader. n3 asks for a pre-vote, with an up-to-date log.');
  scene.checker.suspect(rules.countPreVotes, rules.winByMajority);
  answerAsUsual(scene);
  const { term } = await elect(scene);
  await scene.advance(longestTimeoutMs);
  await expectAnswer(scene, n3, term + 1, rules.protectTheLeader, 'n1 leads');

  scene.situation(
    'n1 is the leader. n3 has entered a later term, and its refusal of an earlier PreVote from n1 arrives late.',
  );
  n3.term = term + 2;
  await scene.deliver(refusalOf(n3, n3.term));
  await scene.advance(2 * maxDelayMs);

  scene.situation('n1 is deposed as leader. Then it is cut off, and later restarted.');
  await replicateLog(scene, n2, scene.log.known);
  cut(scene, scene.peers);
  await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);
  await scene.restart();
  await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);
  n3.log = [...n2.log];
  await expectAnswer(scene, n3, n2.term + 1, rules.grantPreVote);
}

export async function comparesLogs(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  silence(scene);
  for (const { own, worse, better } of comparisonsOf(scene)) {
    scene.situation('n1 follows n2, which then crashes.');
    n2.term = Math.max(n2.term, 10);
    await replicateLog(scene, n2, own);
    await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);
    for (const log of [...worse, ...better]) {
      n3.log = log;
      scene.situation(
        `n1 has the log ${formatLog(own)}. n3 asks for a pre-vote with ${formatLog(log)}.`,
      );
      const reason = worse.includes(log) ? 'the log of n3 is less up to date' : undefined;
      await expectAnswer(scene, n3, n2.term + 1, rules.grantPreVote, reason);
    }
  }
}

export async function hearsSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation(
    'n1 asks for pre-votes, and gets a snapshot from its leader before the granted pre-votes arrive.',
  );
  const [n2, n3] = [await replicateLog(scene, scene.peer(2), []), scene.peer(3)];
  silence(scene);
  await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);
  const grants = scene.peers.map(grantOf);
  n2.log = [...snapshot.log];
  n3.log = [...snapshot.log];
  commit(scene, n2);
  await install(scene, n2, snapshot);
  scene.checker.suspect(rules.countPreVotes, rules.heartbeatRestartsTimer);
  await expectNoElection(scene, rules.countPreVotes, 'n1 has heard from a leader', async () => {
    await scene.deliver(...grants);
    await install(scene, n2, snapshot);
    await expectAnswer(
      scene,
      n3,
      n2.term + 1,
      rules.protectTheLeader,
      'n1 has just heard from a leader',
    );
  });
}
