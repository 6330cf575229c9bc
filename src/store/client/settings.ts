/** Validates the client settings other than endpoints and TLS. */

import { fieldsOf, type Signature, usageError } from './arguments.ts';
import { type Codec, checkCodec, text } from './codecs.ts';
import type { Credentials } from './login.ts';
import { signatures } from './signatures.ts';

export interface Settings<Value> {
  readonly auth: Credentials | undefined;
  readonly codec: Codec<Value>;
  readonly timeoutMs: number | undefined;
}

/** Validates the settings, and applies the defaults. @throws TypeError if a setting is invalid */
export function settingsOf<Value>(
  signature: Signature,
  options: { readonly [Name in keyof Settings<Value>]?: Settings<Value>[Name] | undefined },
): Settings<Value> {
  const { timeoutMs, auth } = options;
  if (timeoutMs !== undefined && !(timeoutMs > 0))
    throw new TypeError(`timeoutMs must be above 0, got ${timeoutMs}`);
  if (auth) checkCredentials(auth);
  const codec = options.codec ?? (text as unknown as Codec<Value>);
  checkCodec(signature, codec);
  return { auth: auth ?? undefined, codec, timeoutMs };
}

function checkCredentials(auth: Credentials): void {
  const fields = fieldsOf(signatures.auth, 'auth', auth);
  for (const name of signatures.auth.names) {
    // Leave the value out of the error message, because it may be a password.
    if (typeof (fields[name] ?? '') !== 'string')
      throw usageError(signatures.auth, `${name} must be a string`);
  }
}
