/**
 * Finds out which links of a cluster work.
 *
 * Each *survey* has a number. Every node that takes part sends a survey message to every other
 * node. The message says which nodes have heard which others in this survey, as far as the sender
 * knows. It is never forwarded, so its arrival proves that the link from sender to receiver works.
 * Each node repeats what it has learned, so all nodes learn about every link that a path of working
 * links connects to them.
 *
 * Within one survey, knowledge only grows. So messages may be lost, duplicated and reordered. A
 * link that breaks is detected by the next survey, which starts without any knowledge.
 */

import type { NodeId } from '../../raft/index.ts';

/** A survey message: for each node known to take part, the nodes that it has heard. */
export interface SurveyWord {
  /** Counts the surveys of the cluster. */
  readonly number: number;
  /** For each node, the nodes that it has heard in this survey. */
  readonly heard: { readonly [node: string]: readonly NodeId[] };
}

/** What a survey message meant to its receiver. */
export type SurveyNews =
  /** The message is from an earlier survey, so its sender does not know the current one. */
  | 'old'
  /** A later survey has begun, and this node now takes part in it. */
  | 'joined'
  | 'more'
  | 'nothing';

export class Survey {
  readonly #id: NodeId;
  readonly #nodes: readonly NodeId[];
  #number = 0;
  /** For each node, the nodes that it has heard. Messages share these lists, so they never change. */
  readonly #heard = new Map<NodeId, readonly NodeId[]>();
  /** The number of facts in `#heard`: who takes part, and who has heard whom. */
  #facts = 0;
  /** The most facts that each other node has sent. They are all in `#heard`. */
  readonly #factsFrom = new Map<NodeId, number>();
  /** The message with these facts, once it was needed. */
  #word: SurveyWord | null = null;

  /** @param nodes all nodes of the cluster; the caller may add others to this list later */
  constructor(id: NodeId, nodes: readonly NodeId[]) {
    this.#id = id;
    this.#nodes = nodes;
  }

  /** Counts the surveys of the cluster. */
  get number(): number {
    return this.#number;
  }

  /** Starts a new survey, or joins the one with this number. */
  begin(number: number = this.#number + 1): void {
    this.#number = number;
    this.#heard.clear();
    this.#facts = 0;
    this.#factsFrom.clear();
    this.#note(this.#id, []);
  }

  /** The survey message to send now. */
  word(): SurveyWord {
    this.#word ??= { number: this.#number, heard: Object.fromEntries(this.#heard) };
    return this.#word;
  }

  /** Learns from another node's survey message. */
  take(from: NodeId, { number, heard }: SurveyWord): SurveyNews {
    if (number < this.#number) return 'old';
    const isLater = number > this.#number;
    if (isLater) this.begin(number);
    const factsBefore = this.#facts;
    this.#note(this.#id, [from]);
    let facts = 0;
    for (const hearer of this.#nodes) {
      // Own properties only, because a node may be called "constructor".
      if (!Object.hasOwn(heard, hearer)) continue;
      // A node that takes part but has heard no other node yet is recorded too.
      facts += 1 + this.#note(hearer, heard[hearer] ?? []);
    }
    this.#factsFrom.set(from, Math.max(facts, this.#factsFrom.get(from) ?? 0));
    if (isLater) return 'joined';
    return this.#facts > factsBefore ? 'more' : 'nothing';
  }

  /** Whether a node has said everything that this one knows, and has heard this one. */
  hasNoNewsFor(node: NodeId): boolean {
    return this.works(this.#id, node) && this.#factsFrom.get(node) === this.#facts;
  }

  /** Records whom `hearer` has heard. Returns how many of them are other nodes of the cluster. */
  #note(hearer: NodeId, senders: readonly NodeId[]): number {
    const before = this.#heard.get(hearer);
    let known = before ?? [];
    let others = 0;
    for (const sender of senders) {
      if (!known.includes(sender)) {
        if (hearer === sender || !this.#nodes.includes(sender)) continue;
        known = [...known, sender];
        this.#facts++;
      }
      others++;
    }
    if (before === undefined) this.#facts++;
    if (known === before) return others;
    this.#heard.set(hearer, known);
    this.#word = null;
    return others;
  }

  takesPart(node: NodeId): boolean {
    return this.#heard.has(node);
  }

  /** Whether messages from `sender` reach `hearer` directly, as far as is known. */
  works(sender: NodeId, hearer: NodeId): boolean {
    return this.#heard.get(hearer)?.includes(sender) ?? false;
  }

  /** The links that work, as a text that is equal for equal links. */
  get links(): string {
    const nodes = this.#nodes;
    return nodes.map((hearer) => nodes.map((sender) => this.works(sender, hearer))).join();
  }

  /** Whether every link works. */
  get isComplete(): boolean {
    return this.#nodes.every((hearer) =>
      this.#nodes.every((sender) => sender === hearer || this.works(sender, hearer)),
    );
  }

  /**
   * The shortest path over working links: the nodes after `from`, with `to` last. Null when no path
   * is known. Of several shortest paths, the first one in the order of the nodes.
   */
  path(from: NodeId, to: NodeId): readonly NodeId[] | null {
    if (this.works(from, to)) return [to];
    if (!this.#heard.has(to)) return null;
    const reached = [from];
    const paths: (readonly NodeId[])[] = [[]];
    for (const path of paths) {
      const last = path.at(-1) ?? from;
      if (last === to) return path;
      for (const next of this.#nodes) {
        if (reached.includes(next) || !this.works(last, next)) continue;
        reached.push(next);
        paths.push([...path, next]);
      }
    }
    return null;
  }
}
