/** Bugs that treat delayed messages as lost, which makes a slow link slower. */

import type { SeededBug } from '../seeded-bug.ts';

const largeCommand = (name: string): string => `cluster/replica/large-commands.test: ${name}`;

export const slowLinks: readonly SeededBug[] = [
  {
    number: 160,
    title: 'entries in transit on a slow link are retransmitted',
    note: 'Each copy delays the response that would stop the retransmissions.',
    file: 'raft/progress.ts',
    find: 'if (mode.inflightBytes > smallPayloadBytes) becomeProbe(progress, nextIndex, true);',
    replace: 'if (mode.inflightBytes < 0) becomeProbe(progress, nextIndex, true);',
    caughtBy: {
      stories: 'raft/slow-links.test: entries in transit on a slow link are not retransmitted',
    },
  },
  {
    number: 161,
    title: 'a response to an earlier append is treated as the response to a probe',
    note: 'All later entries are retransmitted, although they are in flight.',
    file: 'raft/replication.ts',
    find: "const isProbePending = mode.kind === 'probe' && mode.isBare && matchIndex < nextIndex - 1;",
    replace: "const isProbePending = mode.kind === 'probe' && mode.isBare && nextIndex === 0;",
    caughtBy: {
      stories: 'raft/slow-links.test: entries in transit on a slow link are not retransmitted',
    },
  },
  {
    number: 162,
    title: 'a snapshot chunk in transit on a slow link is retransmitted',
    note: 'It is sent again after each election timeout, until the slow link has delivered it.',
    file: 'raft/snapshots.ts',
    find: "const isInTransit = mode.phase === 'sent' && ticksSinceAnswer >= mode.ticks / 2;",
    replace: "const isInTransit = mode.phase === 'sent' && ticksSinceAnswer < 0;",
    caughtBy: {
      stories:
        'raft/slow-links.test: a snapshot chunk in transit on a slow link is not retransmitted',
    },
  },
  {
    number: 163,
    title: 'a large command is forwarded again although the leader has it',
    note: 'A burst of commands causes several times its size in traffic.',
    file: 'cluster/replica/cluster-send-policy.ts',
    find: 'if (!this.isLarge(request) ||',
    replace: 'if (request.bytes >= 0 ||',
    caughtBy: {
      stories: largeCommand(
        'a large command is retransmitted only if a status poll shows that the leader lacks it',
      ),
    },
  },
  {
    number: 164,
    title: 'small commands wait behind all large ones',
    note: 'A burst is sent at once, and fills the links and the log.',
    file: 'cluster/replica/send-queues.ts',
    find: 'item.bytes <= smallCommandBytes || this.#queueOf(item).tryAcquire(item);',
    replace: 'item.bytes > 0 || this.#queueOf(item).tryAcquire(item);',
    caughtBy: {
      stories: largeCommand(
        'at 100 MB/s large forwarded commands are sent once, and small commands overtake them',
      ),
    },
  },
  {
    number: 165,
    title: 'a link that is transferring a long message is treated as broken',
    note: 'Later messages are relayed, over two links instead of one.',
    file: 'replica/relaying/failure-detector.ts',
    find: '    return nowMs < this.#congestedUntilMs;\n',
    replace: '    return nowMs < 0;\n',
    caughtBy: {
      stories:
        'replica/relaying.test: a link that is busy with a large message is not treated as broken or routed around',
    },
  },
  {
    number: 169,
    title: 'an abandoned large command blocks the commands queued behind it',
    note: 'It keeps its place in the queue, but never leaves it.',
    file: 'cluster/replica/send-queues.ts',
    find: '  end(item: Item): void {\n    this.#waiting.delete(item);\n',
    replace: '  end(item: Item): void {\n',
    caughtBy: {
      stories: largeCommand(
        'a large command that timed out in the send queue does not block later commands',
      ),
    },
  },
];
