/**
 * Compacts the keyspace automatically, as etcd's flags request: it keeps either a period of time or a number of
 * revisions. Only the leader compacts, but every member samples its revision periodically and saves the samples to a
 * file, so that neither an election nor a restart resets the retention period.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Retention } from '../config/tuning-flags.ts';
import type { Sample, SampleFile } from './sample-file.ts';

export interface AutoCompactionOptions {
  readonly retention: Retention;
  readonly clock: Clock;
  readonly keyspace: () => { readonly revision: number; readonly compactRevision: number };
  readonly isLeader: () => boolean;
  /** Proposes a compaction, and resolves when it has succeeded or failed. */
  readonly compact: (revision: number) => Promise<unknown>;
  readonly file: Pick<SampleFile, 'load' | 'save'>;
}

/** The interval between compactions is a tenth of the retention, but at most this, in milliseconds. */
const maxIntervalMs = 5 * 60_000;

/** The approximate maximum number of revision samples per retention period. */
const maxSamples = 500;

export function compactRegularly(options: AutoCompactionOptions): void {
  const { retention, clock, keyspace, file } = options;
  let isBusy = false;
  const compact = (revision: number): void => {
    const isDue = options.isLeader() && revision > Math.max(0, keyspace().compactRevision);
    if (isBusy || !isDue) return;
    isBusy = true;
    void options.compact(revision).then(() => {
      isBusy = false;
    });
  };
  if (retention.mode === 'revision') {
    clock.every(maxIntervalMs, () => compact(keyspace().revision - retention.revisions));
    return;
  }
  const intervalMs = Math.min(maxIntervalMs, Math.max(1000, retention.ms / 10));
  /** The revision samples, oldest first. Their ages exclude the time that the member was down, which is unknown. */
  let samples: readonly Sample[] = file.load();
  let polledMs = clock.now();
  clock.every(intervalMs, () => {
    const elapsedMs = clock.now() - polledMs;
    polledMs += elapsedMs;
    samples = samples.map(({ ageMs, revision }) => ({ ageMs: ageMs + elapsedMs, revision }));
    const { revision } = keyspace();
    const newest = samples.at(-1);
    if (
      newest === undefined ||
      (newest.revision < revision && newest.ageMs >= retention.ms / maxSamples)
    ) {
      samples = [...samples, { ageMs: 0, revision }];
    }
    // Keep the newest sample that is older than the retention period, so that this leader or a later one can retry the
    // compaction at that sample's revision.
    const lastExpired = samples.findLastIndex(({ ageMs }) => ageMs >= retention.ms);
    compact(samples[lastExpired]?.revision ?? 0);
    samples = samples.slice(Math.max(0, lastExpired));
    return file.save(samples);
  });
}
