/** Checks each transition of each node against the specification, until the first violation. */

import type { Settings } from '../../../raft/index.ts';
import {
  type EffectView,
  type InputView,
  type NodeView,
  Specification,
  SpecificationViolation,
} from '../specification/specification.ts';
import type { OnViolation } from './cluster-invariants.ts';

export class SpecificationChecker {
  /** Set to null at the first violation, because the specification's model no longer matches the nodes after that. */
  #specification: Specification | null;
  readonly #onViolation: OnViolation;
  /** The nodes that have started. A node that crashes during its start is not among them. */
  readonly #running = new Set<string>();

  /** @param voters the initial voters; empty means all nodes */
  constructor(
    nodes: readonly string[],
    { leaseReads, electionTimeoutTicks }: Pick<Settings, 'leaseReads'> & Partial<Settings>,
    onViolation: OnViolation,
    voters: readonly string[] = nodes,
    learners: readonly string[] = [],
  ) {
    // Lease reads are enabled only in runs with sufficiently accurate clocks, so they must be linearizable too.
    const doClocksAgree = leaseReads;
    const leaseTicks = electionTimeoutTicks?.min ?? Number.MAX_SAFE_INTEGER;
    this.#specification = new Specification({ nodes, voters, learners, doClocksAgree, leaseTicks });
    this.#onViolation = onViolation;
  }

  started(node: string, view: NodeView): void {
    this.#running.add(node);
    try {
      this.#specification?.started(node, view);
    } catch (error) {
      this.#report(error);
    }
  }

  stepped(node: string, input: InputView, view: NodeView): void {
    try {
      this.#specification?.stepped(node, input, view);
    } catch (error) {
      this.#report(error);
    }
  }

  drained(node: string, effects: readonly EffectView[], view: NodeView): void {
    try {
      this.#specification?.drained(node, effects, view);
    } catch (error) {
      this.#report(error);
    }
  }

  crashed(node: string): void {
    if (this.#running.delete(node)) this.#specification?.crashed(node);
  }

  #report(error: unknown): void {
    if (!(error instanceof SpecificationViolation)) throw error;
    this.#specification = null;
    this.#onViolation(error.rule, error.node, error.message);
  }
}
