/** The theatre's scenario catalog: the guided tutorials in teaching order, and all other test scenarios. */

import { parseScenario, type Scenario } from '../../simulate/scenario/script.ts';

/**
 * A scenario script embedded in the page. Its recorded trace output is omitted, because running it regenerates that.
 */
export interface ScenarioFile {
  /** The path relative to the scenario directory. */
  readonly path: string;
  readonly text: string;
}

export interface Guide {
  readonly path: string;
  readonly title: string;
}

export const guides: readonly Guide[] = [
  { path: 'guided/election.txt', title: 'An election' },
  { path: 'guided/replication.txt', title: 'A command is replicated' },
  { path: 'guided/split-vote.txt', title: 'A split vote' },
  { path: 'guided/figure-7.txt', title: 'Figure 7: logs are repaired' },
  { path: 'guided/figure-8-d.txt', title: 'Figure 8 (d): copies are not enough' },
  { path: 'guided/figure-8-e.txt', title: 'Figure 8 (e): an entry of the current term' },
  { path: 'guided/partition.txt', title: 'A partition' },
  { path: 'guided/slow-disk.txt', title: 'A crash with a slow disk' },
  { path: 'guided/pre-vote.txt', title: 'Pre-vote stops a disruptive node' },
  { path: 'guided/follower-read.txt', title: 'A read on a follower' },
  { path: 'guided/stale-lease.txt', title: 'A lease with a wrong clock' },
  { path: 'guided/membership.txt', title: 'A membership change' },
];

/** A scenario's script, together with the metadata from its header comment. */
export interface ScenarioInfo {
  readonly path: string;
  /** The display title. Only guided scenarios have their own; the others use the Raft rule that they test. */
  readonly title: string;
  /** The topic under which the scenario is listed, or null for a guided scenario. */
  readonly topic: string | null;
  readonly rule: string;
  readonly sources: readonly string[];
  readonly code: Scenario['code'];
  readonly text: string;
}

export class Catalog {
  readonly #files: ReadonlyMap<string, ScenarioFile>;

  constructor(files: readonly ScenarioFile[]) {
    this.#files = new Map(files.map((file) => [file.path, file]));
  }

  has(path: string): boolean {
    return this.#files.has(path);
  }

  info(path: string): ScenarioInfo | null {
    const file = this.#files.get(path);
    if (file === undefined) return null;
    const { text } = file;
    const { topic, rule, sources, code } = parseScenario(path, text);
    const guide = guides.find((it) => it.path === path);
    return {
      path,
      title: guide?.title ?? rule,
      topic: guide === undefined ? topic : null,
      rule,
      sources,
      code,
      text,
    };
  }

  /** Returns the guided scenario after `path`, or null if `path` is the last guided scenario or is not guided. */
  next(path: string): Guide | null {
    const at = guides.findIndex((guide) => guide.path === path);
    return at < 0 ? null : (guides[at + 1] ?? null);
  }

  /** All scenarios grouped by topic, each with its path and the Raft rule that it tests. */
  get topics(): ReadonlyMap<string, readonly { readonly path: string; readonly rule: string }[]> {
    const topics = new Map<string, { readonly path: string; readonly rule: string }[]>();
    for (const { path, text } of this.#files.values()) {
      const { topic, rule } = parseScenario(path, text);
      topics.set(topic, [...(topics.get(topic) ?? []), { path, rule }]);
    }
    return topics;
  }
}
