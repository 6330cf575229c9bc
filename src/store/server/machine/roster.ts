/**
 * The member list, as clients have requested it. The leader changes Raft's voters and learners to match: see
 * cluster/membership-sync.ts.
 */

import type { Membership } from '../../../raft/index.ts';
import { RefusedRequest } from '../../mvcc/requests.ts';
import { isPeerUrl } from '../config/urls.ts';
import { checkLevel } from '../config/version.ts';

export interface MemberRecord {
  /** The member's Raft node id. The id is never reused after the member is removed. */
  readonly node: string;
  /** The member's `--name`. Empty until the member has started. */
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
  readonly isLearner: boolean;
}

export type MemberChange =
  | ({ readonly kind: 'add' } & Pick<MemberRecord, 'node' | 'peerURLs' | 'isLearner'>)
  | ({ readonly kind: 'update' } & Pick<MemberRecord, 'node' | 'peerURLs'>)
  | { readonly kind: 'promote' | 'remove'; readonly node: string };

/** The details that a member publishes when it starts. */
export type Publication = Pick<MemberRecord, 'name' | 'clientURLs'> &
  Partial<Pick<MemberRecord, 'node' | 'peerURLs'>>;

/**
 * The command that updates a member's record after an address change, a rejoin or a disarmed alarm: see
 * cluster/publish.ts.
 */
export interface MemberRenewal {
  readonly node: string;
  /** The new peer URLs, or null if they are unchanged. */
  readonly peerURLs: readonly string[] | null;
  /**
   * Whether to clear the member's CORRUPT alarm, because it rejoined with a new data directory or a client disarmed it.
   */
  readonly isReplaced: boolean;
  /**
   * The alarm that a client disarms. This field does not affect the replicated state.
   */
  readonly disarmed?: 'NOSPACE' | 'CORRUPT';
}

/** Raises the feature level, stating that all listed members support it: see cluster/levels.ts. */
export interface LevelUpgrade {
  readonly level: number;
  readonly members: readonly string[];
}

export interface RosterState {
  readonly members: readonly MemberRecord[];
  readonly removed: readonly string[];
  readonly leaving?: readonly MemberRecord[];
  readonly corrupt?: readonly string[];
  readonly level?: number;
}

/** How many records of removed members are kept. */
const maxLeaving = 10;

export class Roster {
  readonly #members = new Map<string, MemberRecord>();
  readonly #removed = new Set<string>();
  /** The most recently removed members. They stay in member lists while Raft still needs them. */
  #leaving: readonly MemberRecord[];
  readonly #corrupt = new Set<string>();
  #level: number;

