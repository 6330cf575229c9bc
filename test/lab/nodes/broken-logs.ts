#!/usr/bin/env node
/**
 * A kafka node with a correct Raft and a seeded bug in its state machine or replies. The argument selects the bug;
 * `nothing` selects none.
 */

import assert from 'node:assert/strict';
import {
  type LogsCommand,
  LogsMachine,
  type LogsResult,
  type LogsSnapshot,
} from '../../../src/machine/logs.ts';
import { MaelstromNode } from '../../../src/maelstrom/node.ts';
import { serveWorkload } from '../../../src/maelstrom/serve-workload.ts';
import { kafka } from '../../../src/maelstrom/workloads/kafka.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';

const [mode = 'nothing'] = process.argv.slice(2);

/** The bug triggers once in this many operations. */
const period = 7;

class BrokenLogs extends LogsMachine {
  #sends = 0;
  #commits = 0;

  override apply(command: LogsCommand): LogsResult {
    if (command.kind === 'commit' && mode === 'commit-back' && ++this.#commits % 2 === 0) {
      // The seeded bug: forget the offsets that other clients had committed.
      const { logs, committed } = this.snapshot();
      const keys = new Set(command.offsets.map(([key]) => key));
      this.restore({ logs, committed: committed.filter(([key]) => !keys.has(key)) });
      return { kind: 'done' };
    }
    if (command.kind === 'send') this.#sends++;
    const result = super.apply(command);
    const isTriggered = result.kind === 'sent' && this.#sends % period === 0;
    if (isTriggered && mode === 'offset-twice' && result.offset > 0) {
      return { kind: 'sent', offset: result.offset - 1 };
    }
    if (isTriggered && mode === 'doubled') super.apply(command);
    return result;
  }

  override restore({ logs, committed }: LogsSnapshot): void {
    const isShort = mode === 'short-restore';
    super.restore({
      logs: logs.map(([key, messages, length]) => [key, messages, isShort ? length - 1 : length]),
      committed,
    });
  }
}

type Messages = {
  readonly [key: string]: readonly (readonly [offset: number, message: unknown])[];
};

/** Applies the seeded bug to the messages that a poll returns. */
function corruptMessages(
  messages: Messages,
  requestedOffsets: { readonly [key: string]: number },
): Messages {
  const entries = Object.entries(messages).map(([key, pairs]) => {
    switch (mode) {
      case 'lost':
        return [key, pairs.filter(([offset]) => offset % period !== 3)] as const;
      case 'late':
        return [key, pairs.filter(([offset]) => offset > (requestedOffsets[key] ?? 0))] as const;
      case 'reversed':
        return [key, [...pairs].reverse()] as const;
      default:
        return [key, pairs] as const;
    }
  });
  return Object.fromEntries(entries);
}

const { poll = assert.fail('kafka has no poll') } = kafka.requests;
const brokenPoll: typeof poll = {
  ...poll,
  toReply(result, body) {
    const reply = poll.toReply(result, body);
    const requestedOffsets = body['offsets'] as { readonly [key: string]: number };
    return {
      ...reply,
      msgs: corruptMessages(reply['msgs'] as Messages, requestedOffsets) as never,
    };
  },
};

const node = new MaelstromNode();
serveWorkload(
  node,
  {
    ...kafka,
    machine: { ...kafka.machine, create: () => new BrokenLogs() },
    requests: { ...kafka.requests, poll: brokenPoll },
  },
  {
    createStore: () => new MemoryStore(),
    seed: 1,
    snapshotEntries: 20,
  },
);
await node.run();
