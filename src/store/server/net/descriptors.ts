/** How many file descriptors are left for clients, so that a member can always open its own files. */

import { isWindows } from '../../../common/is-windows.ts';

/** Descriptors kept for Node.js, the log, snapshots, and the two connections to each other member. */
const reserved = 80;

/** This many clients are accepted, however low the limit is. */
const minClients = 16;

interface Report {
  readonly userLimits?: { readonly open_files?: { readonly soft: number | 'unlimited' } };
}

/** The process's limit on open files. Call it before opening sockets: `process.report` does DNS lookups for them. */
export function maxOpenFiles(): number {
  // Windows has no such limit, and two threads that make a report at once crash the process.
  if (isWindows()) return Number.POSITIVE_INFINITY;
  const limit = (process.report.getReport() as Report).userLimits?.open_files?.soft;
  return typeof limit === 'number' ? limit : Number.POSITIVE_INFINITY;
}

/**
 * The connection limit of the peer port: two for each other member, plus unknown peers, and unfinished handshakes.
 */
export const peerConnections = (limit: number): number =>
  Math.min(2048, Math.max(80, Math.floor(limit / 16)));

/** The connection limit of each part of a reserve for probes. There are two reserves of two parts. */
export const reservePartSize = (limit: number): number =>
  Math.min(32, Math.max(8, Math.floor(limit / 32)));

/** @param tables the number of SSTables. Each stays open, and a merge or snapshot may replace all */
export const descriptorsForClients = (limit: number, tables: number): number =>
  Math.max(
    minClients,
    limit - reserved - peerConnections(limit) - 4 * reservePartSize(limit) - 2 * tables,
  );
