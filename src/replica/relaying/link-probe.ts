/**
 * A link probe determines which links in the cluster work. Its messages have the wire type `survey`.
 *
 * Each probe has a number. Every participant sends a probe message to every other node, listing the links that it knows
 * to have worked during this probe. Probe messages are never relayed, so the arrival of one proves that the link from
 * its sender to its receiver works. Each node gossips what it has learned, so it learns about every link that is
 * connected to it by a path of working links.
 *
 * Within one probe, the set of known links only grows, so messages may be lost, duplicated and reordered. A link that
 * breaks is detected by the next probe, which starts from an empty set.
 */

import type { NodeId } from '../../raft/index.ts';

/** A link probe message: the working links that its sender knows of. */
export interface ProbeMessage {
  /** The cluster-wide sequence number of the probe. */
  readonly number: number;
  /** For each known participant, the nodes from which it has received a message during this probe. */
  readonly heard: { readonly [node: string]: readonly NodeId[] };
}

/** The result of merging a received probe message. */
export type MergeResult =
  /** The message is from an earlier link probe, so its sender does not know the current one. */
  | 'old'
  /** A later link probe has begun, and this node now takes part in it. */
  | 'joined'
  /** The message added links or participants to the current probe. */
  | 'more'
  /** The message contained nothing new. */
  | 'nothing';

export class LinkProbe {
  readonly #id: NodeId;
  readonly #nodes: readonly NodeId[];
  #number = 0;
  /** For each node, the senders it has heard from. The lists are immutable, because outgoing messages share them. */
  readonly #sendersByReceiver = new Map<NodeId, readonly NodeId[]>();
  /** The number of participants plus working links known to this node. It only grows during a probe. */
  #factCount = 0;
  /**
   * For each peer, the largest number of participants plus links that it has reported. Every report is merged into
   * `#sendersByReceiver`, so a peer whose count equals `#factCount` knows everything that this node knows.
   */
  readonly #factCountByNode = new Map<NodeId, number>();
  /** The cached outgoing message, or null if it must be rebuilt. */
  #message: ProbeMessage | null = null;

  /** @param nodes all nodes of the cluster; the caller may add others to this list later */
  constructor(id: NodeId, nodes: readonly NodeId[]) {
    this.#id = id;
    this.#nodes = nodes;
  }

  /** The cluster-wide sequence number of the current probe. */
  get number(): number {
    return this.#number;
  }

  /** Starts a new link probe, or joins the one with this number. */
  begin(number: number = this.#number + 1): void {
    this.#number = number;
    this.#sendersByReceiver.clear();
    this.#factCount = 0;
    this.#factCountByNode.clear();
    this.#recordLinks(this.#id, []);
  }

  /** The probe message to send now. */
  message(): ProbeMessage {
    this.#message ??= { number: this.#number, heard: Object.fromEntries(this.#sendersByReceiver) };
    return this.#message;
  }

  /** Merges the links reported in another node's probe message. */
  merge(from: NodeId, { number, heard }: ProbeMessage): MergeResult {
    if (number < this.#number) return 'old';
    const isLater = number > this.#number;
    if (isLater) this.begin(number);
    const previousFactCount = this.#factCount;
    this.#recordLinks(this.#id, [from]);
    let reportedFactCount = 0;
    for (const receiver of this.#nodes) {
      // Own properties only, because a node may be called "constructor".
      if (!Object.hasOwn(heard, receiver)) continue;
      // Record the receiver as a probe participant even if it has not heard from any node yet.
      reportedFactCount += 1 + this.#recordLinks(receiver, heard[receiver] ?? []);
    }
    this.#factCountByNode.set(
      from,
      Math.max(reportedFactCount, this.#factCountByNode.get(from) ?? 0),
    );
    if (isLater) return 'joined';
    return this.#factCount > previousFactCount ? 'more' : 'nothing';
  }

  /** Whether `node` has heard from this node, and already knows all participants and links that this node knows. */
  isPeerUpToDate(node: NodeId): boolean {
    return this.isLinkUp(this.#id, node) && this.#factCountByNode.get(node) === this.#factCount;
  }

  /** Records working links from `senders` to `receiver`. Returns how many senders are other members of the cluster. */
  #recordLinks(receiver: NodeId, senders: readonly NodeId[]): number {
    const before = this.#sendersByReceiver.get(receiver);
    let known = before ?? [];
    let others = 0;
    for (const sender of senders) {
      if (!known.includes(sender)) {
        if (receiver === sender || !this.#nodes.includes(sender)) continue;
        known = [...known, sender];
        this.#factCount++;
      }
      others++;
    }
    if (before === undefined) this.#factCount++;
    if (known === before) return others;
    this.#sendersByReceiver.set(receiver, known);
    this.#message = null;
    return others;
  }

  isParticipant(node: NodeId): boolean {
    return this.#sendersByReceiver.has(node);
  }

  /** Whether messages from `sender` reach `receiver` directly, as far as is known. */
  isLinkUp(sender: NodeId, receiver: NodeId): boolean {
    return this.#sendersByReceiver.get(receiver)?.includes(sender) ?? false;
  }

  /** The set of working links, encoded as a string for comparison. */
  get links(): string {
    const nodes = this.#nodes;
    return nodes.map((receiver) => nodes.map((sender) => this.isLinkUp(sender, receiver))).join();
  }

  /** Whether every link works. */
  get isComplete(): boolean {
    return this.#nodes.every((receiver) =>
      this.#nodes.every((sender) => sender === receiver || this.isLinkUp(sender, receiver)),
    );
  }

  /**
   * The shortest path over working links: the nodes after `from`, with `to` last. Null when no path
   * is known. Ties are broken by node order.
   */
  path(from: NodeId, to: NodeId): readonly NodeId[] | null {
    if (this.isLinkUp(from, to)) return [to];
    if (!this.#sendersByReceiver.has(to)) return null;
    const reached = [from];
    const paths: (readonly NodeId[])[] = [[]];
    for (const path of paths) {
      const last = path.at(-1) ?? from;
      if (last === to) return path;
      for (const next of this.#nodes) {
        if (reached.includes(next) || !this.isLinkUp(last, next)) continue;
        reached.push(next);
        paths.push([...path, next]);
      }
    }
    return null;
  }
}
