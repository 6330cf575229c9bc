/** Parses the subset of the Prometheus text format 0.0.4 that the pages need: names, labels and values. */

export interface Sample {
  readonly labels: { readonly [name: string]: string };
  readonly value: number;
}

/** Samples by metric name. A histogram appears as NAME_bucket, NAME_sum and NAME_count. */
export type Scrape = ReadonlyMap<string, readonly Sample[]>;

const samplePattern = /^([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? +(\S+)(?: +-?\d+)?$/;
const labelPattern = /([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\]|\\.)*)",?/g;

/** Parses metrics in the Prometheus text format. Skips comments and malformed lines. */
export function parseMetrics(text: string): Scrape {
  const samples = new Map<string, Sample[]>();
  for (const each of text.split('\n')) {
    if (each === '' || each.startsWith('#')) continue;
    const [, name, labelText = '', number = ''] = samplePattern.exec(each) ?? [];
    if (name === undefined) continue;
    const sample = { labels: parseLabels(labelText), value: parseNumber(number) };
    const others = samples.get(name);
    if (others === undefined) samples.set(name, [sample]);
    else others.push(sample);
  }
  return samples;
}

function parseLabels(text: string): { readonly [name: string]: string } {
  const labels: { [name: string]: string } = Object.create(null);
  for (const [, name = '', value = ''] of text.matchAll(labelPattern)) {
    labels[name] = value.replace(/\\(.)/g, (_, char: string) => (char === 'n' ? '\n' : char));
  }
  return labels;
}

function parseNumber(text: string): number {
  if (text === '+Inf') return Number.POSITIVE_INFINITY;
  if (text === '-Inf') return Number.NEGATIVE_INFINITY;
  return Number(text);
}
