/** Metrics of the messages that a Maelstrom node reads and writes, and of errors. */

import { snakeCase } from '../../observe/instruments/label-values.ts';
import type { Counter } from '../../observe/metrics/counter.ts';
import type { Registry } from '../../observe/metrics/registry.ts';
import { peerMessageKinds } from '../../replica/index.ts';
import { errorCodes } from '../errors.ts';
import type { NodeObserver } from '../node-options.ts';
import { packetTypes } from '../transport/envelope.ts';

const peerTypes = [...peerMessageKinds, ...packetTypes];

/**
 * @param requests the types of the workload's requests
 * @param bufferedBytes returns the number of bytes waiting to be written to stdout
 */
export function registerMessageMetrics(
  registry: Registry,
  requests: readonly string[],
  bufferedBytes: () => number,
): NodeObserver {
  const requestTypes = ['init', ...requests];
  const received = startAtZero(
    registry.counter({
      name: 'maelstrom_messages_received_total',
      help: 'Messages read from stdin, by type. Replies to this node\'s requests count as "reply", and unrecognized types as "unknown".',
      labels: ['type'],
    }),
    [...requestTypes, ...peerTypes, 'reply', 'unknown'],
  );
  const sent = startAtZero(
    registry.counter({
      name: 'maelstrom_messages_sent_total',
      help: 'Messages written to stdout, by type. A "bundle" combines several peer messages.',
      labels: ['type'],
    }),
    [...requestTypes.map((type) => `${type}_ok`), ...peerTypes, 'error'],
  );
  const errors = startAtZero(
    registry.counter({
      name: 'maelstrom_errors_sent_total',
      help: "Error replies, by Maelstrom's code.",
      labels: ['code'],
    }),
    Object.values(errorCodes).map(String),
  );
  const malformedLines = registry.counter({
    name: 'maelstrom_malformed_lines_total',
    help: 'Lines on stdin that were not a valid message. Normally none.',
  });
  registry.collectGauge(
    {
      name: 'maelstrom_stdout_buffered_bytes',
      help: 'Bytes buffered for stdout. Growth means that the process reading the output is too slow.',
      unit: 'bytes',
    },
    bufferedBytes,
  );
  return {
    onReceived: (type) => received(type ?? 'unknown').inc(),
    onSent: (type) => sent(type).inc(),
    onErrorSent: (code) => errors(String(code)).inc(),
    onMalformedLine: () => malformedLines.inc(),
  };
}

/**
 * Creates a counter for each of `names`, so that it is exported as 0 before its first increment. Returns a function
 * that looks up a counter by message type or error code.
 */
function startAtZero(
  family: { labels(value: string): Counter },
  names: readonly string[],
): (name: string) => Counter {
  const counters = new Map(names.map((name) => [name, family.labels(snakeCase(name))]));
  return (name) => counters.get(name) ?? family.labels(snakeCase(name));
}
