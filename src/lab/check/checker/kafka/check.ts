/**
 * Checks a history of Kafka-style logs, following Maelstrom's kafka workload (github.com/jepsen-io/maelstrom,
 * workload/kafka.clj) and Jepsen's checker (github.com/jepsen-io/jepsen, tests/kafka.clj). With the default rules,
 * every history that they accept is valid.
 */

import { checkOptionalOptions } from '../../../../common/options.ts';
import {
  type KafkaAnomaly,
  type KafkaAnomalyName,
  KafkaFindings,
  kafkaAnomalyNames,
} from './anomaly.ts';
import { checkLog, checkSources } from './check-log.ts';
import { checkPolls } from './check-polls.ts';
import { checkRealTime } from './check-real-time.ts';
import { logsOf } from './log.ts';
import type { KafkaOperation } from './operation.ts';

/** Optional rules that are stricter than Maelstrom's kafka checker. */
export interface KafkaRules {
  /** Every operation, including reads of committed offsets, must see all operations that completed before it began. */
  readonly linearizable?: boolean;
  /** Whether each key's offsets must be 0, 1, 2 and so on. Maelstrom allows gaps. */
  readonly contiguous?: boolean;
}

/** The verdict on a Kafka workload history, with its anomalies and statistics. */
export interface KafkaResult {
  readonly verdict: 'valid' | 'invalid';
  readonly operations: readonly KafkaOperation[];
  /** A few examples of each anomaly type, most severe first. */
  readonly anomalies: readonly KafkaAnomaly[];
  readonly counts: { readonly [name in KafkaAnomalyName]?: number };
  readonly figures: {
    readonly keys: number;
    readonly acknowledged: number;
    /** The number of polled messages, including repeats. */
    readonly polled: number;
    /** The number of acknowledged messages that were never polled. This alone is not an error. */
    readonly unobserved: number;
    /** The number of offsets without a known message, below each key's highest known offset. */
    readonly gaps: number;
  };
}

/**
 * Checks a Kafka workload history for lost, duplicated and reordered messages.
 *
 * @throws MalformedHistory when a message is sent to a key twice
 */
export function checkKafka(
  operations: readonly KafkaOperation[],
  rules: KafkaRules = {},
): KafkaResult {
  checkOptionalOptions('checkKafka', rules, { linearizable: 'boolean', contiguous: 'boolean' });
  const { linearizable = false, contiguous = false } = rules;
  const findings = new KafkaFindings();
  const logs = logsOf(operations);
  const finalPolls = [...operations.keys()].filter((it) => {
    const operation = operations[it];
    return operation?.f === 'poll' && operation.isFinal && operation.outcome === 'ok';
  });
  let unobserved = 0;
  let gaps = 0;
  let polled = 0;
  for (const log of logs.values()) {
    unobserved += checkLog(operations, log, finalPolls, findings);
    gaps += log.gaps;
  }
  for (const operation of operations) {
    if (operation.f !== 'poll') continue;
    for (const messages of operation.messages.values()) polled += messages.length;
  }
  checkPolls(operations, logs, { linearizable, contiguous }, findings);
  checkSources(operations, logs, findings);
  checkRealTime(operations, { linearizable }, findings);
  const anomalies = [...findings.anomalies].sort(
    (a, b) => kafkaAnomalyNames.indexOf(a.name) - kafkaAnomalyNames.indexOf(b.name),
  );
  return {
    verdict: anomalies.length > 0 ? 'invalid' : 'valid',
    operations,
    anomalies,
    counts: Object.fromEntries(findings.counts),
    figures: {
      keys: logs.size,
      acknowledged: operations.filter((it) => it.f === 'send' && it.outcome === 'ok').length,
      polled,
      unobserved,
      gaps,
    },
  };
}
