/** The flags for client connections. */

import type { ValueFlagName } from './flag-table.ts';
import type { RawFlags } from './raw-flags.ts';

/** The idle time after which an HTTP/2 connection is pinged, and the ping timeout. */
export interface Keepalive {
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

export interface ConnectionFlags {
  /** The keepalive settings, or null if the server does not ping clients. */
  readonly keepalive: Keepalive | null;
  /** The minimum interval between a client's pings; 0 for no limit. */
  readonly minPingIntervalMs: number;
  /** The maximum number of streams that one connection may have open. */
  readonly maxStreams: number;
}

const maxStreamsLimit = 2 ** 32 - 1;

/** @throws FlagError */
export function connectionFlagsOf(rawFlags: RawFlags): ConnectionFlags {
  const msOf = (name: ValueFlagName): number =>
    rawFlags.text(name).startsWith('-') ? 0 : rawFlags.duration(name, 0);
  const intervalMs = msOf('grpc-keepalive-interval');
  const timeoutMs = msOf('grpc-keepalive-timeout');
  return {
    keepalive: intervalMs > 0 && timeoutMs > 0 ? { intervalMs, timeoutMs } : null,
    minPingIntervalMs: msOf('grpc-keepalive-min-time'),
    maxStreams: rawFlags.integer('max-concurrent-streams', 0, maxStreamsLimit) || maxStreamsLimit,
  };
}
