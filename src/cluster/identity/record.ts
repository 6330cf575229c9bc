/**
 * The cluster record: the cluster's ID, and the data directory that is bound to each member name.
 *
 * Members exchange and merge their records. Merging is monotonic, so records may arrive in any order. The record is not
 * stored in the log, because a node needs it to decide whose log to trust.
 */

import { mergeTerms, type TermRecord } from './history.ts';

/** A term and an index. Positions are ordered by term, then by index. */
export interface Position {
  readonly term: number;
  readonly index: number;
}

export const zeroPosition: Position = { term: 0, index: 0 };

export const isBefore = (a: Position, b: Position): boolean =>
  a.term < b.term || (a.term === b.term && a.index < b.index);

export const maxPosition = (a: Position, b: Position): Position => (isBefore(a, b) ? b : a);

/**
 * Binds a member name to a data directory. A binding passes through these states in order, and never goes back:
 *
 * ```
 *   vacant  ->  claimed  ->  admitted  ->  vacant, in the next generation
 *               by a directory   a majority has      the member's removal
 *               that connected   saved the claim     is committed
 * ```
 */
export interface Binding {
  readonly node: string;
  /** The number of times that the name was released for reuse after its member was removed. */
  readonly generation: number;
  /** The id of the directory; null while the name is vacant. */
  readonly directory: string | null;
  /** Whether the directory's votes and acknowledgements count. */
  readonly isAdmitted: boolean;
  /** The position of the last committed entry at the time when the name was claimed or released. */
  readonly since: Position;
  /**
   * The high-water mark: the latest term that the member is known to have persisted, and the last log index that it is
   * known to have persisted in that term.
   */
  readonly mark: Position;
}

export interface ClusterRecord {
  /** Chosen at random when the cluster is bootstrapped. */
  readonly id: string;
  /** Whether the cluster was already running before it got its ID, as on data directories written by 0.2.0. */
  readonly isUpgraded: boolean;
  /** Sorted by name. */
  readonly bindings: readonly Binding[];
  readonly terms: readonly TermRecord[];
}

/** The maximum number of removed members' names that the cluster record retains. */
const maxVacancies = 32;

export const bindingOf = (record: ClusterRecord | null, node: string): Binding | undefined =>
  record?.bindings.find((binding) => binding.node === node);

/** The binding of a name that has never been used. */
export function vacantBinding(node: string): Binding {
  return {
    node,
    generation: 0,
    directory: null,
    isAdmitted: false,
    since: zeroPosition,
    mark: zeroPosition,
  };
}

/** Whether two bindings have the same directory and generation, regardless of `isAdmitted`. */
export const isSameClaim = (a: Binding, b: Binding | undefined): b is Binding =>
  a.generation === b?.generation && a.directory === b.directory;

const progressOf = ({ generation, directory, isAdmitted }: Binding): number =>
  3 * generation + (isAdmitted ? 2 : directory === null ? 0 : 1);

/**
 * Merges two bindings of the same member name. If two directories claim the name, each member keeps the claim that it
 * saw first, so at most one claim can reach a majority.
 *
 * Possibly neither claim does, and only removing the member resolves that. A claimant therefore prefers the competing
 * claim to its own, so that it reports data loss instead of waiting forever.
 *
 * @param ownDirectory the ID of this node's directory, if this node may be a claimant
 */
export function mergeBinding(local: Binding, other: Binding, ownDirectory?: string): Binding {
  const isOwnClaim = local.directory === ownDirectory && !local.isAdmitted;
  const [preferred, second] = isOwnClaim ? [other, local] : [local, other];
  const further = progressOf(second) > progressOf(preferred) ? second : preferred;
  if (!isSameClaim(local, other)) return further;
  return {
    ...further,
    since: maxPosition(local.since, other.since),
    mark: maxPosition(local.mark, other.mark),
  };
}

export function withBindings(
  record: ClusterRecord,
  updates: readonly Binding[],
  ownDirectory?: string,
): ClusterRecord {
  const merged = new Map(record.bindings.map((binding) => [binding.node, binding]));
  for (const binding of updates) {
    const local = merged.get(binding.node);
    merged.set(
      binding.node,
      local === undefined ? binding : mergeBinding(local, binding, ownDirectory),
    );
  }
  const all = [...merged.values()].sort((a, b) => (a.node < b.node ? -1 : 1));
  const oldest = all
    .filter(({ directory }) => directory === null)
    .sort((a, b) => b.since.index - a.since.index)
    .slice(maxVacancies);
  return { ...record, bindings: all.filter((binding) => !oldest.includes(binding)) };
}

/** Merges two records of the same cluster. */
export function mergeRecords(
  local: ClusterRecord,
  other: ClusterRecord,
  ownDirectory?: string,
): ClusterRecord {
  const terms = mergeTerms(local.terms, other.terms);
  return { ...withBindings(local, other.bindings, ownDirectory), terms };
}

/** Overwrites a node's high-water mark, even with an earlier position. */
export function withMark(record: ClusterRecord, node: string, mark: Position): ClusterRecord {
  const bindings = record.bindings.map((it) => (it.node === node ? { ...it, mark } : it));
  return { ...record, bindings };
}
