import type { LabelValues } from './definition.ts';

/**
 * Label values are truncated to this many UTF-16 code units, because they may be untrusted input and stay in memory.
 */
const labelValueLengthMax = 200;

/** A node in a trie with one level per label. Only the leaves hold an instrument (a counter, gauge or histogram). */
interface TrieNode<Instrument> {
  readonly next: Map<string, TrieNode<Instrument>>;
  instrument: Instrument | undefined;
}

/** The constructor options of `Labelled`. */
export interface LabelledOptions<Instrument, Names extends readonly string[]> {
  readonly family: string;
  readonly names: Names;
  readonly create: () => Instrument;
  /** The maximum number of label value combinations in the family. */
  readonly combinationsMax: number;
  /** Called whenever a new combination of label values is rejected because `combinationsMax` has been reached. */
  readonly onRefused: () => void;
}

/**
 * A metric with labels. It holds one instrument (counter, gauge or histogram) per combination of label values, created
 * on first use.
 *
 * Once the cardinality limit is reached, new combinations get a dummy instrument that is never exported. Untrusted
 * label values can therefore neither exhaust memory nor cause errors.
 */
export class Labelled<Instrument, Names extends readonly string[]> {
  readonly #options: LabelledOptions<Instrument, Names>;
  readonly #root: TrieNode<Instrument> = { next: new Map(), instrument: undefined };
  readonly #combinations: {
    readonly labels: readonly string[];
    readonly instrument: Instrument;
  }[] = [];
  readonly #unexported: Instrument;

  /** @internal Created by a `Registry`. */
  constructor(options: LabelledOptions<Instrument, Names>) {
    this.#options = options;
    this.#unexported = options.create();
  }

  /**
   * The instrument for these label values, given in the order of the label names. Cheap (one map
   * lookup per label, no string is built), and the result may be kept: the same values always give
   * the same instrument.
   *
   * @throws TypeError when the number of values is wrong or one is not a string.
   */
  labels(...values: LabelValues<Names>): Instrument {
    return this.#find(values) ?? this.#admit(values);
  }

  /** Returns every combination of label values used so far, with its instrument, sorted by label values. */
  sorted(): readonly { readonly labels: readonly string[]; readonly instrument: Instrument }[] {
    return this.#combinations.toSorted((a, b) => compareLabels(a.labels, b.labels));
  }

  #find(values: readonly string[]): Instrument | undefined {
    let branch: TrieNode<Instrument> | undefined = this.#root;
    for (const value of values) {
      branch = branch.next.get(value);
      if (branch === undefined) return undefined;
    }
    return branch.instrument;
  }

  #admit(values: readonly string[]): Instrument {
    const { family, names, create, combinationsMax, onRefused } = this.#options;
    if (values.length !== names.length || values.some((value) => typeof value !== 'string')) {
      throw new TypeError(
        `${family}: expected one string for each label (${names.join(', ')}), got ${JSON.stringify(values)}`,
      );
    }
    const labels = values.map(normalizeLabelValue);
    const existing = this.#find(labels);
    if (existing !== undefined) return existing;
    if (this.#combinations.length >= combinationsMax) {
      onRefused();
      return this.#unexported;
    }
    const instrument = create();
    this.#insert(labels, instrument);
    this.#combinations.push({ labels, instrument });
    return instrument;
  }

  #insert(labels: readonly string[], instrument: Instrument): void {
    let branch = this.#root;
    for (const label of labels) {
      let next = branch.next.get(label);
      if (next === undefined) {
        next = { next: new Map(), instrument: undefined };
        branch.next.set(label, next);
      }
      branch = next;
    }
    branch.instrument = instrument;
  }
}

/**
 * Normalizes a label value for storage. The value is truncated. It is made well-formed, because values that differ only
 * in lone surrogates are equal in UTF-8. And it is copied, because a slice could keep a whole message in memory.
 */
function normalizeLabelValue(value: string): string {
  return Buffer.from(value.slice(0, labelValueLengthMax)).toString();
}

/** Compares two lists of label values by UTF-16 code units, so that the order is independent of the locale. */
function compareLabels(a: readonly string[], b: readonly string[]): number {
  for (const [i, left] of a.entries()) {
    const right = b[i] ?? '';
    if (left !== right) return left < right ? -1 : 1;
  }
  return 0;
}
