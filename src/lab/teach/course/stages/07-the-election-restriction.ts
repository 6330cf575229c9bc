/** Stage 7: the node must vote only for candidates whose log is at least as up to date as its own. */

import type { Stage } from '../stage.ts';
import { comparisonsOf } from './fixture/candidates.ts';
import {
  askForVote,
  campaignAsPeer,
  elect,
  expectCampaign,
  expectCampaignDespite,
  expectFullTimeoutAfterStepDown,
  expectVote,
  leadForLong,
} from './fixture/elections.ts';
import type { Fixture } from './fixture/fixture.ts';
import { cut, heal, propose } from './fixture/followers.ts';
import { replicateLog } from './fixture/leaders.ts';
import { formatLog } from './fixture/messages.ts';
import { longLog, withSetups } from './fixture/setups.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';
import { write } from './fixture/store.ts';
import * as rules from './rules/index.ts';

async function comparesLogs(fixture: Fixture): Promise<void> {
  const n3 = fixture.peer(3);
  for (const { nodeLog, worse, better } of comparisonsOf(fixture)) {
    fixture.beginCase('n1 follows n2, which then crashes.');
    await replicateLog(fixture, fixture.peer(2), nodeLog);
    // Let the node's election timer expire first. After that, recent contact with a leader is no longer a reason to
    // reject a candidate, so any rejection is due to the log comparison.
    await expectCampaign(fixture);
    for (const log of [...worse, ...better]) {
      n3.log = log;
      fixture.beginCase(
        `n1 has the log ${formatLog(nodeLog)}. n3 campaigns with ${formatLog(log)}.`,
      );
      const mustGrant = better.includes(log) ? rules.voteForUpToDate : undefined;
      const term = await campaignAsPeer(fixture, n3, mustGrant);
      fixture.annotate('n3 requests a vote again in the same term.');
      await askForVote(fixture, n3, term);
    }
  }
}

async function keepsItsVote(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n3 campaigns with an outdated log. Then n2 campaigns in the same term with an up-to-date log.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  n3.log = fixture.logOf([1, 1]);
  const term = await campaignAsPeer(fixture, n3);
  await askForVote(fixture, n2, term - 1);
  await expectVote(fixture, n2, term, rules.refusalKeepsVote);
}

async function votesOnceForAnyLog(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase(
    'n1 has voted for n2. n3 requests a vote in the same term, with a more up-to-date log.',
  );
  const old = n3.log;
  n3.log = [...n2.log, { term: fixture.term - 1, command: null }];
  await askForVote(fixture, n3, fixture.term);
  fixture.beginCase(
    'n1 campaigns. n3 requests a vote in the same term, with a more up-to-date log.',
  );
  await askForVote(fixture, n3, (await expectCampaign(fixture)).term);
  n3.log = old;
}

async function keepsItsTimer(fixture: Fixture): Promise<void> {
  fixture.beginCase('n3 has an outdated log and cannot win, but keeps starting new elections.');
  await expectCampaignDespite(fixture, () =>
    askForVote(fixture, fixture.peer(3), fixture.term + 2),
  );
}

async function comparesWithCurrentLog(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase("A leader has replaced the last entries of n1's log, which is now shorter.");
  n3.log = fixture.log.known;
  await replicateLog(fixture, n2, fixture.logOf([1, fixture.term + 1]));
  await expectCampaign(fixture);
  await campaignAsPeer(fixture, n3);
  await campaignAsPeer(fixture, n2, rules.voteForUpToDate);

  fixture.beginCase('n1 has appended an entry as the leader. n3 campaigns without that entry.');
  n3.log = [...n2.log];
  await elect(fixture);
  cut(fixture, [n3]);
  await propose(fixture, write(1, 1));
  n2.term = fixture.term + 1;
  fixture.annotate(`n2 has entered term ${n2.term}.`);
  await expectCampaign(fixture);
  await campaignAsPeer(fixture, n3);
}

async function refusesAsLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 has been the leader for a long time. n3 campaigns in a later term, with an empty log.',
  );
  const n3 = fixture.peer(3);
  heal(fixture);
  await leadForLong(fixture);
  cut(fixture, [n3]);
  n3.log = [];
  const [askedMs, term] = [fixture.nowMs, fixture.term + 1];
  // A leader is allowed to ignore this RequestVote, in which case there is nothing more to check.
  if ((await askForVote(fixture, n3, term))?.term !== term) return;
  heal(fixture);
  await expectFullTimeoutAfterStepDown(fixture, askedMs);
}

export const restrictionCheck: Check = {
  nodes: 3,
  cases: [
    comparesLogs,
    keepsItsVote,
    votesOnceForAnyLog,
    keepsItsTimer,
    comparesWithCurrentLog,
    refusesAsLeader,
  ],
};

export const electionRestriction: Stage = stageOf(
  {
    number: 7,
    title: 'The election restriction',
    page: '07-the-election-restriction.md',
    isOptional: false,
  },
  [restrictionCheck, ...withSetups([longLog], [restrictionCheck])],
);
