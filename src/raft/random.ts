/**
 * The state of a small seeded random generator. It is part of a core's state, so the same seed and
 * inputs give the same run. It is not cryptographically secure.
 *
 * A counter advances by the golden ratio (Weyl sequence) and is scrambled by the finalizer of
 * MurmurHash3. This is SplitMix's construction (Steele, Lea, Flood 2014), at 32 bits.
 */
export interface Random {
  /** A signed 32-bit integer, which V8 stores without allocation. */
  state: number;
}

/** @param seed any number; only its low 32 bits are used */
export function createRandom(seed: number): Random {
  return { state: seed | 0 };
}

/** Returns a uniformly distributed number in [0, 1). */
export function nextFraction(random: Random): number {
  random.state = (random.state + 0x9e3779b9) | 0;
  let bits = random.state;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return ((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32;
}

/** Returns a uniformly distributed integer in [min, max). */
export function nextInteger(random: Random, min: number, max: number): number {
  return min + Math.floor(nextFraction(random) * (max - min));
}
