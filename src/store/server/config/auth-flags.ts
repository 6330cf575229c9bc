/** The flags for passwords and tokens. */

import { phrase, setting } from '../../../common/phrase.ts';
import { maxCost } from '../passwords/bcrypt.ts';
import { minBcryptCost } from '../passwords/passwords.ts';
import { defaults } from './flag-table.ts';
import { FlagError, parseDuration } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';

export interface SigningKeys {
  /** The algorithm's name in RFC 7518, such as RS256. */
  readonly method: string;
  /** Null: the public key is derived from the private key. */
  readonly publicKeyFile: string | null;
  /** The private key, or the secret for HS256, HS384 and HS512. If null, this member can only verify tokens. */
  readonly privateKeyFile: string | null;
}

export interface SigningFlags extends SigningKeys {
  /** How long a token is valid, in milliseconds. */
  readonly ttlMs: number;
}

export interface AuthFlags {
  /** How long a simple token is valid after its last use, in milliseconds. */
  readonly tokenTtlMs: number;
  /** The JWT settings. Null for simple tokens, which members keep in memory. */
  readonly signing: SigningFlags | null;
  /** The bcrypt cost of new password hashes. A value below `minBcryptCost` has no effect. */
  readonly bcryptCost: number;
}

/** @throws FlagError */
export function authFlagsOf(rawFlags: RawFlags): AuthFlags {
  const bcryptCost = rawFlags.integer('bcrypt-cost', 0, maxCost);
  if (bcryptCost < minBcryptCost) rawFlags.ignore('bcrypt-cost', `the minimum is ${minBcryptCost}`);
  return {
    tokenTtlMs:
      1000 * (rawFlags.integer('auth-token-ttl', 0) || Number(defaults['auth-token-ttl'])),
    signing: parseSigningFlags(rawFlags.text('auth-token') || 'simple'),
    bcryptCost,
  };
}

const signingOptions = ['pub-key', 'priv-key', 'sign-method', 'ttl'];

function parseSigningFlags(text: string): SigningFlags | null {
  const [kind, ...options] = text.split(',');
  if (kind === 'simple') return null;
  if (kind !== 'jwt') {
    throw new FlagError(
      phrase`${setting('auth-token')} must be simple or jwt,OPTIONS, got ${text}`,
    );
  }
  const values = new Map<string, string>();
  for (const option of options) {
    const [name = '', value] = option.split(/=(.*)/s);
    if (!signingOptions.includes(name) || !value || values.has(name)) {
      const names = signingOptions.join('=…, ');
      throw new FlagError(
        phrase`${setting('auth-token')} accepts ${names}=…, each once, got ${option}`,
      );
    }
    values.set(name, value);
  }
  return {
    method: values.get('sign-method') ?? '',
    publicKeyFile: values.get('pub-key') ?? null,
    privateKeyFile: values.get('priv-key') ?? null,
    ttlMs: parseDuration('auth-token ttl', values.get('ttl') ?? '5m'),
  };
}
