/** The grader's rules for terms, votes, elections and heartbeats: stages 2 to 4. */

import type { StageRule } from './rule.ts';

export const answerRequests: StageRule = {
  name: 'answer-requests',
  stage: 2,
  text: 'A node answers every request from a peer, even when it refuses.',
  harm: 'The sender cannot tell a refusal from a lost message, so it never learns of the later term. Meanwhile, its clients get no answer.',
  paper: '§5.1',
  guide: 'guide/02-terms-and-elections.md#an-election',
  hints: [
    'Follow each path through your handler. Does each path send a response?',
    "The answer goes to the sender of the request, and its `in_reply_to` is the request's `msg_id`.",
  ],
};

export const adoptHigherTerm: StageRule = {
  name: 'adopt-higher-term',
  stage: 2,
  text: 'A node that sees a later term adopts it at once, whether it then accepts the message or not.',
  harm: 'The node stays in a stale term. It accepts a deposed leader, and acknowledges writes that get lost.',
  paper: '§5.1',
  guide: 'guide/02-terms-and-elections.md#terms-are-rafts-clock',
  hints: [
    'Compare the terms before you look at anything else in the message.',
    'Copy the term from the message instead of incrementing yours: it may be several terms ahead. Then build the response.',
  ],
};

export const refuseStaleTerm: StageRule = {
  name: 'refuse-stale-term',
  stage: 2,
  text: 'A node refuses its vote to a candidate from an earlier term.',
  harm: "The node no longer knows how it voted in the earlier term, so it may vote twice in that term. Two leaders can then be elected, and overwrite each other's writes.",
  paper: '§5.1',
  guide: 'guide/02-terms-and-elections.md#terms-are-rafts-clock',
  hints: [
    "Handle three cases: the request's term is later than yours, equal, or earlier.",
    'Refuse a request from an earlier term even if you have not voted, or have voted for this candidate.',
  ],
};

export const termsNeverDecrease: StageRule = {
  name: 'terms-never-decrease',
  stage: 2,
  text: "Every message carries the sender's current term, which never decreases.",
  harm: "A stale node never learns the current term, or a node votes again in an old term. Two leaders then overwrite each other's writes.",
  paper: '§5.1',
  guide: 'guide/02-terms-and-elections.md#terms-are-rafts-clock',
  hints: [
    'Look at each place that sets `currentTerm`. Can the new value be smaller?',
    'A refusal carries your own term, and not that of the request.',
  ],
};

export const grantVote: StageRule = {
  name: 'grant-vote',
  stage: 2,
  text: 'A node grants its vote to the first candidate that asks in a term.',
  harm: 'No candidate wins, so no client is served.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#an-election',
  hints: [
    'What is `votedFor` before the first vote, and does your condition accept that value?',
    'Two empty logs are equally up to date.',
  ],
};

export const oneVotePerTerm: StageRule = {
  name: 'one-vote-per-term',
  stage: 2,
  text: 'A node votes for at most one candidate in a term.',
  harm: 'Two candidates win the same term. They store different commands at the same log index, and an acknowledged write is lost.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
  hints: [
    'Do you set `votedFor` when you grant a vote, and check it before you grant another?',
    'Only a later term clears `votedFor`. A message from the same term, a role change or elapsed time must not clear it.',
    'Compare the full node IDs: n2 is not n20.',
  ],
};

export const repeatVote: StageRule = {
  name: 'repeat-vote',
  stage: 2,
  text: 'A node grants its vote again if the same candidate repeats its request in the same term.',
  harm: 'A single lost RequestVote response can make an election fail, and clients must wait for the next one.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
  hints: [
    'The first response may have been lost. Granting the same candidate again is safe, because it is still one vote.',
    'Read step 2 of RequestVote in Figure 2: it accepts two values of `votedFor`.',
  ],
};

export const newTermNewVote: StageRule = {
  name: 'new-term-new-vote',
  stage: 2,
  text: 'A vote applies to one term. In a later term, the node can vote again.',
  harm: 'After one split vote nobody can win again, and no client is served.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#terms-are-rafts-clock',
  hints: [
    'What else must change when `currentTerm` changes?',
    'Adopt the term and clear the vote first. Decide on the request afterwards.',
  ],
};

export const electionTimeout: StageRule = {
  name: 'election-timeout',
  stage: 3,
  text: 'A follower or candidate starts an election when its election timeout (150 to 2,000 ms) passes without a message from a leader.',
  harm: 'If the node never starts an election, a crashed leader is never replaced. If it starts elections too often, every leader is soon deposed. In both cases, clients are not served.',
  paper: '§5.2',
  guide: 'guide/09-time.md#how-long-to-wait-for-a-leader',
  hints: [
    'Compare a deadline with `now` at each tick. `now` is in milliseconds, and is the only clock that your node may use.',
    'The election timer runs for followers and for candidates, including a deposed leader. Starting an election resets it.',
  ],
};

