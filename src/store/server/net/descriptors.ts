/** Limits the file descriptors that clients may use, so that a member can always open its own files. */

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
  // Windows has no open file limit, and concurrent `getReport` calls from two threads crash the process there.
  if (isWindows()) return Number.POSITIVE_INFINITY;
  const limit = (process.report.getReport() as Report).userLimits?.open_files?.soft;
  return typeof limit === 'number' ? limit : Number.POSITIVE_INFINITY;
}

/**
 * The connection limit of the peer port: two for each other member, plus unknown peers, and unfinished handshakes.
 */
export const maxPeerConnections = (limit: number): number =>
  Math.min(2048, Math.max(80, Math.floor(limit / 16)));

/**
 * The size of one group of connections reserved for health checks. There are four groups: the client listeners and the
 * metrics listeners each have one for new connections and one for active connections.
 */
export const reservePartSize = (limit: number): number =>
  Math.min(32, Math.max(8, Math.floor(limit / 32)));

/**
 * The number of file descriptors available for client connections.
 *
 * @param tables the number of open SSTables. It counts twice, because a merge or snapshot may replace all of them
 */
export const descriptorsForClients = (limit: number, tables: number): number =>
  Math.max(
    minClients,
    limit - reserved - maxPeerConnections(limit) - 4 * reservePartSize(limit) - 2 * tables,
  );
