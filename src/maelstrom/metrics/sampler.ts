/**
 * Takes samples of a node's state for reports and live pages: periodically, and at each change of its role or its log.
 * The sampler is on by default in a test, so it keeps few counters, and inspects the log once per batch.
 */

import { type NodeSample, sampleIntervalMs, type TermRun } from '../../observe/samples/sample.ts';
import { type Effect, membersOf, type RaftView, type RoleChange } from '../../raft/index.ts';
import { type Cancel, type Clock, defaultTickMs } from '../../replica/index.ts';
import type { NodeObserver } from '../node-options.ts';
import type { WorkloadObserver } from '../observer.ts';
import { DurationTally, Tally } from './tally.ts';

/** The maximum number of terms in a sample's summary of the log. */
const maxTerms = 12;

export interface SamplerOptions {
  readonly clock: Clock;
  /** The Unix time at which `clock.now()` was 0, in milliseconds. */
  readonly startedMs: number;
  /** Called with each sample. Must not throw. */
  readonly onSample: (sample: NodeSample) => void;
}

/** Entries that the leader has appended together, and not yet committed. */
interface Batch {
  readonly atMs: number;
  readonly count: number;
  readonly lastIndex: number;
}

export class Sampler {
  readonly #options: SamplerOptions;
  readonly #roleChanges = new Tally();
  readonly #messages = new Tally();
  readonly #sentBytes = new Tally();
  readonly #receivedBytes = new Tally();
  readonly #requests = new Map<string, { codes: Tally<number | 'ok'>; times: DurationTally }>();
  readonly #commits = new DurationTally();
  #lines = 0;
  #core: RaftView | null = null;
  #role: Pick<NodeSample, 'role' | 'term' | 'leader'> = { role: 'follower', term: 0, leader: null };
  /** The last log index and term when the Raft core's effects were last processed. */
  #lastIndex = 0;
  #lastTerm = 0;
  #batches: Batch[] = [];
  #sampledMs = 0;
  #sequence = 0;
  #cancelTimer: Cancel = () => {};

  constructor(options: SamplerOptions) {
    this.#options = options;
  }

  readonly node: NodeObserver = {
    onLineRead: (src, bytes) => void this.#receivedBytes.addIfKnown(src, bytes),
    onLineWritten: (dest, bytes) => {
      if (this.#sentBytes.addIfKnown(dest, bytes)) this.#lines++;
    },
  };

  readonly workload: WorkloadObserver = {
    onLoaded: (core) => this.#start(core),
    onDrain: (effects, core) => this.#recordDrain(effects, core),
    onRoleChange: (change) => this.#recordRoleChange(change),
    onSent: ({ kind }) => this.#messages.add(kind),
    onReply: (type, code, durationMs) => this.#recordReply(type, code, durationMs),
    onHalted: () => {
      this.#role = { role: 'stopped', term: this.#role.term, leader: null };
      this.#sample({ reason: 'halted' });
    },
  };

  /** Takes a final sample and stops the timer. */
  stop(): void {
    this.#cancelTimer();
    this.#sample({});
    this.#core = null;
  }

  #start(core: RaftView): void {
    this.#core = core;
    for (const member of core.memberships.flatMap(({ membership }) => membersOf(membership))) {
      this.#sentBytes.add(member, 0);
      this.#receivedBytes.add(member, 0);
    }
    this.#role = { role: core.role.kind, term: core.currentTerm, leader: null };
    this.#recordDrain([], core);
    this.#sample({ reason: 'started' });
    this.#sampleLater();
  }

