import { comparisonsOf } from '../fixture/candidates.ts';
import {
  askForVote,
  elect,
  expectCampaignDespite,
  expectVote,
  repeat,
} from '../fixture/elections.ts';
import type { Fixture } from '../fixture/fixture.ts';
import { cut, heal } from '../fixture/followers.ts';
import { appendEntries, commit, probe, replicateLog } from '../fixture/leaders.ts';
import { formatLog } from '../fixture/messages.ts';
import { maxDelayMs, maxElectionWaitMs, minElectionTimeoutMs, tickMs } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';
import { install, type Snapshot } from '../snapshots/transfer.ts';
import {
  askForPreVote,
  expectNoElection,
  expectPreVoteResult,
  expectPreVotes,
  grantOf,
  mutePeers,
  refusalOf,
  restoreDefaultResponses,
} from './exchange.ts';

export async function answersPreVotes(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase(
    'n1 has just heard from its leader. n3 asks for a pre-vote, with an up-to-date log.',
  );
  n2.term = 2;
  await replicateLog(fixture, n2, fixture.logOf([1, 2]));
  const next = n2.term + 1;
  n3.log = [...n2.log];
  await expectPreVoteResult(
    fixture,
    n3,
    next,
    rules.protectTheLeader,
    'n1 has just heard from a leader',
  );
  await probe(fixture, n2);
  n3.log = fixture.logOf([1, 2, 4, 4]);
  await expectPreVoteResult(
    fixture,
    n3,
    next + 5,
    rules.protectTheLeader,
    'n1 has just heard from a leader',
  );
  n3.log = [...n2.log];

  fixture.beginCase(
    'n1 hears from its leader, but has to refuse its entries. n3 asks for a pre-vote.',
  );
  n2.add(null);
  await repeat(fixture, () => probe(fixture, n2));
  const heardMs = fixture.nowMs;
  await probe(fixture, n2);
  // Wait until just before the minimum election timeout, but only if the node replied immediately. A node that buffers
  // its input might otherwise handle the PreVote after the timeout.
  if (fixture.nowMs === heardMs) await fixture.advance(minElectionTimeoutMs - tickMs);
  await expectPreVoteResult(
    fixture,
    n3,
    next,
    rules.protectTheLeader,
    'n1 has heard from a leader within 150 ms',
  );
  n2.log.pop();

  fixture.beginCase(
    `n1, with the log ${formatLog(n2.log)}, has not heard from a leader for an election timeout. Its peers ask for pre-votes.`,
  );
  cut(fixture, fixture.peers);
  await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);
  mutePeers(fixture);
  heal(fixture);
  for (const term of [next - 2, next - 1]) {
    await expectPreVoteResult(fixture, n3, term, rules.grantPreVote, `n1 is in term ${n2.term}`);
  }
  fixture.annotate('A heartbeat from a deposed leader arrives.');
  await fixture.ask(n3, { ...appendEntries(n3, 0, 0), term: 1 });
  await expectPreVoteResult(fixture, n2, next, rules.grantPreVote);
  await expectPreVoteResult(fixture, n3, next, rules.preVoteChangesNothing);
  await expectPreVotes(fixture, n2.term, rules.preVoteChangesNothing);
  await expectVote(fixture, n2, next, rules.preVoteChangesNothing);

  fixture.beginCase(
    'n1 has voted for n2, and its timer expires. n3 asks for a vote in that term, and for a pre-vote.',
  );
  fixture.checker.blame(rules.askBeforeCampaigning, rules.oneVotePerTerm);
  await expectPreVotes(fixture, next, rules.askBeforeCampaigning);
  await askForVote(fixture, n3, next);
  await expectPreVoteResult(fixture, n3, next + 1, rules.grantPreVote);
  await expectPreVoteResult(fixture, n3, next + 5, rules.grantPreVote);

  fixture.beginCase('n3 asks for a pre-vote every 50 ms, and never campaigns.');
  fixture.checker.blame(rules.preVoteChangesNothing, rules.refusalKeepsTimer);
  await expectCampaignDespite(fixture, () => askForPreVote(fixture, n3, next + 1));
  await expectCampaignDespite(fixture, () => askForPreVote(fixture, n3, next));

  fixture.beginCase('n1 is the leader. n3 asks for a pre-vote, with an up-to-date log.');
  fixture.checker.blame(rules.countPreVotes, rules.winByMajority);
  restoreDefaultResponses(fixture);
  const { term } = await elect(fixture);
  await fixture.advance(maxElectionWaitMs);
  await expectPreVoteResult(fixture, n3, term + 1, rules.protectTheLeader, 'n1 leads');

  fixture.beginCase(
    'n1 is the leader. n3 has entered a later term, and its refusal of an earlier PreVote from n1 arrives late.',
  );
  n3.term = term + 2;
  await fixture.deliver(refusalOf(n3, n3.term));
  await fixture.advance(2 * maxDelayMs);

  fixture.beginCase('n1 is deposed as leader. Then it is cut off, and later restarted.');
  await replicateLog(fixture, n2, fixture.log.known);
  cut(fixture, fixture.peers);
  await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);
  await fixture.restart();
  await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);
  n3.log = [...n2.log];
  await expectPreVoteResult(fixture, n3, n2.term + 1, rules.grantPreVote);
}

export async function comparesLogs(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  mutePeers(fixture);
  for (const { nodeLog, worse, better } of comparisonsOf(fixture)) {
    fixture.beginCase('n1 follows n2, which then crashes.');
    n2.term = Math.max(n2.term, 10);
    await replicateLog(fixture, n2, nodeLog);
    await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);
    for (const log of [...worse, ...better]) {
      n3.log = log;
      fixture.beginCase(
        `n1 has the log ${formatLog(nodeLog)}. n3 asks for a pre-vote with ${formatLog(log)}.`,
      );
      const reason = worse.includes(log) ? 'the log of n3 is less up to date' : undefined;
      await expectPreVoteResult(fixture, n3, n2.term + 1, rules.grantPreVote, reason);
    }
  }
}

export async function snapshotCancelsPreVote(fixture: Fixture, snapshot: Snapshot): Promise<void> {
  fixture.beginCase(
    'n1 asks for pre-votes, and gets a snapshot from its leader before the granted pre-votes arrive.',
  );
  const [n2, n3] = [await replicateLog(fixture, fixture.peer(2), []), fixture.peer(3)];
  mutePeers(fixture);
  await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);
  const grants = fixture.peers.map(grantOf);
  n2.log = [...snapshot.log];
  n3.log = [...snapshot.log];
  commit(fixture, n2);
  await install(fixture, n2, snapshot);
  fixture.checker.blame(rules.countPreVotes, rules.heartbeatRestartsTimer);
  await expectNoElection(fixture, rules.countPreVotes, 'n1 has heard from a leader', async () => {
    await fixture.deliver(...grants);
    await install(fixture, n2, snapshot);
    await expectPreVoteResult(
      fixture,
      n3,
      n2.term + 1,
      rules.protectTheLeader,
      'n1 has just heard from a leader',
    );
  });
}
