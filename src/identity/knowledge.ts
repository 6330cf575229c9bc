/** What a guard knows and concludes. It has no clock, disk or connections. */

import type { StoredLog } from '../persistence/log-store.ts';
import type { NodeId, RaftView } from '../raft/index.ts';
import type { PeerMessage, PeerMessageKind } from '../replica/index.ts';
import { admissions, type Change, claims, hasRole, rejoiningStep, vacancies } from './admission.ts';
import { Candidacy, type Situation } from './candidacy.ts';
import {
  type Contents,
  type Greeting,
  type Health,
  type Heard,
  type RejoinRole,
  runsWithoutIdentity,
} from './greeting.ts';
import {
  committedMembership,
  holdings,
  lastPosition,
  promiseOf,
  withProgress,
} from './positions.ts';
import {
  type Binding,
  bindingOf,
  type ClusterRecord,
  isBefore,
  isSameClaim,
  latest,
  mergeRecords,
  origin,
  type Position,
  withBindings,
  withMark,
} from './record.ts';
import type { GuardState } from './state-file.ts';
import { lossOf, type Self, strangeness } from './verdicts.ts';

/** Whether a node takes part in its cluster. */
export type Standing =
  /** The node's votes and acknowledgements count. */
  | { readonly kind: 'admitted' }
  /** Nodes take part without identity checks, because some member runs 0.2.0. */
  | { readonly kind: 'unidentified' }
  /** The node waits for a majority of the first members. */
  | { readonly kind: 'founding' }
  /** The node waits until it is a member, and a majority of the others has saved its claim. */
  | { readonly kind: 'waiting' }
  /** The node has lost its data, or a part of it. */
  | { readonly kind: 'lost'; readonly reason: string };

export interface KnowledgeOptions {
  readonly node: string;
  readonly first: readonly string[];
  readonly directory: string;
  readonly state: GuardState;
  /** The log at the start. */
  readonly log: StoredLog<unknown>;
  readonly createId: () => string;
  readonly isRestoreNew: boolean;
  readonly rejoinsAs: RejoinRole | null;
}

const ofElections: ReadonlySet<PeerMessageKind> = new Set([
  'preVoteRequest',
  'preVoteResponse',
  'voteRequest',
  'voteResponse',
  'timeoutNow',
]);

export class Knowledge {
  readonly #node: string;
  readonly #directory: string;
  /** Random for each process. */
  readonly run: string;
  readonly #rejoinsAs: RejoinRole | null;
  /** What the node has until its core runs. */
  readonly #stored: Position;
  readonly #candidacy: Candidacy;
  /** Where the log stood when this directory took over a used name; null if the name was unused. */
  #takeover: Position | null = null;
  /** May be newer than the file. */
  state: GuardState;
  /** A name will be released as soon as its node knows that it is removed. */
  awaitsDeparture = false;

  constructor(options: KnowledgeOptions) {
    const { node, directory, first, createId, log } = options;
    this.#node = node;
    this.#directory = directory;
    this.run = createId();
    this.#rejoinsAs = options.rejoinsAs;
    const index = Math.max(log.entries.at(-1)?.index ?? 0, log.snapshot?.index ?? 0);
    this.#stored = { term: log.hardState.currentTerm, index };
    const contents = contentsOf(log, index, options.isRestoreNew);
    this.#candidacy = new Candidacy({ node, directory, first, createId, contents });
    this.state = options.state;
    this.#setCluster(options.state.cluster);
  }

  get #self(): Self {
    const { contents } = this.#candidacy;
    return { node: this.#node, directory: this.#directory, contents, cluster: this.state.cluster };
  }

  get #own(): Binding | undefined {
    return bindingOf(this.state.cluster, this.#node);
  }

