/**
 * Password hashes with bcrypt, which etcd uses. (Provos and Mazières, "A Future-Adaptable Password Scheme", 1999)
 */

import { randomBytes, timingSafeEqual } from 'node:crypto';
import { realLoop } from '../../../replica/event-loop.ts';
import { pauses } from '../pauses.ts';
import { Blowfish } from './blowfish.ts';

/** Matches a bcrypt hash: its version, cost (log2 of the number of rounds), salt and digest. */
const pattern = /^\$2[aby]\$(\d\d)\$([./A-Za-z0-9]{22})([./A-Za-z0-9]{31})$/;

/** The highest supported bcrypt cost. Verifying a password at a higher cost would take minutes. */
export const maxCost = 16;

/** Called between the steps of a long hash. It may throw to end the work. */
export type OnStep = () => void;

export function isBcrypt(hash: string): boolean {
  const cost = Number(pattern.exec(hash)?.[1]);
  return cost >= 4 && cost <= maxCost;
}

/** Verifies a password against a bcrypt hash. Takes about 100 ms for etcd's hashes, and yields regularly. */
export async function isBcryptPassword(
  password: string,
  hash: string,
  onStep?: OnStep,
): Promise<boolean> {
  const [, cost = '', saltText = '', expected = ''] = pattern.exec(hash) ?? [];
  const derived = await derive(password, decode(saltText).subarray(0, 16), Number(cost), onStep);
  return timingSafeEqual(derived, decode(expected).subarray(0, 23));
}

/** @param cost at least 10 */
export async function bcryptHash(password: string, cost: number, onStep?: OnStep): Promise<string> {
  const salt = randomBytes(16);
  return `$2a$${cost}$${encode(salt)}${encode(await derive(password, salt, cost, onStep))}`;
}

async function derive(
  password: string,
  salt: Buffer,
  cost: number,
  onStep?: OnStep,
): Promise<Buffer> {
  const saltWords = [0, 4, 8, 12].map((at) => salt.readInt32BE(at));
  const key = Buffer.from(`${password}\0`);
  const cipher = new Blowfish();
  cipher.expandKey(key, saltWords);
  const pause = pauses(realLoop);
  for (let round = 0; round < 2 ** cost; round++) {
    cipher.expandKey(key);
    cipher.expandKey(salt);
    const waiting = pause();
    if (waiting === null) continue;
    await waiting;
    onStep?.();
  }
  const text = Buffer.from('OrpheanBeholderScryDoubt');
  for (let at = 0; at < text.length; at += 8) {
    cipher.left = text.readInt32BE(at);
    cipher.right = text.readInt32BE(at + 4);
    for (let times = 0; times < 64; times++) cipher.encrypt();
    text.writeInt32BE(cipher.left, at);
    text.writeInt32BE(cipher.right, at + 4);
  }
  return text.subarray(0, 23);
}

const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** Decodes bcrypt's base64, which has a different alphabet. */
function decode(text: string): Buffer {
  const standard = text.replace(/./g, (digit) => `${digits}+/`[`./${digits}`.indexOf(digit)] ?? '');
  return Buffer.from(standard, 'base64');
}

function encode(bytes: Buffer): string {
  const standard = bytes.toString('base64url');
  return standard.replace(/./g, (digit) => `./${digits}`[`${digits}-_`.indexOf(digit)] ?? '');
}
