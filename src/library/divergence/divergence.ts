/** Describes the differences that a checkpoint shows, for warnings and `observer.onDiverged`. */

import {
  type Checkpoint,
  type Evidence,
  isComplete,
  isRefuted,
  referenceOf,
} from './checkpoint.ts';

/**
 * Nodes that have applied the same commands have different snapshots or results. Their machines
 * are not deterministic or not the same, or they encode equal states differently.
 */
export interface Divergence {
  /** The index in the log at which the states were compared. */
  readonly index: number;
  /**
   * The nodes whose state differs from the reference: see docs/library/checks.md. If the difference is not conclusive,
   * and no majority has the same state, this lists every node that was compared.
   */
  readonly nodes: readonly string[];
  /**
   * Whether `nodes` have definitely diverged, and stop. If false, the snapshots may differ only in ordering or encoding,
   * or in values such as timestamps.
   */
  readonly isConclusive?: boolean;
  /** The hash of the majority's state or results, or null when there is no majority. */
  readonly majority: string | null;
  /** The hash of each node's state or results. */
  readonly hashes: { readonly [node: string]: string };
  /** A description in one sentence, for a log. */
  readonly message: string;
}

/** Returns null if the checkpoint shows no difference so far. */
export function divergenceOf<Report>(
  checkpoint: Checkpoint<Report>,
  evidence: Evidence<Report>,
  id: string,
): Divergence | null {
  const { index, voters, reports, own } = checkpoint;
  const all = [...new Map([...reports, [id, own]])].flatMap(([node, report]) =>
    report === null ? [] : [{ node, report, hash: evidence.hashOf(report) }],
  );
  const agree = (a: Report, b: Report): boolean => evidence.hashOf(a) === evidence.hashOf(b);
  const identical = referenceOf(checkpoint, { agree });
  const majority = 2 * identical.length > voters.length ? identical[0] : undefined;
  const refuted = all.filter(({ report }) => isRefuted(checkpoint, evidence, report));
  const isConclusive = refuted.length > 0;
  if (!isConclusive && majority === undefined && !isComplete(checkpoint)) return null;
  const others = majority === undefined ? all.map(({ report }) => report) : [majority];
  const different = all.filter(({ report }) => others.some((it) => evidence.differ(it, report)));
  const nodes = (isConclusive ? refuted : different).map(({ node }) => node).sort();
  if (nodes.length === 0) return null;
  const difference = isConclusive
    ? `have diverged at index ${index} of the log: the ${evidence.subject} of ${nodes.join(', ')} differ from those in the log`
    : `may have diverged at index ${index} of the log: the snapshot bytes of ${nodes.join(', ')} differ`;
  return {
    index,
    nodes,
    isConclusive,
    majority: majority === undefined ? null : evidence.hashOf(majority),
    hashes: Object.fromEntries(all.map(({ node, hash }) => [node, hash])),
    message: `the machines ${difference}${majority === undefined ? ', and no majority agrees' : ''}`,
  };
}
