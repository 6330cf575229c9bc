/** Generates the network links of a run, and derives time limits from them. */

import { timeoutsToConnect } from '../../../src/cluster/transport/lanes.ts';
import { slowLinkTimeoutMs } from '../../../src/cluster/transport/link-meter.ts';
import { maxRetryMs, silenceMs } from '../../../src/cluster/transport/tcp/options.ts';
import type { Rng } from '../../../src/lab/model/rng.ts';
import {
  type Link,
  packetBytes,
  perfectLink,
  retransmissionMs,
  sendingMs,
} from '../network/wire.ts';

export interface Network {
  /** The links, keyed by names such as `n1-n3`. An unlisted link has no delay, loss or bandwidth limit. */
  readonly links: ReadonlyMap<string, Link>;
  /** The value of `--election-timeout`, or 0 to leave both that flag and `--heartbeat-interval` unset. */
  readonly electionMs: number;
}

export const perfectNetwork: Network = { links: new Map(), electionMs: 0 };

export const linkName = (one: string, other: string): string => [one, other].sort().join('-');

/** Generates one of three topologies: identical links, one remote member, or different properties for each link. */
export function generateNetwork(rng: Rng, names: readonly string[]): Network {
  const generateLink = (): Link => ({
    roundTripMs: rng.pick([0, 0, 30, 100, 280, 600]),
    bitsPerSecond: 1e6 * rng.pick([1, 1, 4, 20, 100, 1000]),
    loss: rng.pick([0, 0, 0, 0.005, 0.02]),
  });
  const [shape, remote, commonLink] = [rng.below(3), rng.pick(names.slice(0, -1)), generateLink()];
  const pairs = names
    .flatMap((one, at) => names.slice(at + 1).map((other) => [one, other] as const))
    .filter((pair) => shape !== 1 || pair.includes(remote));
  return {
    links: new Map(
      pairs.map((pair) => [linkName(...pair), shape === 2 ? generateLink() : commonLink]),
    ),
    electionMs: rng.pick([0, 0, 0, 0, 1000, 5000]),
  };
}

export const timerFlags = ({ electionMs }: Network): string[] =>
  electionMs === 0
    ? []
    : [`--heartbeat-interval=${electionMs / 10}`, `--election-timeout=${electionMs}`];

/** Describes a network, with a line for each kind of link, and one for the timers. */
export function describeNetwork(network: Network): string[] {
  const names = new Map<string, string[]>();
  for (const [name, { roundTripMs, bitsPerSecond, loss }] of network.links) {
    const kind = `${roundTripMs} ms round-trip time, ${bitsPerSecond / 1e6} Mbit/s, ${100 * loss}% packet loss`;
    names.set(kind, [...(names.get(kind) ?? []), name]);
  }
  const lines = [...names].map(([kind, all]) => `${all.join(', ')}: ${kind}`);
  return network.electionMs === 0 ? lines : [...lines, timerFlags(network).join(' ')];
}

/** The maximum of `measure` over all links. */
export const maxOverLinks = ({ links }: Network, measure: (link: Link) => number): number =>
  Math.max(...[perfectLink, ...links.values()].map(measure));

/**
 * The time limit for a small request. It allows five round trips: two for a write at a follower, two for waiting on the
 * previous write, and one as a margin. Each message may queue behind one packet, three packets may be lost, and disks
 * and timers get 300 ms.
 */
export const responseLimitMs = (network: Network): number =>
  300 +
  maxOverLinks(network, (link) => 5 * link.roundTripMs + 10 * sendingMs(link, packetBytes)) +
  maxOverLinks(network, (link) => (link.loss > 0 ? 3 * retransmissionMs(link) : 0));

/** The time limit for sending this many bytes over one link, without the round trips. */
export const transferMs = (network: Network, bytes: number): number =>
  maxOverLinks(network, (link) => sendingMs(link, 1.2 * bytes));

/** Whether members may decide to relay around this link, after a lost packet or a slow transfer of a large value. */
const mayBeBypassed = ({ loss, bitsPerSecond }: Link): boolean => loss > 0 || bitsPerSecond <= 4e6;

/** The time needed to set up a relay route that bypasses the named link and can carry large messages. */
export const relaySetupMs = ({ links }: Network, name: string): number =>
  mayBeBypassed(links.get(name) ?? perfectLink) ? timeoutsToConnect * slowLinkTimeoutMs : 0;

/**
 * The time limit for the first write after the leader is lost. As in etcd, members wait for up to two election
 * timeouts. If `--election-timeout` is not set, the timeout adapts, and grows after slow transfers of large values.
 */
export const failoverMs = (network: Network): number =>
  2 * Math.max(network.electionMs, network.links.size > 0 ? slowLinkTimeoutMs : 0) +
  3 * responseLimitMs(network);

/**
 * The time within which another member must start serving the clients of a stalled member. A read may wait for one
 * probe that just succeeds, and for the next that does not. Each takes up to three election timeouts.
 */
export const outageMs = (network: Network): number =>
  7 * Math.max(1000, network.electionMs, network.links.size > 0 ? slowLinkTimeoutMs : 0) +
  3 * responseLimitMs(network);

/** The period after a fault ends in which its effects may still break connections and cause elections. */
export const gracePeriodMs = (network: Network): number =>
  silenceMs + maxRetryMs + failoverMs(network);
