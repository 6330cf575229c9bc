import { checkOptionTypes, type OptionKinds } from '../../common/options.ts';
import { Counter } from './counter.ts';
import {
  type Buckets,
  baseName,
  type Definition,
  defineBuckets,
  defineFamily,
  type LabelledDefinition,
  type LabelNames,
  type LabelValues,
} from './definition.ts';
import type { CollectedFamily, Family, Sample } from './family.ts';
import { Gauge } from './gauge.ts';
import type { HealthCheck, HealthChecks, ProbeName } from './health.ts';
import { Histogram } from './histogram.ts';
import { Labelled } from './labelled.ts';
import { wallSeconds } from './wall-clock.ts';

/** Returns a value at scrape time. If it is undefined or NaN, the sample is omitted. */
export type ReadValue = () => number | undefined;

/** Returns labelled values at scrape time. Samples whose value is undefined or NaN are omitted. */
export type ReadSamples<Names extends LabelNames> = () => Iterable<{
  readonly labels: LabelValues<Names>;
  readonly value: number | undefined;
}>;

/** The limits of a registry, and its error handler. */
export interface RegistryOptions {
  /** The maximum number of label combinations per metric. Further ones are dropped and counted. Default: 1,000. */
  readonly combinationsMax?: number;
  /**
   * Called when a `collectGauge` or `collectCounter` callback throws. That scrape then omits the metric's samples.
   */
  readonly onReadError?: (family: string, error: unknown) => void;
  /** The clock for exemplars, in seconds since the Unix epoch. Default: the system clock. */
  readonly nowSeconds?: () => number;
}

const optionKinds: OptionKinds<RegistryOptions> = {
  combinationsMax: 'number',
  onReadError: 'function',
  nowSeconds: 'function',
};

interface Entry {
  readonly family: Family;
  readonly collect: () => CollectedFamily;
}

type AnyDefinition = Definition | LabelledDefinition<LabelNames>;
type Table<Instrument> = Labelled<Instrument, readonly string[]>;

/**
 * The collection of all metrics in a process. Registering a metric without labels returns its counter, gauge or
 * histogram. Registering one with labels returns a `Labelled`, so that it cannot be updated without label values.
 *
 * Every registration throws an Error when the definition breaks a rule (see `defineFamily`) or the
 * name is taken.
 */
export class Registry {
  readonly #combinationsMax: number;
  readonly #onReadError: (family: string, error: unknown) => void;
  readonly #nowSeconds: () => number;
  #entries: readonly Entry[] = [];
  /** The registry's own error counters. They are collected last, so that they include the current scrape's errors. */
  readonly #internalEntries: Entry[] = [];
  readonly #refused: Table<Counter>;
  readonly #readErrors: Table<Counter>;
  #healthChecks: readonly HealthChecks[] = [];

