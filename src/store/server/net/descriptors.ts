/** How many file descriptors are left for clients, so that a member can always open its own files. */

/** For Node.js, the log, snapshots, other members, and strangers at the peer port. */
const reserved = 160;

/** This many clients are accepted, however low the limit is. */
const fewest = 16;

interface Report {
  readonly userLimits?: { readonly open_files?: { readonly soft: number | 'unlimited' } };
}

/** The most files that this process may open. Call it before any socket is open: the report looks their names up. */
export function maxOpenFiles(): number {
  const limit = (process.report.getReport() as Report).userLimits?.open_files?.soft;
  return typeof limit === 'number' ? limit : Number.POSITIVE_INFINITY;
}

/** @param tables the number of the engine's tables. Each stays open, and a merge or snapshot may replace all */
export const descriptorsForClients = (limit: number, tables: number): number =>
  Math.max(fewest, limit - reserved - 2 * tables);
