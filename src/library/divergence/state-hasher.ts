/** Hashes a node's state machine for divergence checks, and limits the time that is spent on hashing. */

import { createHash } from 'node:crypto';
import { messageOf } from '../../common/message-of.ts';
import { withoutIdentitySuffix } from '../../machine/object-identity.ts';
import type { Clock } from '../../replica/index.ts';
import type { NodeFormats } from '../formats.ts';
import type { StateHash } from '../machine/internal-commands.ts';
import type { Warnings } from '../warnings.ts';
import { fingerprintOfSnapshot } from './fingerprint.ts';

/** The maximum size of a state that is hashed. Hashing a larger state would block the node for too long. */
export const maxComparedBytes: number = 4 * 1024 * 1024;

/**
 * States above this size are decoded and fingerprinted only after the nodes' hashes have differed, because
 * fingerprinting triples the hashing time.
 */
const maxRoutinelyDecodedBytes = 512 * 1024;

/** Hashing may use at most 1/100 of a node's time, even while it catches up. */
const hashPauseFactor = 100;

/** The time between comparisons while clients change the state, in milliseconds. */
const comparisonIntervalMs = 5000;

const hashLength = 16;

/**
 * Reads the parts of a snapshot.
 *
 * @param onSize receives the size so far
 * @throws Error if the snapshot exceeds `maxComparedBytes`
 */
export function comparedParts(
  source: Iterable<Uint8Array>,
  onSize: (bytes: number) => void = () => {},
): Uint8Array[] {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for (const part of source) {
    bytes += part.length;
    onSize(bytes);
    if (bytes > maxComparedBytes) throw new Error('the state is larger than 4 MiB');
    // Copy the part, because the source may reuse its buffer.
    parts.push(Buffer.from(part));
  }
  return parts;
}

export interface StateHasherOptions {
  /**
   * The machine to hash. Its first snapshot part contains the sessions, and the other parts the user's state machine.
   */
  readonly machine: { snapshotParts(): Iterable<Uint8Array> };
  readonly formats: NodeFormats<unknown, unknown, unknown>;
  /** The version of the machine; 0 for none. */
  readonly version: number;
  readonly clock: Clock;
  readonly warnings: Warnings;
}

export class StateHasher {
  readonly #options: StateHasherOptions;
  /** Whether a snapshot restore may have changed the representation of the state: see `StateHash.isRestored`. */
  isRestored = false;
  #mayHashAtMs = 0;
  /** The size of the state when it was last encoded. */
  #stateBytes = 0;

  constructor(options: StateHasherOptions) {
    this.#options = options;
  }

  /** Whether enough time has passed since the last hash to stay within the time budget. */
  get isWithinTimeBudget(): boolean {
    return this.#options.clock.now() >= this.#mayHashAtMs;
  }

  /**
   * The time between state comparisons. Above `maxComparedBytes`, it grows with the square of the state's size. Such a
   * state is not hashed, but it must still be encoded to see whether it has shrunk, and encoding blocks all nodes.
   */
  get intervalMs(): number {
    return comparisonIntervalMs * Math.max(1, this.#stateBytes / maxComparedBytes) ** 2;
  }

  recordSize(bytes: number): void {
    this.#stateBytes = bytes;
  }

  /**
   * Hashes the current state. Emits a warning and returns null if the state is too large or cannot be encoded.
   *
   * @param isFollowUp whether the previous comparison has found different hashes
   */
  hash(isFollowUp: boolean): StateHash | null {
    const { clock, warnings } = this.#options;
    const startMs = clock.now();
    try {
      const hash = this.#compute(isFollowUp);
      warnings.clear('RAFTWRIGHT_COMPARISON_SKIPPED');
      return hash;
    } catch (error) {
      const message = `skipped the state comparison with other nodes: ${messageOf(error)}. Command results are still compared`;
      warnings.raise('RAFTWRIGHT_COMPARISON_SKIPPED', message);
      return null;
    } finally {
      const nowMs = clock.now();
      this.#mayHashAtMs = nowMs + hashPauseFactor * (nowMs - startMs);
    }
  }

  #compute(isFollowUp: boolean): StateHash {
    const { machine, formats, version } = this.#options;
    const parts = comparedParts(machine.snapshotParts(), (bytes) => {
      this.#stateBytes = Math.max(this.#stateBytes, bytes);
    });
    this.#stateBytes = parts.reduce((bytes, { length }) => bytes + length, 0);
    const hash = createHash('sha256');
    for (const part of parts) hash.update(withoutIdentitySuffix(part));
    const isDecoded = isFollowUp || this.#stateBytes <= maxRoutinelyDecodedBytes;
    const snapshot = isDecoded ? formats.snapshot.decode(Buffer.concat(parts.slice(1))) : null;
    return {
      version,
      hash: hash.digest('hex').slice(0, hashLength),
      state: isDecoded ? fingerprintOfSnapshot(snapshot) : null,
      results: null,
      // A restore cannot change the representation of a state that is just a number.
      isRestored: this.isRestored && typeof snapshot !== 'number',
    };
  }
}
