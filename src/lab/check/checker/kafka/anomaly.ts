/** The anomalies of Kafka-style logs, as defined by Maelstrom's kafka workload and Jepsen's `jepsen.tests.kafka`. */

/** The anomaly names in reporting order, most severe first. */
export const kafkaAnomalyNames = [
  'lost-write',
  'inconsistent-offsets',
  'duplicate',
  'garbage-read',
  'aborted-read',
  'unobserved',
  'poll-skip-internal',
  'poll-skip-external',
  'poll-nonmonotonic-internal',
  'poll-nonmonotonic-external',
  'poll-gap',
  'send-nonmonotonic',
  'send-order-realtime',
  'committed-unknown',
  'committed-backwards',
  'stale-poll',
] as const;

/** The name of a Kafka workload anomaly. `kafkaMeaningOf` describes each. */
export type KafkaAnomalyName = (typeof kafkaAnomalyNames)[number];

/** The meaning of each anomaly, in one sentence. */
export const kafkaMeaningOf: { readonly [name in KafkaAnomalyName]: string } = {
  'lost-write':
    'an acknowledged message was never polled, though one at the same or a higher offset was',
  'inconsistent-offsets': 'different messages appeared at the same offset of a key',
  duplicate: 'one message appeared at several offsets',
  'garbage-read': 'a poll returned a message that no client had sent to that key',
  'aborted-read': 'a poll returned a message from a failed send',
  unobserved: 'an acknowledged message was missing from the final polls',
  'poll-skip-internal': 'a single poll skipped an offset that has a message',
  'poll-skip-external':
    'a poll response began too late in the log, skipping a message at or after the requested offset',
  'poll-nonmonotonic-internal': 'the offsets in a poll response did not increase',
  'poll-nonmonotonic-external': 'a poll returned messages from before the requested offset',
  'poll-gap': 'offsets of a poll were not contiguous from the requested offset',
  'send-nonmonotonic': 'a client sent twice to a key, and the second offset was not higher',
  'send-order-realtime':
    'a message did not get a higher offset than one that was acknowledged before it was sent',
  'committed-unknown': 'an offset was listed as committed, but no client had committed it',
  'committed-backwards': 'a committed offset moved backwards',
  'stale-poll': 'a poll missed a message that was known to exist before the poll began',
};

/** An anomaly in the log of one key. */
export interface KafkaAnomaly {
  readonly name: KafkaAnomalyName;
  readonly key: string;
  /** The indexes of the operations involved. `problem` refers to them as A, B and so on. */
  readonly operations: readonly number[];
  readonly problem: string;
}

/** The number of examples kept per anomaly type. A few are enough to show whether they follow a pattern. */
const maxExamplesPerType = 3;

/** Counts all anomalies, and keeps the first few of each type. */
export class KafkaFindings {
  readonly #examples: KafkaAnomaly[] = [];
  readonly #counts = new Map<KafkaAnomalyName, number>();

  get anomalies(): readonly KafkaAnomaly[] {
    return this.#examples;
  }

  get counts(): ReadonlyMap<KafkaAnomalyName, number> {
    return this.#counts;
  }

  add(anomaly: KafkaAnomaly): void {
    const count = this.#counts.get(anomaly.name) ?? 0;
    this.#counts.set(anomaly.name, count + 1);
    if (count < maxExamplesPerType) this.#examples.push(anomaly);
  }
}
