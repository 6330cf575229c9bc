/** The identity handshake, which a node sends when it connects and again whenever its contents change. */

import { tooOldError } from '../../common/too-old.ts';
import { check, count, type Fields, flag, object } from '../../raft/parsing/fields.ts';
import type { FormerRole, FormerRoles, RejoinRole } from './former-roles.ts';
import type { TermRecord } from './history.ts';
import type { Binding, ClusterRecord, Position } from './record.ts';

/**
 * What a data directory holds before it belongs to a cluster that has a cluster ID:
 *
 * - `empty`: nothing, so it may be new or wiped;
 * - `restored`: a backup, from which a new cluster will start;
 * - `unidentified`: the log of a cluster that has no cluster ID, as in a data directory written by version 0.2.0.
 */
export type Contents = 'empty' | 'restored' | 'unidentified';

/** A node's report about file corruption: see repair-approval.ts. */
export interface FileHealth {
  /** Describes the corruption that the node has found in its files. */
  readonly damage: string | null;
  /** Whether the node fails to read a file from its disk. */
  readonly isUnreadable: boolean;
  /**
   * The current voters, sent for the benefit of a corrupt peer that cannot read the membership from its own log. Empty
   * if no peer is corrupt.
   */
  readonly voters: readonly string[];
  /** Whether the node is requesting approval to quarantine its files. */
  readonly isPetitioning: boolean;
  /** The run IDs of the repair requests for which the node has verified all its files. */
  readonly checked: readonly string[];
  /** The run IDs of the repair requests that the node approves as leader. */
  readonly consents: readonly string[];
}

export interface Handshake extends FileHealth {
  /** The run ID, which is chosen at random for each process. */
  readonly run: string;
  /**
   * A sequence number that increases whenever a field other than the high-water marks changes. The receiver needs it
   * because handshakes travel over two connections and can be reordered.
   */
  readonly version: number;
  /** The id of the node's directory. */
  readonly directory: string;
  readonly contents: Contents;
  /** The node's cluster record. It contains only bindings that the node has persisted. */
  readonly cluster: ClusterRecord | null;
  /** The ID that this node proposes for a new cluster, and the one that it has voted for: see bootstrap.ts. */
  readonly proposal: string | null;
  readonly pledge: string | null;
  /** Describes the data loss that excludes the node from Raft, if it has detected any. */
  readonly loss: string | null;
  /**
   * Whether the node is configured to rejoin after data loss. Such a node stays connected to its peers, although its
   * Raft messages are blocked.
   */
  readonly mayRejoin: boolean;
  /**
   * Null unless the node asks to rejoin after data loss. The role itself is ignored: see `formerRoles`.
   */
  readonly rejoinsAs: RejoinRole | null;
  /** The roles that the node has persisted. Null in a repair request. */
  readonly formerRoles: FormerRoles | null;
}

/** The latest handshake of each connected peer; null for a peer without a data directory, which sends none. */
export type PeerHandshakes = ReadonlyMap<string, Handshake | null>;

export const runsWithoutIdentity = (handshake: Handshake | null): boolean =>
  handshake === null || (handshake.cluster === null && handshake.contents === 'unidentified');

/** Truncates a description that may contain long paths, so that the handshake fits into a hello frame. */
export const truncateDescription = (corruption: string): string =>
  corruption.length > 600 ? `…${corruption.slice(-600)}` : corruption;

/**
 * @param isDialed whether this node has dialed the sender
 * @throws Error if the handshake is malformed, or its sender is too old
 */