export const campaignInNewTerm: StageRule = {
  name: 'campaign-in-new-term',
  stage: 3,
  text: 'A candidate starts each election in a new term, later than any term that it has been in.',
  harm: 'Nodes have already voted in the old term, so the election fails or produces a second leader for that term.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#an-election',
  hints: [
    'What does a candidate do first, before it votes for itself?',
    'A candidate that times out starts a whole new election. Build the request after you have raised the term.',
  ],
};

export const askEveryone: StageRule = {
  name: 'ask-everyone',
  stage: 3,
  text: 'A candidate sends RequestVote to every other node, with its own ID as `candidateId`.',
  harm: 'If the candidate asks only nodes that are down, no leader is elected and no client is served, even though a majority is running.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#an-election',
  hints: [
    'The peers are all nodes in `node_ids` except your own `node_id`.',
    'Send all requests at once. Do not wait for one answer before you ask the next node.',
  ],
};

export const randomTimeouts: StageRule = {
  name: 'random-timeouts',
  stage: 3,
  text: 'A node chooses a new random election timeout each time it resets its timer, and different nodes choose different timeouts.',
  harm: 'After a split vote, the candidates time out together and split the vote again. No leader is elected, so no client is served.',
  paper: '§5.2',
  guide: 'guide/09-time.md#how-long-to-wait-for-a-leader',
  hints: [
    'Where do you choose the timeout: once, or whenever the timer is reset?',
    'Seed your generator once, with the `seed` from `init`. Use a range that is at least 100 ms wide.',
  ],
};

export const voteForYourself: StageRule = {
  name: 'vote-for-yourself',
  stage: 3,
  text: 'A candidate votes for itself, and so for nobody else in that term.',
  harm: "The candidate votes both for itself and for a rival, so two nodes can win one term and overwrite each other's writes.",
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
  hints: [
    'You count your own vote. Do you also record it?',
    'Set `votedFor` after you have entered the new term, because entering a term clears it. Keep it when you win.',
  ],
};

export const winByMajority: StageRule = {
  name: 'win-by-majority',
  stage: 3,
  text: 'A candidate becomes leader only when more than half of all nodes have voted for it.',
  harm: 'Both sides of a partition elect a leader, and the writes of one side get lost.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
  hints: [
    'Work out how many votes your code requires in clusters of 3, 4 and 5 nodes. It must be 2, 3 and 3, including your own vote.',
    'Compute the majority from the cluster size, not from the number of peers or responses. Count only granted votes.',
  ],
};

export const countVotersOnce: StageRule = {
  name: 'count-voters-once',
  stage: 3,
  text: 'A vote counts once, however often it arrives.',
  harm: "A candidate wins with the votes of only a minority. Two leaders of the same term then overwrite each other's writes.",
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
  hints: [
    'The network may deliver a message twice.',
    'A vote counter does not record which nodes have voted.',
  ],
};

export const countCurrentVotes: StageRule = {
  name: 'count-current-votes',
  stage: 3,
  text: 'A vote counts only in its own term, and only while the node still campaigns in that term.',
  harm: "Late votes from an earlier election make the node the leader of a term that it has not won. Two leaders then overwrite each other's writes.",
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#2-a-vote-that-comes-late',
  hints: [
    'A response may arrive after its election is over. How can you tell?',
    "Compare the response's term with yours, and begin each election with only your own vote.",
    'Look at your role, too: a follower counts no votes. A candidate that hears from the leader of its term is a follower from then on.',
  ],
};

export const announceVictory: StageRule = {
  name: 'announce-victory',
  stage: 3,
  text: 'A candidate that receives the votes of a majority becomes leader, and immediately sends AppendEntries to every other node.',
  harm: 'Either no candidate ever wins, or the other nodes time out and depose the winner. Meanwhile, clients are not served.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#an-election',
  hints: [
    'Count your own vote, and do not wait for nodes that have not answered. Tell voters apart by their full node IDs.',
    "A new leader's first AppendEntries needs no entries, and does not wait for a timer.",
  ],
};

export const stepDown: StageRule = {
  name: 'step-down',
  stage: 3,
  text: 'A candidate that sees a later term, in a request or in a response, becomes a follower.',
  harm: "The node acts as leader of a stale term, or of a term that it did not win, and overwrites the real leader's writes.",
  paper: '§5.1',
  guide: 'guide/02-terms-and-elections.md#terms-are-rafts-clock',
  hints: [
    'Responses carry a term, too. Do you check it?',
    'A later term changes three things: the term, the vote and the role. A follower counts no votes.',
  ],
};

export const voteRestartsTimer: StageRule = {
  name: 'vote-restarts-timer',
  stage: 3,
  text: 'A node resets its election timer when it grants a vote.',
  harm: 'The node campaigns against the candidate that it has just voted for, and clients must wait for another election.',
  paper: '§5.2',
  guide: 'guide/09-time.md#how-long-to-wait-for-a-leader',
  hints: [
    'Figure 2 names two events that keep a follower from becoming a candidate.',
    'The new election deadline is computed from `now`, and is at least 150 ms away.',
  ],
};

