/** A node that belongs to no cluster with an identity yet: it founds one, or waits to be admitted. */

import { membersOf, type RaftView } from '../raft/index.ts';
import type { Contents, Credentials, Heard } from './credentials.ts';
import { clusterOf, type Founders, nextPledge, othersAmong } from './founding.ts';
import { membershipOf } from './positions.ts';
import { bindingOf, type ClusterRecord } from './record.ts';
import type { GuardState } from './state-file.ts';
import { lossOfEmpty } from './verdicts.ts';

export interface CandidacyOptions {
  readonly node: string;
  readonly directory: string;
  readonly contents: Contents;
  /** The first members of the cluster. */
  readonly first: readonly string[];
  readonly createId: () => string;
}

export interface Situation {
  readonly heard: Heard;
  readonly core: RaftView | null;
  /** Whether each peer has answered, or could not be reached. */
  readonly hasTriedAll: boolean;
  /** Whether to found a cluster without the founders that have not pledged yet. */
  readonly hasWaited: boolean;
}

/** Anyone who reaches the port can use another name. */
const maxRemembered = 64;

export class Candidacy {
  readonly #options: CandidacyOptions;
  /** The last record of each peer, also after it has refused this node. */
  readonly #clusters = new Map<string, ClusterRecord>();
  contents: Contents;
  proposal: string | null = null;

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

  /** Takes the credentials of a peer that is no stranger. */
  hear(peer: string, credentials: Credentials | null): void {
    if (!credentials?.cluster) this.#clusters.delete(peer);
    else if (this.#clusters.has(peer) || this.#clusters.size < maxRemembered) {
      this.#clusters.set(peer, credentials.cluster);
    }
    const runsWithout =
      credentials === null ||
      (credentials.cluster === null && credentials.contents === 'unidentified');
    const isOfCluster =
      this.#options.first.includes(peer) || !this.#options.first.includes(this.#options.node);
    if (runsWithout && isOfCluster && !this.hasFoundCluster) this.contents = 'unidentified';
  }

  /** The next state: with a pledge, or with a cluster that has admitted this node. */
  next(state: GuardState, situation: Situation): GuardState {
    const { node, directory, createId } = this.#options;
    const admitting = [...this.#clusters.values()].find((cluster) => {
      const binding = bindingOf(cluster, node);
      return binding?.isAdmitted === true && binding.directory === directory;
    });
    const founders = this.#founders(situation.core);
    if (this.hasFoundCluster || !founders.nodes.includes(node)) {
      this.proposal = null;
      return admitting === undefined ? state : { ...state, cluster: admitting, pledge: null };
    }
    const others = othersAmong(founders, situation.heard);
    const pledge = nextPledge(node, state.pledge, founders, others);
    // A pledge to a withdrawn proposal may have been given to another node since, so the id is new.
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
