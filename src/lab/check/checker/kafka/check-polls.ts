/**
 * Checks single polls: the messages must begin at the requested offset, increase, and have no gaps.
 *
 * An offset is known to hold a message if any client ever saw one there. Logs are append-only, so a poll that returns a
 * higher offset must not skip that message.
 *
 * As in Maelstrom, a poll's first offset is checked only if the client continues right after the last offset that it
 * received. A client that was just assigned a key may be given later messages, such as those after the committed
 * offset. For linearizable logs, the first offset is always checked.
 */

import type { KafkaFindings } from './anomaly.ts';
import type { KeyLog } from './log.ts';
import type { KafkaOperation, Placed } from './operation.ts';

export interface PollRules {
  /** Whether every poll must start at the requested offset, even if it does not continue the client's previous poll. */
  readonly linearizable: boolean;
  /** Whether a log's offsets must be consecutive. */
  readonly contiguous: boolean;
}

export function checkPolls(
  operations: readonly KafkaOperation[],
  logs: ReadonlyMap<string, KeyLog>,
  rules: PollRules,
  findings: KafkaFindings,
): void {
  /** The offset after the last one that each client received, by client and key. */
  const continuations = new Map<string, number>();
  for (const [position, operation] of operations.entries()) {
    if (operation.f !== 'poll') continue;
    for (const [key, messages] of operation.messages) {
      const log = logs.get(key);
      const last = messages.at(-1);
      if (log === undefined || last === undefined) continue;
      const reader = `${operation.process} ${key}`;
      const from = operation.asked.get(key);
      const continues = from !== undefined && from === continuations.get(reader);
      continuations.set(reader, last.offset + 1);
      const polled = { messages, log, position, rules };
      if (continues || rules.linearizable || rules.contiguous)
        checkFirstOffset(polled, from, findings);
      checkConsecutiveOffsets(polled, findings);
    }
  }
}

/** The messages of one key in a poll. */
interface PolledMessages {
  readonly messages: readonly Placed[];
  readonly log: KeyLog;
  /** The poll's position among all operations. */
  readonly position: number;
  readonly rules: PollRules;
}

function checkFirstOffset(
  polled: PolledMessages,
  from: number | undefined,
  findings: KafkaFindings,
): void {
  const { messages, log, position } = polled;
  const { key } = log;
  const first = messages[0]?.offset ?? 0;
  const name = 'poll-nonmonotonic-external';
  if (from === undefined) {
    const problem = `A received key ${key}, which it had not requested`;
    findings.add({ name, key, operations: [position], problem });
    return;
  }
  const problem = `A polled key ${key} from offset ${from}, but the response begins at ${first}`;
  if (first < from) findings.add({ name, key, operations: [position], problem });
  else checkSkip('poll-skip-external', { from, to: first, problem }, polled, findings);
}

function checkConsecutiveOffsets(polled: PolledMessages, findings: KafkaFindings): void {
  const { messages, log, position } = polled;
  const { key } = log;
  for (const [it, { offset: to }] of messages.entries()) {
    const before = messages[it - 1]?.offset;
    if (before === undefined) continue;
    const problem = `A received offset ${to} of key ${key} after offset ${before}`;
    if (to > before) {
      checkSkip('poll-skip-internal', { from: before + 1, to, problem }, polled, findings);
    } else {
      const name = 'poll-nonmonotonic-internal';
      findings.add({ name, key, operations: [position], problem });
    }
  }
}

/** Reports a skip if a message is known to exist at an offset in [from, to). */
function checkSkip(
  name: 'poll-skip-internal' | 'poll-skip-external',
  { from, to, problem }: { readonly from: number; readonly to: number; readonly problem: string },
  { log, position, rules }: PolledMessages,
  findings: KafkaFindings,
): void {
  if (from >= to) return;
  const { key } = log;
  const skipped = log.nextKnown(from);
  if (skipped !== undefined && skipped < to) {
    const sighting = log.sightingAt(skipped);
    findings.add({
      name,
      key,
      operations: [position, ...(sighting === undefined ? [] : [sighting.operation])],
      problem: `${problem}, skipping offset ${skipped}, which has ${sighting?.message ?? 'a message'} (B)`,
    });
  } else if (rules.contiguous) {
    findings.add({ name: 'poll-gap', key, operations: [position], problem });
  }
}
