/** Signs and verifies JWTs with the algorithms of RFC 7518 and RFC 8037 that etcd supports. */

import {
  constants,
  createHmac,
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  type KeyObject,
  sign,
  timingSafeEqual,
  verify,
} from 'node:crypto';
import { readFileSync } from 'node:fs';
import { messageOf } from '../../../common/message-of.ts';
import { phrase, setting } from '../../../common/phrase.ts';
import { PhrasedError } from '../../../common/phrased-error.ts';
import type { SigningKeys } from '../config/auth-flags.ts';

interface SigningMethod {
  readonly hash: string | null;
  /** The required key type or, for ECDSA, the curve name, as Node.js reports it. */
  readonly key: string;
  /** The minimum size that RFC 7518 requires for HMAC secrets and RSA keys. */
  readonly minBits?: number;
  readonly options?: { readonly padding: number; readonly saltLength?: number };
}

const secret = { key: 'secret' };
const rsa = { key: 'rsa', minBits: 2048, options: { padding: constants.RSA_PKCS1_PADDING } };
const pss = {
  ...rsa,
  options: {
    padding: constants.RSA_PKCS1_PSS_PADDING,
    saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
  },
};

const methods: ReadonlyMap<string, SigningMethod> = new Map(
  Object.entries({
    HS256: { hash: 'sha256', minBits: 256, ...secret },
    HS384: { hash: 'sha384', minBits: 384, ...secret },
    HS512: { hash: 'sha512', minBits: 512, ...secret },
    RS256: { hash: 'sha256', ...rsa },
    RS384: { hash: 'sha384', ...rsa },
    RS512: { hash: 'sha512', ...rsa },
    PS256: { hash: 'sha256', ...pss },
    PS384: { hash: 'sha384', ...pss },
    PS512: { hash: 'sha512', ...pss },
    ES256: { hash: 'sha256', key: 'prime256v1' },
    ES384: { hash: 'sha384', key: 'secp384r1' },
    ES512: { hash: 'sha512', key: 'secp521r1' },
    EdDSA: { hash: null, key: 'ed25519' },
  }),
);

export interface Signer {
  readonly sign: ((data: string) => Buffer) | null;
  readonly verify: (data: string, signature: Buffer) => boolean;
}

/** @throws Error naming the invalid option or key file */
export function readSigner({ method: name, publicKeyFile, privateKeyFile }: SigningKeys): Signer {
  const method = methods.get(name);
  if (method === undefined) {
    const names = [...methods.keys()].join(', ');
    throw new PhrasedError(phrase`${setting('auth-token')} needs a sign-method: one of ${names}`);
  }
  const read = (option: string, file: string, parse: (bytes: Buffer) => KeyObject): KeyObject => {
    try {
      const key = parse(readFileSync(file));
      checkKey(name, method, key);
      return key;
    } catch (error) {
      throw new PhrasedError(
        phrase`${setting('auth-token')} cannot use ${option}=${file}: ${messageOf(error)}`,
        { cause: error },
      );
    }
  };
  const isSecret = method.key === 'secret';
  if (isSecret && (privateKeyFile === null || publicKeyFile !== null)) {
    throw new PhrasedError(
      phrase`${setting('auth-token')} needs priv-key and no pub-key for ${name}, which uses a shared secret`,
    );
  }
  const parsePrivate = isSecret ? createSecretKey : createPrivateKey;
  const privateKey =
    privateKeyFile === null ? null : read('priv-key', privateKeyFile, parsePrivate);
  if (privateKey !== null && isSecret) return hmacSigner(method, privateKey);
  const configuredPublicKey =
    publicKeyFile === null ? null : read('pub-key', publicKeyFile, createPublicKey);
  const publicKey = privateKey === null ? configuredPublicKey : createPublicKey(privateKey);
  if (publicKey === null)
    throw new PhrasedError(phrase`${setting('auth-token')} needs pub-key or priv-key for ${name}`);
  if (configuredPublicKey?.equals(publicKey) === false) {
    throw new PhrasedError(
      phrase`${setting('auth-token')} has a pub-key and a priv-key that do not match`,
    );
  }
  return keyPairSigner(method, privateKey, publicKey);
}

/** @throws Error if the key's type or size does not suit the signing method */
function checkKey(
  name: string,
  { key: requiredType, minBits = 0 }: SigningMethod,
  key: KeyObject,
): void {
  const { namedCurve, modulusLength } = key.asymmetricKeyDetails ?? {};
  const actualType = namedCurve ?? key.asymmetricKeyType ?? 'secret';
  if (actualType !== requiredType)
    throw new Error(`${name} requires a key of type ${requiredType}, not ${actualType}`);
  const bits = modulusLength ?? 8 * (key.symmetricKeySize ?? 0);
  if (bits < minBits)
    throw new Error(`${name} needs at least ${minBits} bits, but the key has ${bits}`);
}

function hmacSigner({ hash }: SigningMethod, secret: KeyObject): Signer {
  const sign = (data: string): Buffer =>
    createHmac(hash ?? '', secret)
      .update(data)
      .digest();
  return {
    sign,
    verify(data, signature) {
      const expected = sign(data);
      return signature.length === expected.length && timingSafeEqual(signature, expected);
    },
  };
}

function keyPairSigner(
  method: SigningMethod,
  privateKey: KeyObject | null,
  publicKey: KeyObject,
): Signer {
  const { hash } = method;
  const options = { ...method.options, dsaEncoding: 'ieee-p1363' } as const;
  return {
    sign: privateKey && ((data) => sign(hash, Buffer.from(data), { key: privateKey, ...options })),
    verify: (data, signature) =>
      verify(hash, Buffer.from(data), { key: publicKey, ...options }, signature),
  };
}