  #sampleLater(): void {
    const { clock, startedMs } = this.#options;
    // Wait until 2 ms after the next interval boundary, because a timer may fire a millisecond early.
    const waitMs = sampleIntervalMs - ((startedMs + clock.now()) % sampleIntervalMs) + 2;
    this.#cancelTimer = clock.after(waitMs, () => {
      this.#sample({});
      this.#sampleLater();
    });
  }

  #recordRoleChange({ role, term, leader, reason }: RoleChange): void {
    const isWithoutPreVote = role === 'candidate' && reason === 'electionTimeout';
    this.#roleChanges.add(isWithoutPreVote ? 'preVoteSkipped' : reason);
    if (role !== 'leader') this.#batches = [];
    const before = this.#role;
    // Take no sample if nothing changed, as when a pre-candidate retries a failed pre-vote.
    if (role === before.role && term === before.term && leader === before.leader) return;
    this.#role = { role, term, leader };
    const core = this.#core;
    const hasLostLeader = before.role === 'follower' && before.leader !== null && leader === null;
    if (core === null || !hasLostLeader) return this.#sample({ reason });
    this.#sample({
      reason,
      silentMs: (core.timers.ticks - core.timers.leaderHeardTicks) * defaultTickMs,
    });
  }

  #recordReply(type: string, code: number | null, durationMs: number): void {
    let tallies = this.#requests.get(type);
    if (tallies === undefined) {
      tallies = { codes: new Tally(), times: new DurationTally() };
      this.#requests.set(type, tallies);
    }
    tallies.codes.add(code ?? 'ok');
    tallies.times.add(durationMs);
  }

  #recordDrain(effects: readonly Effect<unknown>[], core: RaftView): void {
    const { entries, baseIndex, baseTerm } = core.log;
    const lastIndex = baseIndex + entries.length;
    if (core.role.kind === 'leader') this.#timeCommits(lastIndex, core.commitIndex);
    else for (const effect of effects) this.#recordReplacement(effect);
    this.#lastIndex = lastIndex;
    this.#lastTerm = entries.at(-1)?.term ?? baseTerm;
  }

  #recordReplacement(effect: Effect<unknown>): void {
    if (effect.kind === 'restore') this.#sample({ restoredIndex: effect.snapshot.index });
    if (effect.kind !== 'persist' || effect.truncateFrom === null) return;
    this.#sample({ replaced: [this.#lastTerm, effect.truncateFrom, this.#lastIndex] });
  }

  #timeCommits(lastIndex: number, commitIndex: number): void {
    const { clock } = this.#options;
    const batches = this.#batches;
    const count = lastIndex - this.#lastIndex;
    if (count > 0) batches.push({ atMs: clock.now(), count, lastIndex });
    for (let first = batches[0]; first && first.lastIndex <= commitIndex; first = batches[0]) {
      this.#commits.add(clock.now() - first.atMs, first.count);
      batches.shift();
    }
  }

  #sample(event: Pick<NodeSample, 'reason' | 'silentMs' | 'replaced' | 'restoredIndex'>): void {
    if (this.#core === null) return;
    const { id, log, role, commitIndex, appliedIndex, snapshots } = this.#core;
    const { clock, startedMs, onSample } = this.#options;
    const { user, system } = process.cpuUsage();
    const followers = role.kind === 'leader' ? role.progress.filter((it) => it.matchIndex > 0) : [];
    const requests = [...this.#requests].map(
      ([type, { codes, times }]) => [type, { codes: codes.read(), ...times.read() }] as const,
    );
    this.#sampledMs = Math.max(this.#sampledMs + 1, Math.round(startedMs + clock.now()));
    onSample({
      node: id,
      atMs: this.#sampledMs,
      startedMs: Math.round(startedMs),
      sequence: this.#sequence++,
      ...this.#role,
      ...event,
      lastIndex: log.baseIndex + log.entries.length,
      commitIndex,
      appliedIndex,
      snapshotIndex: snapshots.latest?.index ?? 0,
      log: termRunsOf(log),
      matchIndex: Object.fromEntries(followers.map(({ peer, matchIndex }) => [peer, matchIndex])),
      roleChanges: this.#roleChanges.read(),
      messages: this.#messages.read(),
      lines: this.#lines,
      sentBytes: this.#sentBytes.read(),
      receivedBytes: this.#receivedBytes.read(),
      requests: Object.fromEntries(requests),
      commits: this.#commits.read(),
      processorSeconds: (user + system) / 1e6,
      ...memoryInUse(),
    });
  }
}

function memoryInUse(): Pick<NodeSample, 'residentBytes' | 'heapBytes'> {
  try {
    const { rss, heapUsed } = process.memoryUsage();
    return { residentBytes: rss, heapBytes: heapUsed };
  } catch {
    // On Linux, `process.memoryUsage` throws if /proc is missing or no file descriptor is free.
    return { residentBytes: 0, heapBytes: 0 };
  }
}

/** Returns the index range of each recent term in the log. Terms never decrease, which allows a binary search. */
export function termRunsOf({ entries, baseIndex }: RaftView['log']): TermRun[] {
  const runs: TermRun[] = [];
  for (let end = entries.length; end > 0 && runs.length < maxTerms;) {
    const term = entries[end - 1]?.term ?? 0;
    let start = 0;
    for (let high = end - 1; start < high;) {
      const middle = (start + high) >>> 1;
      if (entries[middle]?.term === term) high = middle;
      else start = middle + 1;
    }
    runs.unshift([term, baseIndex + start + 1, baseIndex + end]);
    end = start;
  }
  return runs;
}
