/**
 * The key and signature algorithms that Go's crypto/x509, and therefore etcd, accepts. Error strings are phrased to
 * follow the words "the certificate".
 */

import {
  bitsOf,
  type DerValue,
  ensureWellFormed,
  hexOf,
  identifierOf,
  integerOf,
  optional,
  partsOf,
  valueIn,
} from './der.ts';

const derNull = '0500';

export interface Key {
  /** The algorithm or curve, such as `RSA`, `P-256` or `Ed25519`. */
  readonly kind: string;
  /** The size of an RSA key; 0 for other kinds. */
  readonly bits: number;
  /** Why signatures by this key are refused, or null. */
  readonly fault: string | null;
}

const curves = new Map([
  ['1.3.132.0.33', 'P-224'],
  ['1.2.840.10045.3.1.7', 'P-256'],
  ['1.3.132.0.34', 'P-384'],
  ['1.3.132.0.35', 'P-521'],
]);

/**
 * Ed25519 (RFC 8410) and ML-DSA (RFC 9881) have no parameters, sign a message rather than its hash, and use one
 * identifier for keys and signatures.
 */
export const pureAlgorithms: ReadonlyMap<string, { kind: string; keyBytes: number }> = new Map([
  ['1.3.101.112', { kind: 'Ed25519', keyBytes: 32 }],
  ['2.16.840.1.101.3.4.3.17', { kind: 'ML-DSA-44', keyBytes: 1312 }],
  ['2.16.840.1.101.3.4.3.18', { kind: 'ML-DSA-65', keyBytes: 1952 }],
  ['2.16.840.1.101.3.4.3.19', { kind: 'ML-DSA-87', keyBytes: 2592 }],
]);

export const isMlDsa = (algorithm: DerValue | undefined): boolean =>
  pureAlgorithms.get(identifierOf(partsOf(algorithm)[0]))?.kind.startsWith('ML-DSA') ?? false;

/** Parses a certificate's public key. @throws Error if Go's crypto/x509 would fail to parse it */
export function keyOf(info: DerValue | undefined): Key {
  const [algorithm, contents] = partsOf(info);
  const [identifier, parameters] = partsOf(algorithm);
  const bytes = bitsOf(contents);
  ensureWellFormed(contents?.body[0] === 0);
  const pure = pureAlgorithms.get(identifierOf(identifier));
  if (pure !== undefined) {
    ensureWellFormed(parameters === undefined && bytes.length === pure.keyBytes);
    return { kind: pure.kind, bits: 0, fault: null };
  }
  switch (identifierOf(identifier)) {
    case '1.2.840.113549.1.1.1':
      ensureWellFormed(hexOf(parameters) === derNull);
      return rsaKeyOf(valueIn(bytes));
    case '1.2.840.10045.2.1': {
      const kind = parameters?.tag === identifier?.tag && curves.get(identifierOf(parameters));
      if (!kind)
        throw new Error('has a key that does not use the named curve P-256, P-384 or P-521');
      if (bytes[0] !== 4) throw new Error('has a compressed key');
      return { kind, bits: 0, fault: null };
    }
    default:
      return {
        kind: 'other',
        bits: 0,
        fault: 'has a key that is not plain RSA, ECDSA, Ed25519 or ML-DSA',
      };
  }
}

function rsaKeyOf(numbers: DerValue): Key {
  const [modulus = 0n, exponent = 0n] = partsOf(numbers).map((part) => integerOf(part));
  ensureWellFormed(modulus > 0n && exponent > 0n && exponent < 2n ** 63n);
  const bits = modulus.toString(2).length;
  const key = { kind: 'RSA', bits };
  if (bits < 1024) return { ...key, fault: `has an RSA key of only ${bits} bits` };
  const isUsual = exponent > 1n && exponent < 2n ** 31n && exponent % 2n === 1n;
  return { ...key, fault: isUsual ? null : 'has an RSA key with an unusual exponent' };
}

/** RSA and ECDSA, each with SHA-256, SHA-384 and SHA-512. */
const acceptedSignatures = /^1\.2\.840\.(113549\.1\.1\.1[123]|10045\.4\.3\.[234])$/;

const refusedSignatures = new Map([
  ['1.2.840.113549.1.1.4', 'MD5'],
  ['1.2.840.113549.1.1.5', 'SHA-1'],
  ['1.2.840.10045.4.1', 'SHA-1'],
  ['1.2.840.113549.1.1.14', 'SHA-224'],
  ['1.2.840.10045.4.3.1', 'SHA-224'],
  ['2.16.840.1.101.3.4.3.2', 'DSA'],
  ['1.3.101.113', 'Ed448'],
]);

/** Why signatures of this algorithm are refused, or null. */
export function signatureProblemOf(algorithm: DerValue | undefined): string | null {
  const [identifier, parameters] = partsOf(algorithm);
  const name = identifierOf(identifier);
  if (acceptedSignatures.test(name) || (pureAlgorithms.has(name) && parameters === undefined))
    return null;
  if (name !== '1.2.840.113549.1.1.10') {
    return `is signed with ${refusedSignatures.get(name) ?? `the algorithm ${name}`}`;
  }
  if (isUsualPss(parameters)) return null;
  return 'is signed with RSA-PSS, but not with SHA-256, SHA-384 or SHA-512 and a salt of the same length';
}

const hashBytes = new Map([
  ['2.16.840.1.101.3.4.2.1', 32n],
  ['2.16.840.1.101.3.4.2.2', 48n],
  ['2.16.840.1.101.3.4.2.3', 64n],
]);

/** Whether RSA-PSS parameters (RFC 4055, section 3.1) use SHA-256, -384 or -512 with a salt as long as the hash. */
function isUsualPss(parameters: DerValue | undefined): boolean {
  const parts = partsOf(parameters);
  const [hash, mask, salt, trailer] = [0xa0, 0xa1, 0xa2, 0xa3]
    .map((tag) => optional(parts, tag))
    .map((part) => part && valueIn(part.body));
  if (!hash || !mask || !salt) return false;
  const bytesOf = (algorithm: DerValue | undefined): bigint | undefined => {
    const [identifier, more] = partsOf(algorithm);
    return ['', derNull].includes(hexOf(more))
      ? hashBytes.get(identifierOf(identifier))
      : undefined;
  };
  const lengths = [bytesOf(hash), bytesOf(partsOf(mask)[1])];
  return lengths.every((it) => it === integerOf(salt)) && (!trailer || integerOf(trailer) === 1n);
}