  constructor(options: RegistryOptions = {}) {
    checkOptionTypes('Registry', options, optionKinds);
    this.#combinationsMax = options.combinationsMax ?? 1_000;
    this.#onReadError = options.onReadError ?? (() => {});
    this.#nowSeconds = options.nowSeconds ?? wallSeconds;
    this.#refused = this.#internalCounter(
      'metrics_label_combinations_refused_total',
      'Label combinations that were rejected because their family had reached its cardinality limit. Their samples are lost.',
    );
    this.#readErrors = this.#internalCounter(
      'metrics_read_errors_total',
      'Scrapes in which a family had no samples, because its values could not be read.',
    );
  }

  /** Registers a counter. */
  counter(definition: Definition): Counter;
  counter<const Names extends LabelNames>(
    definition: LabelledDefinition<Names>,
  ): Labelled<Counter, Names>;
  counter(definition: AnyDefinition): Counter | Table<Counter> {
    const family = defineFamily('counter', definition);
    const table = this.#table(family, () => new Counter(family.name));
    this.#register(family, () => ({ ...family, type: 'counter', samples: valuesOf(table) }));
    return definition.labels === undefined ? table.labels() : table;
  }

  /** Registers a gauge. */
  gauge(definition: Definition): Gauge;
  gauge<const Names extends LabelNames>(
    definition: LabelledDefinition<Names>,
  ): Labelled<Gauge, Names>;
  gauge(definition: AnyDefinition): Gauge | Table<Gauge> {
    const family = defineFamily('gauge', definition);
    const table = this.#table(family, () => new Gauge(family.name));
    this.#register(family, () => ({ ...family, type: 'gauge', samples: valuesOf(table) }));
    return definition.labels === undefined ? table.labels() : table;
  }

  /** Registers a histogram. */
  histogram(definition: Definition & Buckets): Histogram;
  histogram<const Names extends LabelNames>(
    definition: LabelledDefinition<Names> & Buckets,
  ): Labelled<Histogram, Names>;
  histogram(definition: AnyDefinition & Buckets): Histogram | Table<Histogram> {
    const family = defineFamily('histogram', definition);
    const upperBounds = defineBuckets(family.name, definition.upperBounds);
    const { name, exemplarLabel } = family;
    const options = { family: name, upperBounds, exemplarLabel, nowSeconds: this.#nowSeconds };
    const table = this.#table(family, () => new Histogram(options));
    this.#register(family, () => ({
      ...family,
      type: 'histogram',
      upperBounds,
      samples: table.sorted().map(({ labels, instrument }) => ({ labels, ...instrument.read() })),
    }));
    return definition.labels === undefined ? table.labels() : table;
  }

  /**
   * Registers a counter whose totals are read at scrape time. A negative or infinite total counts as a read error.
   */
  collectCounter(definition: Definition, read: ReadValue): void;
  collectCounter<const Names extends LabelNames>(
    definition: LabelledDefinition<Names>,
    read: ReadSamples<Names>,
  ): void;
  collectCounter(definition: AnyDefinition, read: ReadValue | ReadSamples<LabelNames>): void {
    const family = defineFamily('counter', definition);
    checkRead(family, read);
    this.#register(family, () => {
      const table = this.#table(family, () => new Counter(family.name));
      const samples = this.#read(family, table, read, (counter, total) => counter.inc(total));
      return { ...family, type: 'counter', samples };
    });
  }

  /** Registers a gauge whose values are obtained by calling `read` on each scrape. */
  collectGauge(definition: Definition, read: ReadValue): void;
  collectGauge<const Names extends LabelNames>(
    definition: LabelledDefinition<Names>,
    read: ReadSamples<Names>,
  ): void;
  collectGauge(definition: AnyDefinition, read: ReadValue | ReadSamples<LabelNames>): void {
    const family = defineFamily('gauge', definition);
    checkRead(family, read);
    this.#register(family, () => {
      const table = this.#table(family, () => new Gauge(family.name));
      const samples = this.#read(family, table, read, (gauge, value) => gauge.set(value));
      return { ...family, type: 'gauge', samples };
    });
  }

  /**
   * Exports the metric `original` under a second name, optionally with different label names.
   *
   * @throws Error when there is no family `original`, or the name is taken
   */
  alias(name: string, original: string, labels?: readonly string[]): void {
    const known = this.#entries.find(({ family }) => family.name === original);
    if (known === undefined) throw new Error(`metric family "${original}" not found`);
    const renamed = { name, labels: labels ?? known.family.labels };
    this.#register({ ...known.family, ...renamed }, () => ({ ...known.collect(), ...renamed }));
  }

  /** Adds liveness and readiness checks, which `serveMetrics` also runs. */
  addHealthChecks(checks: HealthChecks): void {
    this.#healthChecks = [...this.#healthChecks, checks];
  }

  /** All checks that were added for a probe with `addHealthChecks`. */
  healthChecks(probe: ProbeName): readonly HealthCheck[] {
    return this.#healthChecks.flatMap((checks) => checks[probe]);
  }

  /**
   * Calls `register`, and returns a function that unregisters everything it registered. Use it for a component that may
   * stop and restart. If `register` throws, its registrations are rolled back.
   */
  registerRemovable(register: () => void): () => void {
    const [entries, healthChecks] = [this.#entries, this.#healthChecks];
    try {
      register();
    } catch (error) {
      [this.#entries, this.#healthChecks] = [entries, healthChecks];
      throw error;
    }
    const added = new Set<unknown>([...this.#entries, ...this.#healthChecks]);
    for (const earlier of [...entries, ...healthChecks]) added.delete(earlier);
    return () => {
      this.#entries = this.#entries.filter((entry) => !added.has(entry));
      this.#healthChecks = this.#healthChecks.filter((checks) => !added.has(checks));
    };
  }

  /** Lists all metric families in registration order, followed by the registry's own error counters. */
  families(): readonly Family[] {
    return [...this.#entries, ...this.#internalEntries].map(({ family }) => family);
  }

  /**
   * All families with their current samples, in the order of `families()`. Never throws.
   *
   * @param names only these families are read
   */
  collect(names?: ReadonlySet<string>): readonly CollectedFamily[] {
    return [...this.#entries, ...this.#internalEntries]
      .filter(({ family }) => names?.has(family.name) ?? true)
      .map(({ collect }) => collect());
  }

  #register(family: Family, collect: () => CollectedFamily): void {
    const taken = this.families().find(({ name }) => baseName(name) === baseName(family.name));
    if (taken !== undefined) {
      throw new Error(
        `${family.type} "${family.name}": the name is taken by the ${taken.type} "${taken.name}"`,
      );
    }
    this.#entries = [...this.#entries, { family, collect }];
  }

  #table<Instrument>(family: Family, create: () => Instrument): Table<Instrument> {
    return new Labelled({
      family: family.name,
      names: family.labels,
      create,
      combinationsMax: this.#combinationsMax,
      onRefused: () => this.#refused.labels(family.name).inc(),
    });
  }

  /**
   * Calls a read callback, and validates, limits and sorts the samples that it returns.
   */
  #read<Instrument extends Counter | Gauge>(
    family: Family,
    table: Table<Instrument>,
    read: ReadValue | ReadSamples<LabelNames>,
    put: (instrument: Instrument, value: number) => void,
  ): readonly Sample[] {
    try {
      const result = read();
      const samples = typeof result === 'object' ? result : [{ labels: [], value: result }];
      for (const { labels, value } of samples) {
        if (value !== undefined && !Number.isNaN(value)) put(table.labels(...labels), value);
      }
      return valuesOf(table);
    } catch (error) {
      this.#readErrors.labels(family.name).inc();
      this.#onReadError(family.name, error);
      return [];
    }
  }

  #internalCounter(name: string, help: string): Table<Counter> {
    const family = defineFamily('counter', { name, help, labels: ['family'] });
    const table = new Labelled({
      family: name,
      names: family.labels,
      create: () => new Counter(name),
      combinationsMax: Infinity,
      onRefused: () => {},
    });
    const collect = (): CollectedFamily => ({
      ...family,
      type: 'counter',
      samples: valuesOf(table),
    });
    this.#internalEntries.push({ family, collect });
    return table;
  }
}

function valuesOf(table: Table<Counter | Gauge>): readonly Sample[] {
  return table.sorted().map(({ labels, instrument }) => ({ labels, value: instrument.value }));
}

/**
 * Throws unless `read` is a synchronous function. Without this check at registration, an invalid callback would fail
 * silently on every scrape.
 */
function checkRead({ name }: Family, read: unknown): void {
  if (typeof read === 'function' && read.constructor.name !== 'AsyncFunction') return;
  throw new TypeError(`${name}: the read callback must be a synchronous function`);
}