  /** @throws Error when this version is too old for the state */
  constructor(state?: RosterState) {
    this.#level = state?.level ?? 0;
    checkLevel(this.#level);
    for (const member of state?.members ?? []) this.#members.set(member.node, member);
    for (const node of state?.removed ?? []) this.#removed.add(node);
    this.#leaving = state?.leaving ?? [];
    for (const node of state?.corrupt ?? []) this.#corrupt.add(node);
  }

  save(): RosterState {
    return {
      members: [...this.#members.values()],
      removed: [...this.#removed],
      leaving: this.#leaving,
      corrupt: [...this.#corrupt],
      level: this.#level,
    };
  }

  get members(): Iterable<MemberRecord> {
    return this.#members.values();
  }

  /** The node ids of all members: those in Raft's membership, and those that were added but have not joined yet. */
  nodesWith({ voters, learners }: Membership): string[] {
    const nodes = new Set<string>([...voters, ...learners, ...this.#members.keys()]);
    return [...nodes].filter((node) => !this.#removed.has(node));
  }

  get removed(): ReadonlySet<string> {
    return this.#removed;
  }

  /** The members whose keys differ from those of the others: see maintenance/corruption-check.ts. */
  get corrupt(): ReadonlySet<string> {
    return this.#corrupt;
  }

  /** The cluster's feature level, which all members support. */
  get level(): number {
    return this.#level;
  }

  /** @throws Error when this version is too old */
  raise({ level, members }: LevelUpgrade): void {
    // Ignore the command if a member was added after it was proposed, because that member may run an older version.
    if ([...this.#members.keys()].some((node) => !members.includes(node))) return;
    checkLevel(level);
    this.#level = Math.max(this.#level, level);
  }

  noteCorrupt(node: string): void {
    if (!this.#removed.has(node)) this.#corrupt.add(node);
  }

  get(node: string): MemberRecord | undefined {
    return this.#members.get(node) ?? this.#leaving.find((record) => record.node === node);
  }

  publish({ name, clientURLs, node = name, peerURLs }: Publication): void {
    if (this.#removed.has(node)) return;
    const existing = this.#members.get(node) ?? { isLearner: false, peerURLs: [] };
    // A restart with old flags must not undo a later update of the peer URLs.
    const isChanged = existing.peerURLs.length > 0;
    const urls = isChanged ? existing.peerURLs : (peerURLs ?? []);
    this.#members.set(node, { ...existing, node, name, clientURLs, peerURLs: urls });
  }

  renew({ node, peerURLs, isReplaced }: MemberRenewal): void {
    const existing = this.#members.get(node);
    if (existing !== undefined && peerURLs !== null)
      this.#members.set(node, { ...existing, peerURLs });
    // Clear the CORRUPT alarm. If the member's keys still differ, the next corruption check raises it again.
    if (isReplaced) this.#corrupt.delete(node);
  }

  /** @throws RefusedRequest */
  change(change: MemberChange): void {
    const { kind, node } = change;
    const existing = this.#members.get(node) ?? {
      node,
      name: node,
      peerURLs: [],
      clientURLs: [],
      isLearner: false,
    };
    if (this.#removed.has(node)) throw new RefusedRequest('memberNotFound');
    switch (kind) {
      case 'add':
        this.#checkUrlsUnused(change.peerURLs, node);
        this.#members.set(node, { ...change, name: '', clientURLs: [] });
        break;
      case 'update':
        this.#checkUrlsUnused(change.peerURLs, node);
        this.#members.set(node, { ...existing, peerURLs: change.peerURLs });
        break;
      case 'promote':
        this.#members.set(node, { ...existing, isLearner: false });
        break;
      case 'remove':
        this.#checkNotLast(existing);
        this.#leaving = [...this.#leaving, existing].slice(-maxLeaving);
        this.#members.delete(node);
        this.#removed.add(node);
        this.#corrupt.delete(node);
        break;
    }
  }

  /**
   * Rejects removing the last voter, which could happen if two members remove each other concurrently. A cluster
   * without voters could never recover.
   */
  #checkNotLast(leaving: MemberRecord): void {
    const canVote = ({ isLearner, clientURLs }: MemberRecord): boolean =>
      !isLearner && clientURLs.length > 0;
    const others = [...this.#members.values()].filter(({ node }) => node !== leaving.node);
    if (canVote(leaving) && !others.some(canVote)) throw new RefusedRequest('notEnoughStarted');
  }

  #checkUrlsUnused(peerURLs: readonly string[], owner: string): void {
    for (const member of this.#members.values()) {
      const isTaken =
        member.node !== owner && member.peerURLs.some((url) => peerURLs.includes(url));
      if (isTaken) throw new RefusedRequest('peerURLsExist');
    }
  }
}

/** @throws Error when the bytes are not a valid `Publication` */
export function parsePublication(bytes: Uint8Array): Publication {
  const value: Partial<Publication> = JSON.parse(Buffer.from(bytes).toString());
  if (typeof value.name === 'string' && Array.isArray(value.clientURLs))
    return value as Publication;
  throw new Error('malformed publish command: missing name or client URLs');
}

/** @throws Error when the bytes are not a valid `MemberRenewal` */
export function parseRenewal(bytes: Uint8Array): MemberRenewal {
  const value: Partial<MemberRenewal> = JSON.parse(Buffer.from(bytes).toString());
  const { node, peerURLs } = value;
  const hasURLs = peerURLs === null || (Array.isArray(peerURLs) && peerURLs.every(isPeerUrl));
  if (typeof node === 'string' && hasURLs) return value as MemberRenewal;
  throw new Error('malformed member renewal command');
}

/** @throws Error when the bytes are not a valid `LevelUpgrade` */
export function parseLevelUpgrade(bytes: Uint8Array): LevelUpgrade {
  const value: Partial<LevelUpgrade> = JSON.parse(Buffer.from(bytes).toString());
  if (Number.isSafeInteger(value.level) && Array.isArray(value.members))
    return value as LevelUpgrade;
  throw new Error('malformed feature level command');
}

/** @throws Error when the bytes are not a valid `MemberChange` */
export function parseMemberChange(bytes: Uint8Array): MemberChange {
  const value: Partial<MemberChange> = JSON.parse(Buffer.from(bytes).toString());
  const isKnown = ['add', 'update', 'promote', 'remove'].includes(value.kind ?? '');
  const hasURLs =
    !['add', 'update'].includes(value.kind ?? '') ||
    ('peerURLs' in value && Array.isArray(value.peerURLs));
  if (isKnown && hasURLs && typeof value.node === 'string') return value as MemberChange;
  throw new Error('malformed membership change command');
}
