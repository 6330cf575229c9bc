/** Writes the scrapes that nodes have recorded as OpenMetrics with timestamps. See samples-openmetrics.ts. */

import { fileName } from '../../../common/file-name.ts';
import { baseName } from '../../../observe/metrics/definition.ts';
import { labelPairs, sampleLine } from '../../../observe/metrics/exposition.ts';
import { canonicalNumber } from '../../../observe/metrics/openmetrics-format.ts';
import { samplesFolder } from '../../../observe/samples/sample.ts';
import {
  type Scrape,
  type ScrapedFamily,
  type ScrapedSeries,
  scrapesSuffix,
} from '../../../observe/samples/scrape.ts';
import type { RunFiles } from './files.ts';

export interface ScrapedNode {
  /** The label pairs that name the node and the run. */
  readonly target: readonly string[];
  readonly scrapes: readonly Scrape[];
}

/** Returns a node's scrapes in order. It skips a line that a kill has cut short. */
export function readScrapes(files: RunFiles, node: string): Scrape[] {
  const text = files.text(`${samplesFolder}/${fileName(node)}${scrapesSuffix}`) ?? '';
  const scrapes: Scrape[] = [];
  for (const line of text.split('\n')) {
    try {
      const scrape: Scrape = JSON.parse(line);
      if (scrape.series && scrape.atMs > (scrapes.at(-1)?.atMs ?? 0)) scrapes.push(scrape);
    } catch {
      // The next process has started a new line.
    }
  }
  return scrapes;
}

/** @param known the families that the caller has written */
export function* scrapesAsOpenMetrics(
  nodes: readonly ScrapedNode[],
  known: ReadonlySet<string>,
): Generator<string> {
  const scrapes = nodes.flatMap((node) => node.scrapes);
  for (const [name, family] of new Map(
    scrapes.flatMap((it) => Object.entries(it.families ?? {})),
  )) {
    if (known.has(name)) continue;
    yield `# TYPE ${family.type === 'counter' ? baseName(name) : name} ${family.type}\n`;
    for (const node of nodes) yield* seriesOf(name, family, node);
  }
}

function* seriesOf(
  name: string,
  family: ScrapedFamily,
  { target, scrapes }: ScrapedNode,
): Generator<string> {
  const keyOf = ([labels]: ScrapedSeries): string =>
    [...target, ...labelPairs(family.labels, labels)].join();
  let current = new Map<string, ScrapedSeries>();
  const points = scrapes.map(({ atMs, series }) => {
    const changed = series[name];
    if (changed !== undefined) current = new Map(changed.map((it) => [keyOf(it), it]));
    return { seconds: (atMs / 1000).toFixed(3), values: current };
  });
  const absent: ScrapedSeries = [[], family.type === 'gauge' ? Number.NaN : 0];
  for (const key of new Set(points.flatMap(({ values }) => [...values.keys()]))) {
    const lines = points.flatMap(({ seconds, values }) =>
      linesOf(name, family, key, values.get(key) ?? absent).map((line) => `${line} ${seconds}\n`),
    );
    yield lines.join('');
  }
}

function linesOf(
  name: string,
  { upperBounds }: ScrapedFamily,
  labels: string,
  [, value, ...counts]: ScrapedSeries,
): string[] {
  // JSON has written NaN as null.
  if (upperBounds === undefined) return [sampleLine(name, [labels], value ?? Number.NaN)];
  let count = 0;
  const buckets = [...upperBounds, Number.POSITIVE_INFINITY].map((bound, at) => {
    count += counts[at] ?? 0;
    return sampleLine(`${name}_bucket`, [labels, `le="${canonicalNumber(bound)}"`], count);
  });
  return [
    ...buckets,
    sampleLine(`${name}_count`, [labels], count),
    sampleLine(`${name}_sum`, [labels], value),
  ];
}