  #setCluster(cluster: ClusterRecord | null): void {
    this.state = { ...this.state, cluster };
    const own = this.#own;
    this.#takeover = own?.isAdmitted && own.generation > 0 ? own.since : null;
  }

  #holdings(core: RaftView | null): Position {
    return core === null ? this.#stored : holdings(core);
  }

  standing(core: RaftView | null): Standing {
    const { contents, hasFoundCluster } = this.#candidacy;
    const isIn = this.state.cluster !== null;
    const reason = isIn ? lossOf(this.#self, this.#holdings(core)) : this.#candidacy.loss;
    if (reason !== null) return { kind: 'lost', reason };
    if (isIn) return { kind: this.#own?.isAdmitted ? 'admitted' : 'waiting' };
    if (contents === 'unidentified') return { kind: 'unidentified' };
    return { kind: hasFoundCluster ? 'waiting' : 'founding' };
  }

  /** Whether this node may take part. An empty directory first saves its cluster. */
  counts(core: RaftView | null, saved: GuardState): boolean {
    const { kind } = this.standing(core);
    const hasRun = this.#candidacy.contents === 'unidentified';
    return kind === 'unidentified' || (kind === 'admitted' && (hasRun || saved.cluster !== null));
  }

  /** Whether a peer may take part. */
  trusts(peer: string, greeting: Greeting | null): boolean {
    const { cluster } = this.state;
    const binding = bindingOf(cluster, peer);
    if (greeting === null) return (binding?.directory ?? null) === null;
    const isUnidentified = runsWithoutIdentity(greeting);
    if (cluster === null) return isUnidentified;
    if (!binding?.isAdmitted || binding.directory !== greeting.directory) return false;
    const told = bindingOf(greeting.cluster, peer);
    return (
      isUnidentified || (greeting.loss === null && isSameClaim(binding, told) && told.isAdmitted)
    );
  }

  /**
   * Whether this node has a used name, and still lacks the entries that have removed its former holder.
   * Until then, the memberships in its log are about that one.
   */
  isCatchingUp(core: RaftView): boolean {
    return this.#takeover !== null && isBefore(lastPosition(core), this.#takeover);
  }

  /** False for a message that may be meant for the former holder of this node's name. */
  admits(message: PeerMessage<unknown, unknown>, core: RaftView): boolean {
    if (this.#takeover === null || !('term' in message)) return true;
    if (ofElections.has(message.kind) && this.isCatchingUp(core)) return false;
    return message.term >= this.#takeover.term;
  }

  strangeness(peer: string, greeting: Greeting | null): string | null {
    return strangeness(this.#self, peer, greeting);
  }

  /** Learns from a peer that is no stranger. Returns why it is refused, or null. */
  hear(peer: string, greeting: Greeting | null, core: RaftView | null): string | null {
    const { cluster } = this.state;
    if (cluster === null) this.#candidacy.hear(peer, greeting);
    else if (greeting?.cluster) this.#setCluster(mergeRecords(cluster, greeting.cluster));
    this.#forgetOwnMark(core);
    return greeting?.mayRejoin === false ? greeting.loss : null;
  }

  noteProgress(core: RaftView | null): void {
    const { cluster } = this.state;
    if (cluster !== null && core !== null) this.#setCluster(withProgress(cluster, core, this.run));
    this.#forgetOwnMark(core);
  }

  /** The own mark is kept only as proof of a loss. So the only member of a cluster can start after a repair. */
  #forgetOwnMark(core: RaftView | null): void {
    const { cluster } = this.state;
    if (cluster === null || isBefore(this.#holdings(core), this.#own?.mark ?? origin)) return;
    this.#setCluster(withMark(cluster, this.#node, origin));
  }

  /** Takes the steps that are due: founds, claims, admits, releases, and asks to rejoin. */
  advance(situation: Situation, saved: GuardState): void {
    const { heard, core } = situation;
    if (this.state.cluster === null) {
      this.state = this.#candidacy.next(this.state, situation);
      this.#setCluster(this.state.cluster);
    }
    this.noteProgress(core);
    const { cluster, isRejoining } = this.state;
    const { kind } = this.standing(core);
    const role = this.#rejoinsAs;
    this.awaitsDeparture = false;
    if (kind === 'lost' && role !== null) this.state = { ...this.state, isRejoining: true };
    if (kind !== 'admitted' || cluster === null || saved.cluster === null || core === null) return;
    const decided =
      core.role.kind === 'leader' ? this.#lead(cluster, saved.cluster, core, heard) : [];
    this.#setCluster(withBindings(cluster, [...claims(cluster, core, heard), ...decided]));
    if (!isRejoining || core.commitIndex < (this.#takeover?.index ?? 0)) return;
    // A joint configuration still needs a majority of the voters without this node.
    const committed = committedMembership(core);
    if (
      role === null ||
      (hasRole(committed, this.#node, role) && committed.outgoing.length === 0)
    ) {
      this.state = { ...this.state, isRejoining: false };
    }
  }

  #lead(cluster: ClusterRecord, saved: ClusterRecord, core: RaftView, heard: Heard): Binding[] {
    const followers = core.role.kind === 'leader' ? core.role.progress : [];
    const isBeingTold = ({ node }: Binding): boolean => {
      const greeting = heard.get(node);
      const isListening = greeting !== undefined && this.trusts(node, greeting);
      return isListening && followers.some(({ peer }) => peer === node);
    };
    const vacant = vacancies(cluster, core);
    this.awaitsDeparture = vacant.some(isBeingTold);
    return [...admissions(saved, core, heard), ...vacant.filter((it) => !isBeingTold(it))];
  }

  rejoiningStep(peer: NodeId, greeting: Greeting, core: RaftView): Change | null {
    const { cluster } = this.state;
    return cluster === null ? null : rejoiningStep(cluster, core, peer, greeting);
  }

  /** Others rely on a pledge and on bindings, so only saved ones are told. Marks and terms are the newest. */
  greeting(core: RaftView | null, saved: GuardState): Omit<Greeting, 'version' | keyof Health> {
    const standing = this.standing(core);
    const promise = core !== null && standing.kind === 'admitted' ? promiseOf(core) : origin;
    const isSure = this.state.cluster !== null || this.#candidacy.isSure;
    const newest = (binding: Binding): Binding => {
      const known = bindingOf(this.state.cluster, binding.node);
      if (!isSameClaim(binding, known)) return binding;
      return { ...binding, mark: known === this.#own ? latest(known.mark, promise) : known.mark };
    };
    return {
      run: this.run,
      directory: this.#directory,
      contents: this.#candidacy.contents,
      cluster: saved.cluster && {
        ...saved.cluster,
        bindings: saved.cluster.bindings.map(newest),
        terms: this.state.cluster?.terms ?? [],
      },
      proposal: saved.cluster === null ? this.#candidacy.proposal : null,
      pledge: saved.pledge?.proposal ?? null,
      loss: standing.kind === 'lost' ? standing.reason : null,
      mayRejoin: this.#rejoinsAs !== null,
      rejoinsAs: this.state.isRejoining && isSure ? this.#rejoinsAs : null,
    };
  }
}

/** A log that begins with a backup has one entry, and no election has followed it. */
function contentsOf(
  { hardState, snapshot }: StoredLog<unknown>,
  lastIndex: number,
  isRestoreNew: boolean,
): Contents {
  if (hardState.currentTerm === 0) return 'empty';
  const isBackup = lastIndex === 1 && hardState.currentTerm === snapshot?.term;
  if (!isBackup || hardState.votedFor !== null) return 'unidentified';
  return isRestoreNew ? 'restored' : 'empty';
}
