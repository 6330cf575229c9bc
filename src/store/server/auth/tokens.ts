/**
 * The tokens of users who have logged in with a password. A token has the form `SECRET.INDEX`, where INDEX is the log
 * index of the command that replicated the secret's hash. From the index, a member can tell whether it has applied that
 * command yet. A member forgets a token after some minutes without use, and forgets all tokens when it stops. With
 * `--auth-token jwt`, signed tokens are used instead: see signed-tokens.ts.
 */

import { hash } from 'node:crypto';
import type { Clock } from '../../../replica/index.ts';
import type { AccessControl, Identity } from '../../mvcc/access.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import type { TokenAnnouncement } from '../machine/token-announcement.ts';

const digestOf = (secret: string): string => hash('sha256', secret, 'base64');

export interface Secret {
  readonly secret: string;
  readonly digest: string;
}

export function newSecret(randomBytes: (length: number) => Buffer): Secret {
  const secret = randomBytes(18).toString('base64url');
  return { secret, digest: digestOf(secret) };
}

/** The token that came with a call. */
export const tokenOf = (call: Pick<UnaryCall, 'metadata'>): string | undefined =>
  (call.metadata('token') ?? call.metadata('authorization'))?.replace(/^Bearer /i, '');

/** Beyond this limit, the least recently used token is evicted, and its client must log in again. */
export const maxTokens = 50_000;

export class Tokens {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  /** The valid tokens, keyed by the hash of their secret, from least to most recently used. */
  readonly #entries = new Map<string, { readonly identity: Identity; usedAtMs: number }>();
  /** The auth revision at which all tokens were last validated. */
  #checkedRevision = 0;

  constructor(clock: Clock, ttlMs: number) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
  }

  /** Registers a token. `revision` is the auth revision at login. */
  add({ user, since, digest }: TokenAnnouncement, revision: number): void {
    if (this.#entries.size >= maxTokens)
      this.#entries.delete(this.#entries.keys().next().value ?? '');
    const identity = { user, since, revision };
    this.#entries.set(digest, { identity, usedAtMs: this.#clock.now() });
  }

  /** Registers and returns a token that is not replicated, and is therefore only valid at this member. */
  addLocal(
    { user, since }: Omit<TokenAnnouncement, 'digest'>,
    revision: number,
    { secret, digest }: Secret,
  ): string {
    this.add({ user, since, digest }, revision);
    return `${secret}.0`;
  }

  static isLocal(token: string): boolean {
    return token.endsWith('.0');
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Deletes the tokens that have expired, or were invalidated by an auth change such as a new password. */
  deleteInvalid(access: Pick<AccessControl, 'revision' | 'isLoggedIn'>): void {
    const hasChanged = access.revision !== this.#checkedRevision;
    this.#checkedRevision = access.revision;
    for (const [digest, { identity, usedAtMs }] of this.#entries) {
      if (this.#isExpired(usedAtMs) || !access.isLoggedIn(identity)) this.#entries.delete(digest);
      else if (!hasChanged) return;
    }
  }

  #isExpired(usedAtMs: number): boolean {
    return this.#clock.now() - usedAtMs >= this.#ttlMs;
  }

  /** The log index in a token; 0 if there is none. */
  static indexOf(token: string): number {
    return Number(/\.(\d{1,15})$/.exec(token)?.[1] ?? 0);
  }

  find(token: string): Identity | undefined {
    const digest = digestOf(token.replace(/\.\d*$/, ''));
    const found = this.#entries.get(digest);
    if (found === undefined || this.#isExpired(found.usedAtMs)) return undefined;
    found.usedAtMs = this.#clock.now();
    this.#entries.delete(digest);
    this.#entries.set(digest, found);
    return found.identity;
  }
}
