/**
 * Compares the members' key hashes while the test runs. Members that diverge at a revision never converge again, so the
 * test can stop immediately and report the divergence.
 */

import type { Clock } from '../../../src/replica/index.ts';
import { hashAt, revisionOf } from './gateway.ts';

/** The interval between hash comparisons, in milliseconds. */
const intervalMs = 1000;

export interface HashCheckerOptions {
  readonly names: readonly string[];
  /** The members' client endpoints, in the same order as `names`. */
  readonly endpoints: readonly string[];
  readonly clock: Clock;
}

export class HashChecker {
  readonly #options: HashCheckerOptions;
  readonly violations: string[] = [];
  readonly #stop: () => void;
  #isComparing = false;
  #signalViolation: () => void = () => {};
  /** Resolves when two members report different hashes for the same revision. */
  readonly violationDetected: Promise<void> = new Promise((resolve) => {
    this.#signalViolation = resolve;
  });

  constructor(options: HashCheckerOptions) {
    this.#options = options;
    this.#stop = options.clock.every(intervalMs, () => {
      if (!this.#isComparing) void this.compare();
    });
  }

  /** Resolves to true if all members responded with the same hash and the same compacted revision. */
  async compare(): Promise<boolean> {
    const { names } = this.#options;
    this.#isComparing = true;
    // Requests may fail: a member may be down, or the lowest revision may already be compacted on other members.
    const revisions = await this.#queryAll(revisionOf);
    const revision = Math.min(...revisions.map((reported) => reported ?? Number.POSITIVE_INFINITY));
    const hashes = await this.#queryAll((endpoint) => hashAt(endpoint, revision));
    this.#isComparing = false;
    const known = hashes.flatMap((response, at) =>
      response ? [{ ...response, name: names[at] }] : [],
    );
    const distinctResponses = new Set(known.map(({ compacted, hash }) => `${compacted} ${hash}`));
    const differs = known.some((one) =>
      known.some((other) => one.compacted === other.compacted && one.hash !== other.hash),
    );
    if (!differs) return distinctResponses.size === 1 && known.length === names.length;
    if (this.violations.length > 0) return false;
    const reported = known.map(({ name, hash }) => `${name} has the hash ${hash}`).join(', ');
    this.violations.push(`members have different keys at revision ${revision}: ${reported}`);
    this.#signalViolation();
    return false;
  }

  #queryAll<T>(query: (endpoint: string) => Promise<T>): Promise<readonly (T | null)[]> {
    return Promise.all(
      this.#options.endpoints.map((endpoint) => query(endpoint).catch(() => null)),
    );
  }

  close(): void {
    this.#stop();
  }
}
