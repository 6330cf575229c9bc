/**
 * Checks the log of a key as a whole for offsets with several messages, messages with several offsets, messages that
 * were never sent or whose send failed, and lost messages.
 *
 * *Lost write*: an acknowledged message was never polled, although some poll returned its offset or a higher one.
 * Clients start at committed offsets and commit only what they have polled, so some client should have received it.
 *
 * *Unobserved*: no poll reached the message's offset. There is no deadline for visibility, so this is an error only if
 * a final poll began after the acknowledgement, asked for that offset or a lower one, and returned no messages at all.
 */

import type { KafkaFindings } from './anomaly.ts';
import type { KeyLog } from './log.ts';
import { endOf, type KafkaOperation, type Poll } from './operation.ts';

/**
 * Checks one key's log for conflicting offsets, duplicates and lost messages.
 *
 * @returns the number of acknowledged messages that were never polled, excluding lost writes
 */
export function checkLog(
  operations: readonly KafkaOperation[],
  log: KeyLog,
  finalPolls: readonly number[],
  findings: KafkaFindings,
): number {
  checkOffsets(log, findings);
  return checkLosses(operations, log, finalPolls, findings);
}

function checkOffsets(log: KeyLog, findings: KafkaFindings): void {
  const { key } = log;
  for (const { offset, seen } of log.conflicts) {
    const messages = seen
      .map(({ message }, it) => `${message} (${operationLabel(it)})`)
      .join(' and ');
    findings.add({
      name: 'inconsistent-offsets',
      key,
      operations: seen.map(({ operation }) => operation),
      problem: `offset ${offset} of key ${key} held ${messages}`,
    });
  }
  for (const { message, offsets } of log.duplicates) {
    const offsetList = [...offsets.keys()].join(' and ');
    findings.add({
      name: 'duplicate',
      key,
      operations: [...offsets.values()],
      problem: `message ${message} of key ${key} appeared at offsets ${offsetList}`,
    });
  }
}

/** Checks that each polled message was sent to its key by a send that may have taken effect. */
export function checkSources(
  operations: readonly KafkaOperation[],
  logs: ReadonlyMap<string, KeyLog>,
  findings: KafkaFindings,
): void {
  for (const [position, operation] of operations.entries()) {
    if (operation.f !== 'poll') continue;
    for (const [key, messages] of operation.messages) {
      for (const { offset, message } of messages) {
        const sender = logs.get(key)?.senders.get(message);
        const polled = `A polled ${message} at offset ${offset} of key ${key}`;
        if (sender === undefined) {
          const problem = `${polled}, which was never sent`;
          findings.add({ name: 'garbage-read', key, operations: [position], problem });
        } else if (operations[sender]?.outcome === 'fail') {
          const problem = `${polled}, but B, which sent it, failed`;
          findings.add({ name: 'aborted-read', key, operations: [position, sender], problem });
        } else if ((operations[sender]?.invoked.rank ?? 0) > endOf(operation)) {
          const problem = `${polled}, which B sent only later`;
          findings.add({ name: 'garbage-read', key, operations: [position, sender], problem });
        }
      }
    }
  }
}

function checkLosses(
  operations: readonly KafkaOperation[],
  log: KeyLog,
  finalPolls: readonly number[],
  findings: KafkaFindings,
): number {
  const { key, highestPoll } = log;
  let unobserved = 0;
  for (const [message, sender] of log.senders) {
    const send = operations[sender];
    if (send?.f !== 'send' || send.outcome !== 'ok' || send.offset === undefined) continue;
    if (log.isPolled(message)) continue;
    const { offset } = send;
    if (highestPoll !== undefined && offset <= highestPoll.offset) {
      findings.add({
        name: 'lost-write',
        key,
        operations: [sender, highestPoll.operation],
        problem:
          `A wrote ${message} at offset ${offset} of key ${key}, but no client ever polled ` +
          `it, though B polled offset ${highestPoll.offset}`,
      });
      continue;
    }
    unobserved++;
    const witness = finalPolls.find((it) => {
      const poll = operations[it];
      return (
        poll?.f === 'poll' && isEmptyPollFrom(poll, key, offset) && endOf(send) < poll.invoked.rank
      );
    });
    if (witness === undefined) continue;
    findings.add({
      name: 'unobserved',
      key,
      operations: [sender, witness],
      problem:
        `A wrote ${message} at offset ${offset} of key ${key}; B asked for the rest of ` +
        'the key in a final poll, and received nothing',
    });
  }
  return unobserved;
}

/**
 * Whether a poll from `offset` or below returned no message for any key. A poll that returned some messages proves
 * nothing, because it may have hit its size limit.
 */
function isEmptyPollFrom({ asked, messages }: Poll, key: string, offset: number): boolean {
  const from = asked.get(key);
  if (from === undefined || from > offset) return false;
  return [...messages.values()].every((received) => received.length === 0);
}

/** Returns the label of an operation in an anomaly report: A, B, C and so on. */
export function operationLabel(position: number): string {
  return String.fromCharCode(65 + (position % 26));
}
