/** Detects saturated ("full") peer links, and reports links that are too slow for their load. */

import type { LinkMeasures } from '../../../replica/index.ts';
import type { Link } from '../../api/doctor.ts';
import type { OpenProblem, Problems } from '../log/problems.ts';

/** The time between two checks of the links, in milliseconds. */
export const pollMs = 250;

/**
 * A link is full if at least `bytes` are queued, and the oldest of them have waited for at least `ms` milliseconds and
 * at least `roundTrips` round trips. The size threshold ignores a single lost packet, which delays only a few bytes.
 * The round trip threshold allows for TCP slow start, which needs six round trips for the largest request.
 */
const saturationThresholds = { bytes: 32 * 1024, ms: 500, roundTrips: 6 };

/** A link is too slow if it was full for 5 of the last 30 s. */
const tooSlow = { ms: 5000, windowMs: 30_000 };

/** A link has recovered when it has not been full for this time, in milliseconds. */
const recoveryMs = 15_000;

/** Formats a rate, such as `3.8 Mbit/s`. */
function rateText(bytesPerSecond: number): string {
  const megabits = bytesPerSecond / 125_000;
  return `${megabits < 100 ? Number(megabits.toPrecision(2)) : Math.round(megabits)} Mbit/s`;
}

/** Describes a saturated link, and what the operator can do about it. */
export function backlogReasons(
  link: Pick<Link, 'fullMs' | 'bytesPerSecond'>,
): Pick<OpenProblem, 'cause' | 'remedy'> {
  const { fullMs, bytesPerSecond } = link;
  const rate = bytesPerSecond === 0 ? '' : `, and carried about ${rateText(bytesPerSecond)}`;
  return {
    cause: `the link was saturated for ${Math.ceil(fullMs / 1000)} of the last ${tooSlow.windowMs / 1000} s${rate}`,
    remedy:
      'give the link more bandwidth, or write fewer bytes. If it should already be fast enough, look for lost ' +
      'packets ("ss -ti") and high CPU load. If a member is catching up, wait. See docs/store/networks.md',
  };
}

/** The recent history of one link. */
class Backlog {
  /** Whether the link was full at each check, oldest first. Cleared when the link has recovered. */
  #samples: boolean[] = [];
  /** The number of consecutive checks, up to now, at which many bytes were queued. */
  #busyPolls = 0;
  /** The round-trip time without queueing delay. */
  #baseRoundTripMs = Number.POSITIVE_INFINITY;

  get fullMs(): number {
    return pollMs * this.#samples.filter(Boolean).length;
  }

  poll(link: LinkMeasures | undefined): void {
    const { waitingBytes = 0, backlogMs = 0, roundTripMs = this.#baseRoundTripMs } = link ?? {};
    const isBusy = waitingBytes >= saturationThresholds.bytes;
    this.#busyPolls = isBusy ? this.#busyPolls + 1 : 0;
    const isQueued = isBusy || this.fullMs > 0;
    this.#baseRoundTripMs = isQueued ? Math.min(this.#baseRoundTripMs, roundTripMs) : roundTripMs;
    const samples = [...this.#samples, false].slice(-tooSlow.windowMs / pollMs);
    if (
      isBusy &&
      backlogMs >=
        Math.max(saturationThresholds.ms, saturationThresholds.roundTrips * this.#baseRoundTripMs)
    ) {
      // Count the link as full since the oldest bytes were queued, excluding any time when the peer was unresponsive.
      samples.fill(true, -Math.min(this.#busyPolls, Math.ceil(backlogMs / pollMs)));
    }
    const hasRecovered = !samples.slice(-recoveryMs / pollMs).includes(true);
    this.#samples = hasRecovered ? samples.fill(false) : samples;
  }
}

export class Backlogs {
  readonly #problems: Pick<Problems, 'set'>;
  /** Keyed by member name. */
  readonly #backlogs = new Map<string, Backlog>();

  constructor(problems: Pick<Problems, 'set'>) {
    this.#problems = problems;
  }

  /** How long the link to a member was saturated during the last 30 s, in milliseconds. */
  fullMs(name: string): number {
    return this.#backlogs.get(name)?.fullMs ?? 0;
  }

  /** Must be called every `pollMs` with the links to responsive members, keyed by member name. */
  poll(links: ReadonlyMap<string, LinkMeasures>): void {
    for (const name of links.keys()) {
      if (!this.#backlogs.has(name)) this.#backlogs.set(name, new Backlog());
    }
    for (const [name, backlog] of this.#backlogs) {
      const link = links.get(name);
      backlog.poll(link);
      const { fullMs } = backlog;
      if (fullMs === 0) {
        this.#problems.set(`link:${name}`, null);
        if (link === undefined) this.#backlogs.delete(name);
      } else if (fullMs >= tooSlow.ms) {
        const reasons = backlogReasons({ fullMs, bytesPerSecond: link?.bytesPerSecond ?? 0 });
        const what = 'a link is too slow for the load';
        this.#problems.set(`link:${name}`, { what, peer: name, ...reasons });
      }
    }
  }
}
