/** Records all metrics of a node periodically, so that a finished run can be loaded into Prometheus. */

import type { CollectedFamily } from '../../observe/metrics/family.ts';
import type { Registry } from '../../observe/metrics/registry.ts';
import type { Scrape, ScrapedFamily, ScrapedSeries } from '../../observe/samples/scrape.ts';
import { clusterScale } from '../../raft/settings.ts';
import { type Cancel, realClock } from '../../replica/clock.ts';

/** The interval grows with a large cluster, whose nodes all share one host. */
const intervalMs = 1000;

/** Passes a line to `append` now, periodically, and when the returned function is called. */
export function recordScrapes(
  registry: Registry,
  clusterSize: number,
  append: (line: string) => void,
): Cancel {
  const written = new Map<string, string>();
  const record = (): void => {
    const collected = registry.collect();
    const isFirst = written.size === 0;
    const series: Record<string, readonly ScrapedSeries[]> = {};
    for (const family of collected) {
      const values = seriesOf(family);
      const text = JSON.stringify(values);
      if (written.get(family.name) !== text) series[family.name] = values;
      written.set(family.name, text);
    }
    const scrape: Scrape = {
      atMs: Math.round(performance.timeOrigin + realClock.now()),
      ...(isFirst && { families: Object.fromEntries(collected.map(describe)) }),
      series,
    };
    append(`${JSON.stringify(scrape)}\n`);
  };
  record();
  const cancel = realClock.every(intervalMs * clusterScale(clusterSize), record);
  return () => {
    cancel();
    record();
  };
}

function describe(family: CollectedFamily): [string, ScrapedFamily] {
  const { name, type, labels } = family;
  return [name, { type, labels, ...(type === 'histogram' && { upperBounds: family.upperBounds }) }];
}

function seriesOf(family: CollectedFamily): ScrapedSeries[] {
  if (family.type !== 'histogram')
    return family.samples.map(({ labels, value }) => [labels, value]);
  return family.samples.map(({ labels, sum, count, cumulativeCounts }) => {
    const counts = [...cumulativeCounts, count].map((upTo, at, all) => upTo - (all[at - 1] ?? 0));
    return [labels, sum, ...counts.slice(0, counts.findLastIndex((it) => it > 0) + 1)];
  });
}
