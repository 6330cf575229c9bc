/**
 * Maelstrom spends CPU time on each line, almost regardless of its length. So the packets of one batch are bundled into
 * one line.
 */

import type { Fields } from '../../raft/parsing/fields.ts';
import type { Body } from '../message.ts';
import { bundleBody } from './peer-packets.ts';

/** The approximate maximum size of a bundle, in bytes. Larger packets are sent alone. */
const maxBundleBytes = 256 * 1024;

/** A packet for the direct link with a node. */
export interface Outgoing {
  readonly to: string;
  readonly body: Body;
}

/** Bundles each run of packets for the same node, and passes the bundles to `send` in order. */
export function sendBundled(
  packets: readonly Outgoing[],
  send: (to: string, body: Body) => void,
): void {
  let bodies: Body[] = [];
  let bytes = 0;
  for (let at = 0; at < packets.length; at++) {
    const { to, body } = packets[at] as Outgoing;
    const next = packets[at + 1];
    bodies.push(body);
    if (next?.to === to) {
      bytes += estimateJsonBytes(body, maxBundleBytes);
      if (bytes + estimateJsonBytes(next.body, maxBundleBytes) <= maxBundleBytes) continue;
    }
    send(to, bundleBody(bodies));
    bodies = [];
    bytes = 0;
  }
}

/** Estimates the size of a value as JSON, in bytes. Stops early once the estimate exceeds `limit`. */
function estimateJsonBytes(value: unknown, limit: number): number {
  if (typeof value === 'string') return value.length + 2;
  if (typeof value !== 'object' || value === null) return 8;
  let bytes = 2;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length && bytes <= limit; at++)
      bytes += 1 + estimateJsonBytes(value[at], limit);
    return bytes;
  }
  const fields = value as Fields;
  // A log entry records its command's size in `bytes`, so the command need not be traversed.
  if (typeof fields['bytes'] === 'number') return 100 + fields['bytes'];
  for (const name in fields) {
    bytes += name.length + 4 + estimateJsonBytes(fields[name], limit);
    if (bytes > limit) break;
  }
  return bytes;
}