export function parseHandshake(json: string, isDialed = false): Handshake {
  const fields = object(JSON.parse(json), 'handshake');
  // Only versions before 0.8.0 send no former roles.
  if ('run' in fields && !('formerRoles' in fields))
    throw tooOldError(isDialed ? 'the peer' : 'the caller');
  const { contents, rejoinsAs } = fields;
  check(
    contents === 'empty' || contents === 'restored' || contents === 'unidentified',
    'handshake has an invalid contents field',
  );
  check(
    rejoinsAs === null || rejoinsAs === 'voter' || rejoinsAs === 'learner',
    'handshake has an invalid rejoinsAs field',
  );
  return {
    run: stringField(fields, 'run'),
    version: count(fields['version'], 'version'),
    directory: stringField(fields, 'directory'),
    contents,
    cluster: fields['cluster'] === null ? null : parseRecord(fields['cluster']),
    proposal: nullableStringField(fields, 'proposal'),
    pledge: nullableStringField(fields, 'pledge'),
    loss: nullableStringField(fields, 'loss'),
    mayRejoin: flag(fields['mayRejoin'], 'mayRejoin'),
    rejoinsAs,
    formerRoles: parseFormerRoles(fields['formerRoles']),
    ...parseHealth(fields),
  };
}

function parseHealth(fields: Fields): FileHealth {
  return {
    damage: nullableStringField(fields, 'damage'),
    isUnreadable: flag(fields['isUnreadable'], 'isUnreadable'),
    voters: stringArrayField(fields, 'voters'),
    isPetitioning: flag(fields['isPetitioning'], 'isPetitioning'),
    checked: stringArrayField(fields, 'checked'),
    consents: stringArrayField(fields, 'consents'),
  };
}

function parseFormerRoles(value: unknown): FormerRoles | null {
  if (value === null) return null;
  const fields = object(value, 'formerRoles');
  return {
    changedAt: parsePosition(object(fields['changedAt'], 'changedAt')),
    roles: objectArrayField(fields, 'roles').map(parseFormerRole),
  };
}

function parseFormerRole(fields: Fields): FormerRole {
  const { role } = fields;
  check(role === 'voter' || role === 'learner', 'role must be "voter" or "learner"');
  const notedAt = parsePosition(object(fields['notedAt'], 'notedAt'));
  return { node: stringField(fields, 'node'), role, notedAt };
}

function parseRecord(value: unknown): ClusterRecord {
  const fields = object(value, 'a cluster');
  return {
    id: stringField(fields, 'id'),
    isUpgraded: flag(fields['isUpgraded'], 'isUpgraded'),
    bindings: objectArrayField(fields, 'bindings').map(parseBinding),
    terms: objectArrayField(fields, 'terms').map(parseTerm),
  };
}

function parseBinding(fields: Fields): Binding {
  return {
    node: stringField(fields, 'node'),
    generation: count(fields['generation'], 'generation'),
    directory: nullableStringField(fields, 'directory'),
    isAdmitted: flag(fields['isAdmitted'], 'isAdmitted'),
    since: parsePosition(object(fields['since'], 'since')),
    mark: parsePosition(object(fields['mark'], 'mark')),
  };
}

function parsePosition(fields: Fields): Position {
  return { term: count(fields['term'], 'term'), index: count(fields['index'], 'index') };
}

function parseTerm(fields: Fields): TermRecord {
  const leader = fields['leader'] === null ? null : object(fields['leader'], 'leader');
  return {
    term: count(fields['term'], 'term'),
    leader: leader && {
      run: stringField(leader, 'run'),
      firstIndex: count(leader['firstIndex'], 'firstIndex'),
    },
    commitIndex: count(fields['commitIndex'], 'commitIndex'),
  };
}

function stringField(fields: Fields, name: string): string {
  const value = fields[name];
  check(typeof value === 'string', `${name} must be a string`);
  return value;
}

const nullableStringField = (fields: Fields, name: string): string | null =>
  fields[name] === null ? null : stringField(fields, name);

function stringArrayField(fields: Fields, name: string): readonly string[] {
  const value = fields[name];
  const isString = (item: unknown): boolean => typeof item === 'string';
  check(Array.isArray(value) && value.every(isString), `${name} must be an array of strings`);
  return value;
}

function objectArrayField(fields: Fields, name: string): readonly Fields[] {
  const value = fields[name];
  check(Array.isArray(value), `${name} must be an array`);
  return value.map((item) => object(item, name));
}
