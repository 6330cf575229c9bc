/**
 * Runs the simulator's invariant checks on every node's state and disk after each step of a scenario. The checks are
 * disabled if the script forges messages, or presets logs or terms.
 */

import type { StoreWrite } from '../../../persistence/log-store.ts';
import {
  type Effect,
  type Input,
  InvariantViolation,
  type RaftOptions,
  type RaftView,
} from '../../../raft/index.ts';
import type { PeerMessage } from '../../../replica/transport.ts';
import { ClusterInvariants } from '../../check/invariants/cluster-invariants.ts';
import { SpecificationChecker } from '../../check/invariants/specification-checker.ts';
import type { ScenarioRecorder } from './recorder.ts';
import { ScriptError } from './script-error.ts';

/** A rule that the cluster has broken. */
export interface ScenarioViolation {
  /**
   * The checker that detected the violation: the cluster invariants, the specification, the core's own assertions, or
   * `safety`, which stays enabled in scripts that preset logs or terms.
   */
  readonly by: 'invariants' | 'specification' | 'core' | 'safety';
  readonly rule: string;
  readonly node: string;
  readonly detail: string;
}

export class ScenarioChecker {
  readonly #invariants: ClusterInvariants;
  readonly #specification: SpecificationChecker;
  readonly #recorder: ScenarioRecorder | null;
  #violation: ScenarioViolation | null = null;
  #isOff = false;

  constructor(
    nodes: readonly string[],
    voters: readonly string[] = nodes,
    learners: readonly string[] = [],
    recorder: ScenarioRecorder | null = null,
  ) {
    this.#recorder = recorder;
    const reporterFor =
      (by: ScenarioViolation['by']) => (rule: string, node: string, detail: string) => {
        // The detail repeats the node and the rule; remove them.
        const rest = detail.replace(`${node}: ${rule}`, '').trim();
        this.#report({ by, rule, node, detail: rest });
        // Abort the command at the first violation, because later violations may only be its consequences.
        throw new Error(rule);
      };
    this.#invariants = new ClusterInvariants(nodes, reporterFor('invariants'));
    // Scripts control each clock separately, so lease reads are not checked.
    const settings = { leaseReads: false };
    this.#specification = new SpecificationChecker(
      nodes,
      settings,
      reporterFor('specification'),
      voters,
      learners,
    );
  }

  get isOff(): boolean {
    return this.#isOff;
  }

  /** Turns the checks off, because the script creates states that no cluster can reach. */
  turnOff(): void {
    this.#isOff = true;
    this.#recorder?.forged();
  }

  /** The first rule that was broken, or null. */
  get violation(): ScenarioViolation | null {
    return this.#violation;
  }

  #report(violation: ScenarioViolation): void {
    if (this.#violation !== null) return;
    this.#violation = violation;
    this.#recorder?.broken(violation.rule, violation.node, violation.detail);
  }

  /**
   * Reports a safety violation between two nodes. Unlike other violations, it is reported even if the script has set
   * the nodes' initial state.
   */
  reportSafetyViolation(how: string): void {
    this.#report({ by: 'safety', rule: how, node: '', detail: '' });
  }

  /** Runs a call into a node's Raft core, and records any exception as a violation before rethrowing it. */
  watch<T>(node: string, act: () => T): T {
    try {
      return act();
    } catch (error) {
      // An error in the script is not a violation by the core.
      if (error instanceof ScriptError) throw error;
      const rule = error instanceof InvariantViolation ? error.message : String(error);
      this.#report({ by: 'core', rule, node, detail: '' });
      throw error;
    }
  }

  loaded(node: string, core: RaftView, options: RaftOptions<unknown>): void {
    this.#recorder?.loaded(node, core, options);
    if (this.isOff) return;
    this.#invariants.loaded(node, core);
    this.#specification.started(node, core);
  }

  crashed(node: string): void {
    this.#recorder?.crashed(node);
    if (this.isOff) return;
    this.#invariants.crashed(node);
    this.#specification.crashed(node);
  }

  durable(node: string, write: StoreWrite<unknown>): void {
    this.#recorder?.durable(node, write);
    if (!this.isOff) this.#invariants.durable(node, write);
  }

  stepped(node: string, input: Input<unknown>, core: RaftView): void {
    this.#recorder?.stepped(node, input, core);
    if (this.isOff) return;
    this.#invariants.stepped(node, input, core);
    this.#specification.stepped(node, input, core);
  }

  drained(node: string, effects: readonly Effect<unknown>[], core: RaftView): void {
    if (effects.length === 0) return this.#recorder?.idle(node);
    this.#recorder?.drained(node, effects);
    if (this.isOff) return;
    this.#invariants.drained(node, effects, core);
    this.#specification.drained(node, effects, core);
  }

  sent(message: PeerMessage<unknown, unknown>): void {
    if (!this.isOff) this.#invariants.sent(message);
  }
}
