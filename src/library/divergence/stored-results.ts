/**
 * In the logs of releases 0.6.0 and 0.7.0, a state report has a fingerprint of the latest command results. This class
 * recomputes it during the replay.
 */

import type { TextFormat } from '../formats.ts';
import { encodingErrorOf, type Text } from '../machine/text.ts';
import { type Fingerprint, fingerprintOf } from './fingerprint.ts';

const maxResults = 8;
const maxResultLength = 512 * 1024;

export class StoredResults {
  /** Oldest first. A result is null if it is unknown, because a snapshot was restored. */
  #results: (Text | null)[] = [];
  /** Whether the next result is the first after a comparison, which discards the earlier ones. */
  #startsWindow = false;

  record(result: Text): void {
    if (this.#startsWindow) this.#results = [];
    this.#startsWindow = false;
    if (this.#results.push(result) > maxResults) this.#results.shift();
  }

  onComparison(): void {
    this.#startsWindow = true;
  }

  onRestored(): void {
    this.#results = Array(maxResults).fill(null);
    this.#startsWindow = false;
  }

  fingerprint(format: TextFormat<unknown>): Fingerprint | null {
    const isComparable = (text: Text | null): text is Text =>
      text !== null && encodingErrorOf(text) === null && text.length <= maxResultLength;
    const results = this.#results;
    if (!results.every(isComparable)) return null;
    try {
      return fingerprintOf(results.map((text) => format.decode(text)));
    } catch {
      return null;
    }
  }
}
