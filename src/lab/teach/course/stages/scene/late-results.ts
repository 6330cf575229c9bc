/** Tests responses that reach the node only after its term has changed, in every form that the wire format allows. */

import type { Message } from '../../../../check/wire/violation.ts';
import { indexFromOne, keepRunning } from '../../../../check/wire/wire-rules.ts';
import * as rules from '../rules/index.ts';
import { elect, expectCampaign, expectVictory, voteOf } from './elections.ts';
import { expectReplicated, propose } from './followers.ts';
import { append, makeLeader, replicateLog } from './leaders.ts';
import { type Body, is } from './messages.ts';
import { type Fixture, replyTo } from './scene.ts';
import type { Check } from './stage-of.ts';
import { write } from './store.ts';
import { rulesBefore } from './symptoms.ts';
import { maxDelayMs, timeoutForSteps } from './timing.ts';

type RequestType = 'RequestVote' | 'AppendEntries' | 'InstallSnapshot' | 'PreVote';

/** The node's role when the responses arrive. */
type Role = 'follows' | 'campaigns' | 'leads' | 'has been restarted and leads';

interface ResponseVariant {
  /**
   * How the peer responds. `stale` means that the request itself was delayed, so the peer rejects it with the node's
   * current term.
   */
  readonly verdict: 'accepted' | 'refused' | 'stale';
  readonly hasOptionalFields: boolean;
}

/** One response variant for each of the peers n2 to n7. */
const responseVariants: readonly ResponseVariant[] = (
  ['accepted', 'refused', 'stale'] as const
).flatMap((verdict) => [false, true].map((hasOptionalFields) => ({ verdict, hasOptionalFields })));

function resultOf(
  request: Body,
  { verdict, hasOptionalFields }: ResponseVariant,
  currentTerm: number,
): Body {
  const isAccepted = verdict === 'accepted';
  const term = verdict === 'stale' ? currentTerm : request['term'];
  const result = { type: `${request.type}Result`, term };
  if (request.type === 'InstallSnapshot') return result;
  if (!is(request, 'AppendEntries')) return { ...result, voteGranted: isAccepted };
  const { prevLogIndex, entries } = request;
  const optional = isAccepted
    ? { matchIndex: prevLogIndex + entries.length }
    : { conflictTerm: null, conflictIndex: Math.max(1, prevLogIndex) };
  return { ...result, success: isAccepted, ...(hasOptionalFields ? optional : {}) };
}

/** Waits for the node to send `type` requests, which the peers leave unanswered. Returns the request to each peer. */
async function unansweredRequests(
  fixture: Fixture,
  type: RequestType,
): Promise<(Message | undefined)[]> {
  const { peers, trace } = fixture;
  const start = trace.length;
  for (const peer of peers) {
    peer.votesAfterTerm = 0;
    peer.respond = (request) => (request.type === type ? null : peer.defaultResponse(request));
  }
  // Do not wait for a request to n2: it already has the node's log, so it would never be sent an InstallSnapshot.
  await fixture.until(
    () => peers.slice(1).every(({ lastByType }) => lastByType.has(type)),
    timeoutForSteps(30),
  );
  for (const peer of peers) {
    peer.votesAfterTerm = Number.POSITIVE_INFINITY;
    peer.respond = (request) => peer.defaultResponse(request);
  }
  await fixture.drain();
  trace.rewind(start);
  return peers.map(({ lastByType }) => lastByType.get(type)?.message);
}

async function getsLateResults(fixture: Fixture, type: RequestType, role: Role): Promise<void> {
  const { peers, checker } = fixture;
  const n2 = fixture.peer(2);
  fixture.beginCase(
    `n1 sends ${type} to its 6 peers. The responses arrive only in a later term, when n1 ${role}.`,
  );
  for (const peer of peers) peer.log = [];
  await replicateLog(fixture, n2, fixture.logOf([1, 1, 1, 1, 1, 1]));
  const requests = await unansweredRequests(fixture, type);
  n2.term = Number(requests.at(-1)?.body['term'] ?? n2.term);
  fixture.annotate(`n1 has sent ${type} with term ${n2.term}, and has received no response.`);
  makeLeader(fixture, n2, fixture.logOf([1])).add(null);
  fixture.annotate('n2 appends a no-op, which replaces the last entries of n1.');
  await append(fixture, n2, fixture.at(1));

  if (role === 'has been restarted and leads') await fixture.restart();
  const campaign = role === 'campaigns' ? await expectCampaign(fixture) : null;
  if (role.endsWith('leads')) await elect(fixture);
  const { term } = fixture;
  const results = responseVariants.flatMap((variant, at) => {
    const request = requests[at];
    return request === undefined ? [] : [replyTo(request, resultOf(request.body, variant, term))];
  });
  checker.blame(rules.ignoreOldResults, keepRunning, indexFromOne, ...rulesBefore(7));
  fixture.annotate(
    `The responses arrive. n6 and n7 have received the request only in term ${term}, and refuse it.`,
  );
  // Deliver the responses one at a time, so that if one crashes the node, the failure trace ends with that response.
  for (const result of results) await fixture.deliver(result);

  if (campaign !== null) {
    // Grant just enough votes, including those of n6 and n7, whose stale rejections the node must have ignored.
    await fixture.deliver(...peers.slice(-3).map((peer) => voteOf(peer)));
    await expectVictory(fixture, campaign);
  }
  await fixture.advance(maxDelayMs);
  if (fixture.terms.leaderTerm === null) return;
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.ignoreOldResults);
}

/** Returns one check per role, in which the node receives responses to its `type` requests from an earlier term. */
export function lateResultChecks(
  type: RequestType,
  roles: readonly Role[] = ['follows', 'campaigns', 'leads'],
): Check[] {
  return roles.map((role) => ({
    nodes: 1 + responseVariants.length,
    cases: [(fixture) => getsLateResults(fixture, type, role)],
  }));
}
