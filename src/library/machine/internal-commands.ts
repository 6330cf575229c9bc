/**
 * Internal commands are log entries in which nodes report on their state machines. They share the log with client
 * commands, so all nodes see them in the same order, including nodes that were down.
 *
 * A node that runs 0.7.0 stops at an unknown kind of internal command, but ignores a state report for index 0, and
 * unknown fields. So the kinds that it lacks are stored as the field `wrapped` of such a report.
 */

import { check, count, object } from '../../raft/parsing/fields.ts';
import type { Fingerprint } from '../divergence/fingerprint.ts';
import { maxDigestFields, type ResultDigest } from '../divergence/result-digest.ts';
import type { Text } from './text.ts';

export type InternalCommand =
  /** The version of a node's current machine. */
  | {
      readonly kind: 'version';
      readonly node: string;
      readonly version: number;
      /** The machine's initial snapshot in base64, in a new cluster: see initial-state.ts. */
      readonly initialState: string | null;
    }
  /** The voters must compare their states as of this entry. */
  | { readonly kind: 'compare'; readonly voters: readonly string[] }
  /** Reports a node's state hash for the comparison that started at log index `index`. */
  | ({ readonly kind: 'state'; readonly node: string; readonly index: number } & StateHash)
  /** The voters must compare the results of the commands since the previous such entry. */
  | { readonly kind: 'compareResults'; readonly voters: readonly string[] }
  /** Reports a node's results for the `compareResults` entry at log index `index`. Null if it lacks some of them. */
  | {
      readonly kind: 'results';
      readonly node: string;
      readonly index: number;
      readonly digest: ResultDigest | null;
    };

/** The hashes of a node's state machine, which are compared with those of other nodes to detect divergence. */
export interface StateHash {
  /** The version of the node's machine; 0 for none. Only states of one version are comparable. */
  readonly version: number;
  /** The hash of the encoded sessions and snapshot. */
  readonly hash: string;
  /** The fingerprint of the snapshot. Null if it is unknown. */
  readonly state: Fingerprint | null;
  /** Set only in stored logs: see stored-results.ts. */
  readonly results: Fingerprint | null;
  /**
   * Whether the node has restored a snapshot since all voters last had identical snapshot bytes. A restore may change
   * the representation of the state without changing its meaning.
   */
  readonly isRestored: boolean;
}

const ignoredReport = { kind: 'state', node: '-', version: 0, index: 0, hash: '0' };

export function encodeInternalCommand(command: InternalCommand): Text {
  const isWrapped = command.kind === 'compareResults' || command.kind === 'results';
  return `n${JSON.stringify(isWrapped ? { ...ignoredReport, wrapped: command } : command)}` as Text;
}

export function isInternalCommand(text: Text): boolean {
  return text.startsWith('n');
}

/** @throws Error when the command is not valid */
export function parseInternalCommand(text: Text): InternalCommand {
  const outer = object(JSON.parse(text.slice(1)), 'an internal command');
  const fields = object(outer['wrapped'] ?? outer, 'a wrapped command');
  const { kind, node, voters, hash, initialState = null, state = null, results = null } = fields;
  if (kind === 'compare' || kind === 'compareResults') {
    check(Array.isArray(voters) && voters.every(isName), 'voters must be an array of node names');
    return { kind, voters };
  }
  check(isName(node), 'node must be a node name');
  if (kind === 'results') {
    const { digest } = fields;
    check(isDigest(digest), 'digest must be an array of integer triples');
    return { kind, node, index: count(fields, 'index'), digest };
  }
  const version = count(fields, 'version');
  if (kind === 'version') {
    check(
      initialState === null || typeof initialState === 'string',
      'initialState must be a string',
    );
    return { kind, node, version, initialState };
  }
  check(kind === 'state', 'unknown internal command kind');
  check(typeof hash === 'string' && /^[0-9a-f]{1,64}$/.test(hash), 'hash must be a hex string');
  check(isFingerprint(state) && isFingerprint(results), 'a fingerprint must be two integers');
  const isRestored = fields['isRestored'] === true;
  return { kind, node, version, index: count(fields, 'index'), hash, state, results, isRestored };
}

function isIntegers(value: unknown, length: number): boolean {
  return Array.isArray(value) && value.length === length && value.every(Number.isInteger);
}

function isFingerprint(value: unknown): value is Fingerprint | null {
  return value === null || isIntegers(value, 2);
}

function isDigest(value: unknown): value is ResultDigest | null {
  if (!Array.isArray(value)) return value === null;
  return value.length <= maxDigestFields && value.every((field) => isIntegers(field, 3));
}

export function isName(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}
