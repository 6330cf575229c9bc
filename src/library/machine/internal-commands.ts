/**
 * Internal commands are log entries in which nodes report on their state machines. They share the log with client
 * commands, so all nodes see them in the same order, including nodes that were down.
 *
 * The kinds for results are stored as the field `wrapped` of a state report for index 0, which has no other meaning.
 */

import { check, count, object } from '../../raft/parsing/fields.ts';
import { type Digest, maxDigestFields } from '../divergence/digest.ts';
import type { Fingerprint } from '../divergence/fingerprint.ts';
import type { StateReport } from '../divergence/state-report.ts';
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
  /** Opens a checkpoint of the states: see divergence/checkpoint.ts. */
  | { readonly kind: 'compare'; readonly voters: readonly string[] }
  /** Reports a node's state for the `compare` entry at log index `index`. */
  | ({ readonly kind: 'state'; readonly node: string; readonly index: number } & StateReport)
  /** Opens a checkpoint of the command results since the previous such entry. */
  | { readonly kind: 'compareResults'; readonly voters: readonly string[] }
  /** Reports a node's results for the `compareResults` entry at log index `index`. Null if it lacks some of them. */
  | {
      readonly kind: 'results';
      readonly node: string;
      readonly index: number;
      readonly digest: Digest | null;
    };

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
  const { kind, node, voters, hash, initialState = null, state = null, digest = null } = fields;
  if (kind === 'compare' || kind === 'compareResults') {
    check(Array.isArray(voters) && voters.every(isName), 'voters must be an array of node names');
    return { kind, voters };
  }
  check(isName(node), 'node must be a node name');
  check(isDigest(digest), 'digest must be an array of integer triples');
  if (kind === 'results') return { kind, node, index: count(fields['index'], 'index'), digest };
  const version = count(fields['version'], 'version');
  if (kind === 'version') {
    check(
      initialState === null || typeof initialState === 'string',
      'initialState must be a string',
    );
    return { kind, node, version, initialState };
  }
  check(kind === 'state', 'unknown internal command kind');
  check(typeof hash === 'string' && /^[0-9a-f]{1,64}$/.test(hash), 'hash must be a hex string');
  check(isFingerprint(state), 'a fingerprint must be two integers');
  const isRestored = fields['isRestored'] === true;
  const resultProperties =
    (fields['resultProperties'] ?? null) === null
      ? null
      : count(fields['resultProperties'], 'resultProperties');
  const shape = Number.isInteger(fields['shape']) ? Number(fields['shape']) : null;
  const report = { version, hash, state, digest, shape, resultProperties, isRestored };
  const origin = fields['results'] ? { predatesResults: true as const } : {};
  return { kind, node, index: count(fields['index'], 'index'), ...report, ...origin };
}

function isIntegers(value: unknown, length: number): boolean {
  return Array.isArray(value) && value.length === length && value.every(Number.isInteger);
}

function isFingerprint(value: unknown): value is Fingerprint | null {
  return value === null || isIntegers(value, 2);
}

function isDigest(value: unknown): value is Digest | null {
  if (!Array.isArray(value)) return value === null;
  return value.length <= maxDigestFields && value.every((field) => isIntegers(field, 3));
}

export function isName(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}
