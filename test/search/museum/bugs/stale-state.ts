/** Bugs in which state from an earlier incarnation, session, term or snapshot affects the next one. */

import type { SeededBug } from '../seeded-bug.ts';

const staleStateTest = (name: string): string => `replica/stale-state.test: ${name}`;

export const staleState: readonly SeededBug[] = [
  {
    number: 140,
    title: 'a member that is removed and added again at once is never replicated to',
    note: 'The leader still drops the peer once it has notified it of its removal.',
    file: 'raft/proposals.ts',
    find: '...kept);\n  for (const progress of leader.progress) progress.isDeparting = ',
    replace:
      '...new Set([...leader.progress, ...kept]));\n' +
      '  for (const progress of leader.progress) progress.isDeparting ||= ',
    caughtBy: { rules: 'membership/immediately-re-added-node-receives-the-log' },
  },
  {
    number: 141,
    title: 'relayed messages of a restarted node are treated as duplicates',
    note: 'Every incarnation numbers its messages from 1, and the receivers have already seen those numbers.',
    file: 'replica/relaying/router.ts',
    find: 'this.#nextNumber = incarnation * sequencesPerIncarnation;',
    replace: 'this.#nextNumber = 1;',
    caughtBy: {
      stories:
        'replica/relaying.test: ' +
        'relayed messages from a restarted node are not mistaken for duplicates',
    },
  },
  {
    number: 142,
    title: 'a command gets the result of one with the same sequence number in another session',
    note: 'The node was restarted while its first command was in progress. The second never runs.',
    file: 'replica/forwarded-requests.ts',
    find: '{session}/$',
    replace: '',
    caughtBy: {
      stories: staleStateTest(
        'a leader does not merge commands with equal sequence numbers from different sessions',
      ),
    },
  },
  {
    number: 143,
    title: 'two incarnations of a node get the same session',
    note: 'The first request to open a session was still pending when the node restarted.',
    file: 'replica/forwarded-requests.ts',
    find: '{command.owner.life} of $',
    replace: '',
    caughtBy: {
      stories: staleStateTest(
        'concurrent openSession commands from two incarnations of a node open separate sessions',
      ),
    },
  },
  {
    number: 144,
    title: 'a late message about an expired session ends the next session',
    note: 'For each command in progress, the node opens one more session.',
    file: 'replica/local-session.ts',
    find: 'if (this.#id === id) this.#id = null;',
    replace: 'this.#id = null;',
    caughtBy: {
      stories: staleStateTest(
        'a late sessionExpired for an old session does not close the new session',
      ),
    },
  },
  {
    number: 145,
    title: 'commands are numbered from 1 again in a new session',
    note: 'When a command of the old session completes, it releases the sequence number of a pending command.',
    file: 'replica/local-session.ts',
    find: '  recordOpened(id: number, index: LogIndex): void {\n    this.#id = id;\n',
    replace:
      '  recordOpened(id: number, index: LogIndex): void {\n    this.#id = id;\n    this.#nextSequence = 1;\n',
    caughtBy: {
      stories: staleStateTest(
        'a late sessionExpired for an old session does not close the new session',
      ),
    },
  },
  {
    number: 146,
    title: 'a new session drops pending results of the old one',
    note: 'Commands that took effect in the old session are reported with an unknown outcome.',
    file: 'replica/local-session.ts',
    find: '  recordOpened(id: number, index: LogIndex): void {\n    this.#id = id;\n',
    replace:
      '  recordOpened(id: number, index: LogIndex): void {\n    this.#id = id;\n    this.#firstOpen = this.#nextSequence;\n',
    caughtBy: {
      stories: staleStateTest(
        'a command that may have been applied is retried with its original session and sequence number after expiry',
      ),
    },
  },
  {
    number: 147,
    title: 'a command with an unknown outcome is renumbered in the next session',
    note: 'It takes effect in both sessions.',
    file: 'replica/local-session.ts',
    find: 'if (hasStaleSession && definitelyHadNoEffect(request)) this.releaseSequence(request);',
    replace: 'if (hasStaleSession) this.releaseSequence(request);',
    caughtBy: {
      stories: staleStateTest(
        'a command that may have been applied is retried with its original session and sequence number after expiry',
      ),
    },
  },
  {
    number: 148,
    title: 'a restarted node is assumed to be the leader',
    note: 'Commands are sent to the node that was unreachable last.',
    file: 'replica/dispatcher.ts',
    find: 'if (node === this.#leader) this.setLeader(node);',
    replace: 'this.setLeader(node);',
    caughtBy: {
      stories: staleStateTest(
        'a node keeps forwarding commands to the leader after losing its connection to a follower',
      ),
    },
  },
  {
    number: 149,
    title: 'a restarted node starts its election timeout before it has loaded its data',
    note: 'That is safe only in a new cluster, which has no leader that an early election could disrupt.',
    file: 'replica/ticks.ts',
    find: 'return currentTerm === 0 ?',
    replace: 'return currentTerm >= 0 ?',
    caughtBy: {
      stories: staleStateTest(
        'the first election timeout is shortened in a new cluster, but not after a restart',
      ),
    },
  },
  {
    number: 150,
    title: 'a snapshot is saved after its replica has stopped',
    note: 'The next incarnation of the node may already be using the store.',
    file: 'replica/applier.ts',
    find: '    this.#queue.isStopped = true;\n    this.#snapshots.close();\n',
    replace: '    this.#queue.isStopped = true;\n',
    caughtBy: {
      stories: staleStateTest(
        'work pending when a replica stops changes neither its state machine nor its store',
      ),
    },
  },
  {
    number: 151,
    title: 'a state machine is restored after its replica has stopped',
    note: 'The store was still reading the snapshot.',
    file: 'replica/work-queue.ts',
    find: '    if (this.isStopped) return;\n',
    replace: '',
    caughtBy: {
      stories: staleStateTest(
        'work pending when a replica stops changes neither its state machine nor its store',
      ),
    },
  },
  {
    number: 152,
    title: 'restoring a snapshot does not reset the total size of cached results',
    note: 'The node drops results that others still have, so their state machines diverge.',
    file: 'machine/sessions.ts',
    find: '    this.#resultBytes = 0;\n    for',
    replace: '    for',
    caughtBy: {
      stories:
        'machine/sessions.test: ' +
        'SessionMachine matches a reference model under random commands and snapshot restores',
    },
  },
  {
    number: 153,
    title: 'chunks of two snapshots of one term are joined',
    note: 'The leader had taken a newer snapshot while it was sending the older one.',
    file: 'raft/snapshots.ts',
    find: 'receiving?.snapshot.index === snapshot.index && receiving.snapshot.term === snapshot.term;',
    replace: 'receiving?.snapshot.term === snapshot.term;',
    caughtBy: { rules: 'snapshots/chunks-of-two-snapshots-are-not-mixed' },
  },
  {
    number: 154,
    title: 'a chunk of an older snapshot is sent as a chunk of the newer one',
    note: 'The disk was slow, and the snapshot was replaced before the chunk was read.',
    file: 'raft/snapshots.ts',
    find: "mode?.kind === 'snapshot' && mode.snapshot.index === snapshotIndex ?",
    replace: "mode?.kind === 'snapshot' && snapshotIndex > 0 ?",
    caughtBy: {
      stories:
        'raft/snapshots.test: ' +
        'a chunk read from an old snapshot is not sent as part of a newer snapshot',
    },
  },
  {
    number: 155,
    title: 'a snapshot chunk that was read late is sent instead of the next chunk',
    note: 'The leader had requested the chunk from its disk more than once.',
    file: 'raft/snapshots.ts',
    find: ' || mode.offset !== part.offset',
    replace: '',
    caughtBy: { rules: 'snapshots/duplicate-chunk-read-is-not-sent' },
  },
  {
    number: 156,
    title: 'a response about an older snapshot advances the transfer of the newer one',
    note: 'The follower gets chunks that it cannot use.',
    file: 'raft/snapshots.ts',
    find: '    mode.snapshot.index === message.snapshotIndex &&\n',
    replace: '',
    caughtBy: {
      stories:
        'raft/snapshots.test: ' +
        'a chunk read from an old snapshot is not sent as part of a newer snapshot',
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
        'raft/stale-state.test: ' +
        "a received snapshot is not restored when only an older snapshot's write has become durable",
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
        'raft/stale-state.test: a node takes no snapshot while it is installing a received one',
    },
  },
  {
    number: 159,
    title: 'a pending truncation is still written after a snapshot has replaced the log',
    note: 'The truncation and the snapshot came from two leaders before the next disk write.',
    file: 'raft/durability.ts',
    find: '  durability.submittedIndex = index;\n  durability.truncateFrom = null;\n',
    replace: '  durability.submittedIndex = index;\n',
    caughtBy: {
      stories:
        'raft/stale-state.test: ' +
        'installing a snapshot cancels pending truncations and acknowledgements',
    },
  },
  {
    number: 166,
    title: 'a leader that stops waiting for a forwarded command reports that it had no effect',
    note: 'The command stays in the log, and the next leader commits it.',
    file: 'replica/forwarded-requests.ts',
    find: "this.#end(request, { kind: 'unknown', reason });",
    replace: "this.#end(request, { kind: 'refused', reason });",
    caughtBy: {
      stories: staleStateTest(
        'a leader that times out or stops reports a pending forwarded command as unknown',
      ),
    },
  },
  {
    number: 167,
    title: 'a node that is elected again proposes its own commands again',
    note: 'Its core still has them from its first term as leader.',
    file: 'replica/dispatcher.ts',
    find: '    if (isPendingAt(request, id)) return;\n',
    replace: '',
    caughtBy: {
      stories: staleStateTest('a re-elected leader does not append its pending command twice'),
    },
  },
  {
    number: 168,
    title: 'a node opens a session each time that it learns of a leader',
    note: 'Unused sessions evict the sessions in use.',
    file: 'replica/local-session.ts',
    find: 'if (this.#id !== null || this.#isOpening) return null;',
    replace: 'if (this.#id !== null) return null;',
    caughtBy: {
      stories: staleStateTest('a node has at most one openSession request pending'),
    },
  },
  {
    number: 170,
    title: 'an administrative request gets the ID of a pending client request',
    note: 'Each gets the result of the other.',
    file: 'replica/replica.ts',
    find: "this.step(input(this.#open({ kind: 'control', onOutcome })))",
    replace:
      "{\n      this.#nextRequestId = 1;\n      this.step(input(this.#open({ kind: 'control', onOutcome })));\n    }",
    caughtBy: {
      stories: staleStateTest(
        'the rejection of a membership change is not attributed to a client request',
      ),
    },
  },
  {
    number: 171,
    title: 'a stopped transport continues to probe its peers',
    note: 'A probe was pending, and its timer still ran.',
    file: 'replica/relaying/router.ts',
    find: '    this.#cancelTimeoutCheck?.();\n    this.#prober.stop();\n  }\n',
    replace: '  }\n',
    caughtBy: {
      stories:
        'replica/relaying.test: ' +
        'a stopped relaying transport sends nothing, even with timers pending',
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
        'raft/stale-state.test: ' +
        'a heartbeat response overtaken by an ack is not mistaken for a follower restart',
    },
  },
  {
    number: 173,
    title: 'a learner that was down gets no time to catch up before its promotion',
    note: 'It was unreachable for a long time before the change was requested, and has restarted since.',
    file: 'raft/membership-change.ts',
    find: 'Math.min(progress?.ticksSinceContact ?? 0, catchUp.roundTicks)',
    replace: 'progress?.ticksSinceContact ?? 0',
    caughtBy: {
      stories:
        'raft/membership.test: ' +
        'a learner that was long unreachable is given time to catch up when promoted',
    },
  },
];
