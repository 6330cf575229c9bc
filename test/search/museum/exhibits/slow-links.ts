/** What is only late is taken for lost, so that a slow link becomes slower. */

import type { Exhibit } from '../exhibit.ts';

const largeCommand = (name: string): string => `replica/large-commands.test: ${name}`;

export const slowLinks: readonly Exhibit[] = [
  {
    number: 160,
    title: 'entries that are on a slow link are sent again',
    note: 'Each copy delays the reply that would stop the repetition.',
    file: 'raft/progress.ts',
    find: 'if (mode.inflightBytes > lightBytes) becomeProbe(progress, nextIndex, true);',
    replace: 'if (mode.inflightBytes < 0) becomeProbe(progress, nextIndex, true);',
    caughtBy: { stories: 'raft/slow-links.test: what is on a slow link is not sent again' },
  },
  {
    number: 161,
    title: "a reply to an earlier append is treated as one to a probe of the follower's log",
    note: 'Everything after it is sent again, although it is in flight.',
    file: 'raft/replication.ts',
    find: "const isAsked = mode.kind === 'probe' && mode.isBare && matchIndex < nextIndex - 1;",
    replace: "const isAsked = mode.kind === 'probe' && mode.isBare && nextIndex === 0;",
    caughtBy: { stories: 'raft/slow-links.test: what is on a slow link is not sent again' },
  },
  {
    number: 162,
    title: 'a part of a snapshot that is on a slow link is sent again',
    note: 'It is sent again after each election timeout, until the slow link has delivered it.',
    file: 'raft/snapshots.ts',
    find: "const isOnItsWay = mode.phase === 'sent' && ticksSinceAnswer >= mode.ticks / 2;",
    replace: "const isOnItsWay = mode.phase === 'sent' && ticksSinceAnswer < 0;",
    caughtBy: {
      stories:
        'raft/slow-links.test: a part of a snapshot that is on a slow link is not sent again',
    },
  },
  {
    number: 163,
    title: 'a large command is forwarded again although the leader has it',
    note: 'A burst of commands uses several times its size.',
    file: 'replica/dispatcher.ts',
    find: 'if (given !== undefined && request.bytes > lightBytes &&',
    replace: 'if (given !== undefined && request.bytes < 0 &&',
    caughtBy: {
      stories: largeCommand(
        'a large command is asked for, and sent again only when the leader does not have it',
      ),
    },
  },
  {
    number: 164,
    title: 'small commands wait behind all large ones',
    note: 'A burst is sent at once, and fills the links and the log.',
    file: 'replica/send-queues.ts',
    find: 'item.bytes <= lightBytes || this.#queueOf(item).take(item);',
    replace: 'item.bytes > 0 || this.#queueOf(item).take(item);',
    caughtBy: {
      stories: largeCommand(
        'at 100 MB/s a burst through a follower is sent once, and small commands pass it',
      ),
    },
  },
  {
    number: 165,
    title: 'a link that is transferring a long message is treated as broken',
    note: 'Later messages are relayed, over two links instead of one.',
    file: 'replica/relaying/failure-detector.ts',
    find: '    return nowMs < this.#heldUpUntilMs;\n',
    replace: '    return nowMs < 0;\n',
    caughtBy: {
      stories:
        'replica/relaying.test: a link that carries a long message is neither doubted nor left',
    },
  },
  {
    number: 169,
    title: 'a large command that was given up blocks all that wait behind it',
    note: 'It keeps its place in the queue, but never leaves it.',
    file: 'replica/send-queues.ts',
    find: '  end(item: Item): void {\n    this.#waiting.delete(item);\n',
    replace: '  end(item: Item): void {\n',
    caughtBy: {
      stories: largeCommand(
        'a large command that was given up while it waited holds up none after it',
      ),
    },
  },
];