export const refusalKeepsTimer: StageRule = {
  name: 'refusal-keeps-timer',
  stage: 3,
  text: 'A node does not reset its election timer when it refuses a candidate, or when it hears from a deposed leader.',
  harm: 'A node that cannot win keeps the others from campaigning, and no client is served.',
  paper: '§5.2',
  guide: 'guide/09-time.md#how-long-to-wait-for-a-leader',
  hints: [
    'List the places that reset your timer. Is one of them reached before you know whether you accept the message?',
    'A follower resets the timer only when it grants a vote or hears from the current leader. Seeing a later term is not enough.',
    'Compute the new deadline from `now`. If you add to the old deadline, repeated resets push it far into the future.',
  ],
};

export const sendHeartbeats: StageRule = {
  name: 'send-heartbeats',
  stage: 4,
  text: 'A leader sends AppendEntries to every follower at least every 100 ms, even when it has no new entries.',
  harm: 'Followers assume that the leader has crashed, and start elections. Clients are not served during those elections.',
  paper: '§5.2',
  guide: 'guide/09-time.md#how-long-to-wait-for-a-leader',
  hints: [
    'A leader needs a separate heartbeat timer, much shorter than the election timeout.',
    'Reset the heartbeat timer after each round, and keep sending to followers that do not respond.',
  ],
};

export const leaderKeepsLeading: StageRule = {
  name: 'leader-keeps-leading',
  stage: 4,
  text: 'A leader that can communicate with a majority remains leader until it sees a later term.',
  harm: 'A healthy cluster keeps holding elections, and client requests fail during each of them.',
  paper: '§5.2',
  guide: 'guide/09-time.md#how-long-to-wait-for-a-leader',
  hints: [
    'Which roles have an election timer?',
    'A late vote or a message from an earlier term changes nothing for a leader.',
  ],
};

export const acceptLeader: StageRule = {
  name: 'accept-leader',
  stage: 4,
  text: 'A node accepts the leader of its own or a later term, regardless of which candidate it voted for.',
  harm: 'The leader cannot replicate to this follower. If several followers reject the leader, no write can be committed.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#terms-are-rafts-clock',
  hints: [
    'A request is stale only if its term is earlier than yours, not if the terms are equal.',
    'Index 0 with term 0 denotes the position before the first entry. Every log matches at that position, even an empty log.',
  ],
};

export const heartbeatRestartsTimer: StageRule = {
  name: 'heartbeat-restarts-timer',
  stage: 4,
  text: 'Every AppendEntries from the current leader resets the election timer, even if it fails the consistency check.',
  harm: 'The node deposes a healthy leader, and clients wait for an election.',
  paper: '§5.2',
  guide: 'guide/09-time.md#how-long-to-wait-for-a-leader',
  hints: [
    'Which paths through your handler reach the line that resets the timer?',
    'Reset the election timer right after checking the term, before you look at the log or at `entries`.',
  ],
};

export const refuseStaleLeader: StageRule = {
  name: 'refuse-stale-leader',
  stage: 4,
  text: 'A node refuses AppendEntries from an earlier term, and changes nothing because of it.',
  harm: "If the node accepts a deposed leader's request, acknowledged writes are overwritten. If the request makes the node step down, it interrupts an election or a healthy leader, and clients must wait.",
  paper: '§5.1',
  guide: 'guide/02-terms-and-elections.md#terms-are-rafts-clock',
  hints: [
    'This is step 1 of AppendEntries in Figure 2.',
    'Answer with `success: false` and your own term, and return before you touch the log.',
  ],
};

export const candidateYields: StageRule = {
  name: 'candidate-yields',
  stage: 4,
  text: 'A candidate that hears from the leader of its own term becomes a follower.',
  harm: 'The node acts as if its term had no leader: it rejects the elected leader or keeps campaigning, so its clients are not served.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#an-election',
  hints: [
    "The leader's term equals the candidate's term, so your code that handles a later term does not run.",
    'Become a follower, but keep `votedFor`. Votes that arrive afterwards do not count.',
  ],
};

export const leaderStepsDown: StageRule = {
  name: 'leader-steps-down',
  stage: 4,
  text: 'A leader that sees a later term, in a request or in a response, becomes a follower, and resets its election timer.',
  harm: 'If the deposed leader keeps leading, it overwrites the writes of the new leader. If it campaigns immediately, it deposes the new leader, and clients must wait for an election.',
  paper: '§5.1',
  guide: 'guide/02-terms-and-elections.md#terms-are-rafts-clock',
  hints: [
    'Look at the term of every response, before you look at `success`.',
    'A later term also changes the role. Do you check the role before sending heartbeats?',
    "A leader's election deadline was last set before it won, so that deadline may have passed. Reset the timer when you step down.",
  ],
};
