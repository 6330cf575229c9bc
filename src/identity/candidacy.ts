/**
 * The logic of a node that has no cluster ID yet: it either bootstraps a cluster or waits to be admitted to one.
 *
 * Such a node cannot distinguish its own cluster from another, and may have been given an address that another cluster
 * still dials. It therefore joins only nodes that it has dialed at its configured peer addresses. Inbound connections
 * can delay joining, but never cause it.
 */

import { membersOf, type RaftView } from '../raft/index.ts';
import { clusterOf, type Founders, nextPledge, othersAmong } from './founding.ts';
import { type Contents, type Greeting, type Heard, runsWithoutIdentity } from './greeting.ts';
import { membershipOf } from './positions.ts';
import { bindingOf, type ClusterRecord } from './record.ts';
import type { GuardState } from './state-file.ts';
import { lossOfEmpty } from './verdicts.ts';

export interface CandidacyOptions {
  readonly node: string;
  readonly directory: string;
  readonly contents: Contents;
  /** The initial members of the cluster. */
  readonly first: readonly string[];
  readonly createId: () => string;
}

export interface Situation {
  readonly heard: Heard;
  /** The subset of `handshakes` that was received on outbound connections. */
  readonly called: Heard;
  readonly core: RaftView | null;
  /** Whether each peer has answered, or could not be reached. */
  readonly hasTriedAll: boolean;
  /** Whether to bootstrap without waiting longer for the initial members that have not pledged. */
  readonly hasWaited: boolean;
}

/** Bounds memory use, because anyone who can reach the port can connect under arbitrary names. */
const maxRemembered = 64;

const clustersIn = (heard: Heard): ClusterRecord[] =>
  [...heard.values()].flatMap((greeting) => greeting?.cluster ?? []);

export class Candidacy {
  readonly #options: CandidacyOptions;
  /** The latest cluster record of each peer. It is kept even after the peer has rejected this node. */
  readonly #clusters = new Map<string, ClusterRecord>();
  contents: Contents;
  proposal: string | null = null;
  /** Whether the dialed peers belong to a cluster, and no connected peer belongs to a different one. */
  isSure = false;

  constructor(options: CandidacyOptions) {
    this.#options = options;
    this.contents = options.contents;
  }

  /** Whether the cluster exists already. */
  get hasFoundCluster(): boolean {
    return this.#clusters.size > 0;
  }

  get loss(): string | null {
    const self = { ...this.#options, contents: this.contents, cluster: null };
    return this.contents === 'empty' ? lossOfEmpty(self, [...this.#clusters.values()]) : null;
  }

  /** Records the handshake of a peer that is not from another cluster. */
  hear(peer: string, greeting: Greeting | null): void {
    if (!greeting?.cluster) this.#clusters.delete(peer);
    else if (this.#clusters.has(peer) || this.#clusters.size < maxRemembered) {
      this.#clusters.set(peer, greeting.cluster);
    }
  }

  /** Returns the next state, which may add a pledge or the record of a cluster that has admitted this node. */
  next(state: GuardState, situation: Situation): GuardState {
    const { node, directory, createId } = this.#options;
    if (!this.hasFoundCluster && [...situation.called.values()].some(runsWithoutIdentity)) {
      this.contents = 'unidentified';
    }
    const called = clustersIn(situation.called);
    const [one] = called;
    this.isSure = one !== undefined && clustersIn(situation.heard).every(({ id }) => id === one.id);
    const admitting = called.find((cluster) => {
      const binding = bindingOf(cluster, node);
      return binding?.isAdmitted === true && binding.directory === directory;
    });
    const founders = this.#founders(situation.core);
    if (this.hasFoundCluster || !founders.nodes.includes(node)) {
      this.proposal = null;
      return admitting === undefined ? state : { ...state, cluster: admitting, pledge: null };
    }
    const others = othersAmong(founders, situation.called);
    const pledge = nextPledge(node, state.pledge, founders, others);
    // Each new proposal has a new id, because pledges to a withdrawn one no longer hold.
    this.proposal = pledge === null ? (this.proposal ?? createId()) : null;
    const { proposal } = this;
    const cluster =
      proposal === null ? null : clusterOf({ node, directory, proposal }, founders, others);
    const { length } = founders.nodes;
    const isUnanimous = length > 1 && cluster?.bindings.length === length;
    const isTime = situation.hasTriedAll && (situation.hasWaited || isUnanimous);
    return { ...state, pledge, cluster: isTime ? cluster : null };
  }

  #founders(core: RaftView | null): Founders {
    if (this.contents !== 'unidentified') return { nodes: this.#options.first, isUpgrade: false };
    return { nodes: core === null ? [] : membersOf(membershipOf(core)), isUpgrade: true };
  }
}
