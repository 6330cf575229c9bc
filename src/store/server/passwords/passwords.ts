/** Password hashing with scrypt. A hash has the format `scrypt:COST:SALT:KEY`. */

import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import { backgroundIo, shortTaskLane } from '../../../common/background-io.ts';
import { bcryptHash, isBcrypt, isBcryptPassword, type OnStep } from './bcrypt.ts';

const method = 'scrypt';

/** The cost parameter N of scrypt, as a power of two. One hash takes some 50 ms. */
const costBits = 14;

const keyBytes = 32;

function derive(password: string, salt: Buffer, bits: number): Promise<Buffer> {
  const hash = (): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      scrypt(password.normalize('NFC'), salt, keyBytes, { N: 2 ** bits }, (error, key) => {
        if (error) reject(error);
        else resolve(key);
      });
    });
  return backgroundIo.run(shortTaskLane, hash);
}

/**
 * Hashes a password with scrypt, or with bcrypt if `bcryptCost` is above 10, which makes bcrypt the costlier of the
 * two.
 */
export async function hashPassword(
  password: string,
  bcryptCost = 10,
  onStep?: OnStep,
): Promise<string> {
  // bcrypt reads only the first 72 bytes.
  if (bcryptCost > 10 && Buffer.byteLength(password) <= 72) {
    return bcryptHash(password, bcryptCost, onStep);
  }
  const salt = randomBytes(16);
  const key = await derive(password, salt, costBits);
  return [method, costBits, salt.toString('base64'), key.toString('base64')].join(':');
}

/** Whether a hash has a method and a cost that `isPassword` knows. */
export const isSupportedHash = (hash: string): boolean =>
  isBcrypt(hash) || hash.startsWith(`${method}:`);

/** Verifies a password. It takes the same time for an unknown user, whose hash is ''. */
export async function isPassword(
  password: string,
  hash: string,
  onStep?: OnStep,
): Promise<boolean> {
  if (isBcrypt(hash)) return isBcryptPassword(password, hash, onStep);
  const [name, bits, salt = '', key = ''] = hash.split(':');
  const isKnown = name === method;
  const expected = Buffer.from(key, 'base64');
  const derived = await derive(
    password,
    Buffer.from(salt, 'base64'),
    isKnown ? Number(bits) : costBits,
  );
  return isKnown && expected.length === derived.length && timingSafeEqual(derived, expected);
}
