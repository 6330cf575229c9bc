/** Something earlier is still around when the next one of its kind begins. */

import type { Exhibit } from '../exhibit.ts';

const secondLife = (name: string): string => `replica/second-lives.test: ${name}`;

export const secondLives: readonly Exhibit[] = [
  {
    number: 140,
    title: 'a member that is removed and added again at once is never replicated to',
    note: 'The leader still plans to drop the peer after telling it of its removal.',
    file: 'raft/proposals.ts',
    find: '...kept);\n  for (const progress of leader.progress) progress.isDeparting = ',
    replace:
      '...new Set([...leader.progress, ...kept]));\n  for (const progress of leader.progress) progress.isDeparting ||= ',
    caughtBy: { rules: 'membership/added-again-before-it-was-told' },
  },
  {
    number: 141,
    title: 'relayed messages of a restarted node are treated as duplicates',
    note: 'Each life numbered its messages from 1, and the receivers remember the numbers.',
    file: 'replica/relaying/relaying-transport.ts',
    find: 'this.#nextNumber = life * numbersPerLife;',
    replace: 'this.#nextNumber = 1;',
    caughtBy: {
      stories:
        'replica/relaying.test: ' +
        'what a node sends round a broken link after it was started again is taken for new',
    },
  },
  {
    number: 142,
    title: 'a command gets the result of one with the same number in another session',
    note: 'The node was restarted while its first command was in progress. The second never runs.',
    file: 'replica/forwarded-requests.ts',
    find: '{session}/$',
    replace: '',
    caughtBy: {
      stories: secondLife(
        'commands of two sessions are two commands, though they have the same number',
      ),
    },
  },
  {
    number: 143,
    title: 'two lives of a node get the same session',
    note: 'The first opening was still in progress when the node was restarted.',
    file: 'replica/forwarded-requests.ts',
    find: '{command.owner.life} of $',
    replace: '',
    caughtBy: {
      stories: secondLife(
        'openings of two lives of a node are two sessions, though both are under way',
      ),
    },
  },
  {
    number: 144,
    title: 'a late message about an expired session ends the next session',
    note: 'For each command in progress, the node opens one more session.',
    file: 'replica/own-session.ts',
    find: 'if (this.#id === id) this.#id = null;',
    replace: 'this.#id = null;',
    caughtBy: {
      stories: secondLife('a session that is said late to have expired does not end the next one'),
    },
  },
  {
    number: 145,
    title: 'commands are numbered from 1 again in a new session',
    note: 'A command of the old session that ends frees the number of an open one.',
    file: 'replica/own-session.ts',
    find: '  opened(id: number): void {\n    this.#id = id;\n',
    replace: '  opened(id: number): void {\n    this.#id = id;\n    this.#nextSequence = 1;\n',
    caughtBy: {
      stories: secondLife('a session that is said late to have expired does not end the next one'),
    },
  },
  {
    number: 146,
    title: 'a new session drops pending results of the old one',
    note: 'Commands that took effect there end as unknown.',
    file: 'replica/own-session.ts',
    find: '  opened(id: number): void {\n    this.#id = id;\n',
    replace:
      '  opened(id: number): void {\n    this.#id = id;\n    this.#firstOpen = this.#nextSequence;\n',
    caughtBy: {
      stories: secondLife(
        'a command in doubt stays in its session, whose numbers before it are not given up',
      ),
    },
  },
  {
    number: 147,
    title: 'a command with an unknown end gets a number in the next session',
    note: 'It takes effect in both sessions.',
    file: 'replica/dispatcher.ts',
    find: 'if (isOfOldSession && hasSurelyNotHappened(request)) this.#releaseNumber(request);',
    replace: 'if (isOfOldSession) this.#releaseNumber(request);',
    caughtBy: {
      stories: secondLife(
        'a command in doubt stays in its session, whose numbers before it are not given up',
      ),
    },
  },
  {
    number: 148,
    title: 'a restarted node is assumed to be the leader',
    note: 'Commands are sent to the node that was unreachable last.',
    file: 'replica/dispatcher.ts',
    find: 'if (node === this.#leader) this.follow(node);',
    replace: 'this.follow(node);',
    caughtBy: {
      stories: secondLife(
        'a node that has lost a follower goes on giving its commands to the leader',
      ),
    },
  },
  {
    number: 149,
    title: 'a restarted node starts its election timeout before it has loaded its data',
    note: 'Only in a new cluster there is no leader that its campaign could disturb.',
    file: 'replica/ticks.ts',
    find: 'return currentTerm === 0 ?',
    replace: 'return currentTerm >= 0 ?',
    caughtBy: {
      stories: secondLife(
        'only a node of a new cluster begins to wait for a leader before it starts',
      ),
    },
  },
  {
    number: 150,
    title: 'a snapshot is saved after its replica has stopped',
    note: 'The next life of the node may already use the store.',
    file: 'replica/applier.ts',
    find: '    this.#isStopped = true;\n    this.#taking = null;\n',
    replace: '    this.#isStopped = true;\n',
    caughtBy: {
      stories: secondLife(
        'what was begun when a replica stops changes neither its machine nor its store',
      ),
    },
  },
  {
    number: 151,
    title: 'a state machine is restored after its replica has stopped',
    note: 'The store was still reading the snapshot.',
    file: 'replica/applier.ts',
    find: '    if (this.#isStopped) return;\n',
    replace: '',
    caughtBy: {
      stories: secondLife(
        'what was begun when a replica stops changes neither its machine nor its store',
      ),
    },
  },
  {
    number: 152,
    title: 'results from before a snapshot was restored count towards the limit',
    note: 'The node drops results that others still have, so their state machines diverge.',
    file: 'machine/sessions.ts',
    find: '    this.#resultBytes = 0;\n    for',
    replace: '    for',
    caughtBy: {
      stories:
        'machine/sessions.test: ' +
        'whatever comes, it does what a naive account says, on every copy, through snapshots',
    },
  },
  {
    number: 153,
    title: 'parts of two snapshots of one term are joined',
    note: 'The leader had taken a newer snapshot while it was sending the older one.',
    file: 'raft/snapshots.ts',
    find: 'receiving?.snapshot.index === snapshot.index && receiving.snapshot.term === snapshot.term;',
    replace: 'receiving?.snapshot.term === snapshot.term;',
    caughtBy: { rules: 'snapshots/replaced-by-one-of-its-term' },
  },
  {
    number: 154,
    title: 'a part of an older snapshot is sent as a part of the newer one',
    note: 'The disk was slow, and the snapshot was replaced before the part was read.',
    file: 'raft/snapshots.ts',
    find: "mode?.kind === 'snapshot' && mode.snapshot.index === snapshotIndex ?",
    replace: "mode?.kind === 'snapshot' && snapshotIndex > 0 ?",
    caughtBy: {
      stories:
        'raft/snapshots.test: ' +
        'what was read of a snapshot is not sent as a part of the newer one',
    },
  },
  {
    number: 155,
    title: 'a part of a snapshot that was read late is sent instead of the next part',
    note: 'The leader had requested the part from its disk more than once.',
    file: 'raft/snapshots.ts',
    find: ' || mode.offset !== part.offset',
    replace: '',
    caughtBy: { rules: 'snapshots/late-reading-is-not-sent' },
  },
  {
    number: 156,
    title: 'a reply about an older snapshot advances the newer one',
    note: 'The follower gets parts that it cannot use.',
    file: 'raft/snapshots.ts',
    find: '    mode.snapshot.index === message.snapshotIndex &&\n',
    replace: '',
    caughtBy: {
      stories:
        'raft/snapshots.test: ' +
        'what was read of a snapshot is not sent as a part of the newer one',
    },
  },
  {
    number: 157,
    title: 'a snapshot is restored when only an older one is durable',
    note: 'Two snapshots were received before the disk had written the first.',
    file: 'raft/durability.ts',
    find: 'if (snapshots.installing?.snapshot.index === snapshot.index)',
    replace: 'if (snapshots.installing !== null)',
    caughtBy: {
      stories:
        'raft/second-lives.test: ' +
        'a snapshot is restored when it is durable itself, and not when an older one is',
    },
  },
  {
    number: 158,
    title: 'a node takes a snapshot of the state that a received one is about to replace',
    note: 'The last entry of that snapshot is no longer in the log, and the node halts.',
    file: 'raft/snapshots.ts',
    find: 'if (snapshots.taking !== null || snapshots.installing !== null) return null;',
    replace: 'if (snapshots.taking !== null) return null;',
    caughtBy: {
      stories:
        'raft/second-lives.test: no snapshot is taken of a state that is about to be replaced',
    },
  },
  {
    number: 159,
    title: 'entries that a snapshot has replaced are truncated after it',
    note: 'Both changes came from two leaders before one write.',
    file: 'raft/durability.ts',
    find: '  durability.submittedIndex = index;\n  durability.truncateFrom = null;\n',
    replace: '  durability.submittedIndex = index;\n',
    caughtBy: {
      stories:
        'raft/second-lives.test: ' +
        'a snapshot that replaces the log leaves nothing to be truncated or acknowledged',
    },
  },
  {
    number: 166,
    title: 'a leader that gives up a forwarded command reports that it had no effect',
    note: 'The command stays in the log, and the next leader commits it.',
    file: 'replica/forwarded-requests.ts',
    find: "this.#end(request, { kind: 'unknown', reason });",
    replace: "this.#end(request, { kind: 'refused', reason });",
    caughtBy: {
      stories: secondLife(
        'a leader that gives up a command, or stops, does not say that nothing came of it',
      ),
    },
  },
  {
    number: 167,
    title: 'a node that is elected again proposes its own commands again',
    note: 'Its core still has them from its first term as leader.',
    file: 'replica/dispatcher.ts',
    find: '    if (request.attempts.some(({ to }) => to === id)) return;\n',
    replace: '',
    caughtBy: {
      stories: secondLife('a leader that leads again has its own command in the log once'),
    },
  },
  {
    number: 168,
    title: 'a node opens a session each time that it learns of a leader',
    note: 'The cluster drops sessions in use in favour of unused ones.',
    file: 'replica/dispatcher.ts',
    find: 'if (this.#session.id !== null || this.#opening !== null) return;',
    replace: 'if (this.#session.id !== null) return;',
    caughtBy: {
      stories: secondLife('while a session is being opened no other one is asked for'),
    },
  },
  {
    number: 170,
    title: "an operator's request gets the number of an open request of a client",
    note: 'Each gets the result of the other.',
    file: 'replica/controls.ts',
    find: '  #nextId = -1;',
    replace: '  #nextId = 1;',
    caughtBy: {
      stories: secondLife('what an operator is refused is not taken for what a client has asked'),
    },
  },
  {
    number: 171,
    title: 'a stopped transport continues to probe its peers',
    note: 'A probe was pending, and its timer still ran.',
    file: 'replica/relaying/relaying-transport.ts',
    find: '    this.#cancelWatch?.();\n    this.#surveyor.stop();\n  }\n',
    replace: '  }\n',
    caughtBy: {
      stories:
        'replica/relaying.test: ' +
        'a transport that has stopped says nothing, whatever it was about to do',
    },
  },
  {
    number: 172,
    title: 'a heartbeat reply that arrives after a later ack is treated as a restart',
    note: 'The follower seems to have lost entries that it has just acknowledged.',
    file: 'raft/progress.ts',
    find: '  if (round > progress.matchRound) progress.matchRound = round;\n',
    replace: '',
    caughtBy: {
      stories:
        'raft/second-lives.test: ' +
        'an answer to a heartbeat that an ack has overtaken tells of no restart',
    },
  },
  {
    number: 173,
    title: 'a learner that was away gets no time to catch up before it becomes a voter',
    note: 'It was silent for long before the change was requested, and has been restarted since.',
    file: 'raft/membership-change.ts',
    find: 'Math.min(progress?.ticksSinceContact ?? 0, catchUp.roundTicks)',
    replace: 'progress?.ticksSinceContact ?? 0',
    caughtBy: {
      stories:
        'raft/membership.test: ' +
        'a learner that was away for long is given time when it is to vote',
    },
  },
];
