/**
 * Password hashing. Hashes use bcrypt, so that they also work in etcd after a restore. A password that is too long for
 * bcrypt uses scrypt, as do stored hashes of versions up to 0.7.0. Such a hash has the format `scrypt:COST:SALT:KEY`.
 */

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

/** The lowest bcrypt cost of new hashes, which is etcd's default. */
export const minBcryptCost = 10;

/** bcrypt ignores the rest of a longer password, and etcd refuses it. */
const maxBcryptBytes = 72;

/** A bcrypt hash that no known password matches. */
export const unknownPassword: string = `$2a$${minBcryptCost}$${'.'.repeat(53)}`;

export async function hashPassword(
  password: string,
  bcryptCost: number = minBcryptCost,
  onStep?: OnStep,
): Promise<string> {
  if (Buffer.byteLength(password) <= maxBcryptBytes)
    return bcryptHash(password, Math.max(bcryptCost, minBcryptCost), onStep);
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
  const [name, bits, salt = '', key = ''] = hash.split(':');
  if (name !== method)
    return isBcryptPassword(password, isBcrypt(hash) ? hash : unknownPassword, onStep);
  const expected = Buffer.from(key, 'base64');
  const derived = await derive(password, Buffer.from(salt, 'base64'), Number(bits));
  return expected.length === derived.length && timingSafeEqual(derived, expected);
}
