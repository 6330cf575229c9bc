import { checkOptionTypes } from '../../common/options.ts';
import type { Family, FamilyType } from './family.ts';

/**
 * A non-empty list of label names. Pass an array literal, so that the compiler can check the number of label values.
 */
export type LabelNames = readonly [string, ...string[]];

/** One value for each label name. */
export type LabelValues<Names extends readonly string[]> = {
  readonly [Index in keyof Names]: string;
};

/** The options common to all metric types: name, help text and unit. */
export interface Definition {
  /** snake_case, `<prefix>_<what>_<unit>`; counters, and only counters, end in `_total`. */
  readonly name: string;
  /** The metric's HELP text: one sentence that says what it measures. */
  readonly help: string;
  /** Base unit (`seconds`, `bytes`, ...); must be the suffix of the name, before `_total`. */
  readonly unit?: string;
  readonly labels?: never;
}

/** The definition of a metric family with labels. */
export interface LabelledDefinition<Names extends LabelNames> extends Omit<Definition, 'labels'> {
  /** Names of the labels; values are given in their order. */
  readonly labels: Names;
}

/** The additional options of a histogram. */
export interface Buckets {
  /** Inclusive upper bounds, finite and ascending; the bucket `+Inf` is implied. */
  readonly upperBounds: readonly number[];
  /**
   * The label name for exemplars, such as `log_index`. OpenMetrics shows one exemplar per bucket. An exemplar is
   * omitted if its label name and value exceed 128 characters in total.
   */
  readonly exemplarLabel?: string;
}

const snakeCase = /^[a-z][a-z0-9]*(_[a-z0-9]+)*$/;

/** Metric name suffixes that are reserved for counters, or for series that the exposition formats generate. */
const reservedSuffix = /_(total|bucket|sum|count|created)$/;

/** Label names that the exposition formats reserve for histograms and summaries. */
const reservedLabels: readonly string[] = ['le', 'quantile'];

/**
 * Strips `_total` from a metric name, giving the family name that OpenMetrics uses. Base names must be unique.
 */
export function baseName(name: string): string {
  return name.replace(/_total$/, '');
}

/**
 * Validates a metric definition, and returns the metric family that it describes.
 *
 * The grammar is narrower than what Prometheus accepts ("Metric names and labels" in its data
 * model): `promtool check metrics` asks for snake_case, colons belong to recording rules, and a
 * leading `__` is reserved.
 *
 * @throws Error when a rule is broken; the message names the family, the value, and the rule.
 */
export function defineFamily(
  type: FamilyType,
  definition: (Definition | LabelledDefinition<LabelNames>) & Partial<Buckets>,
): Family {
  checkNames(type, definition);
  const { name, help, unit, exemplarLabel } = definition;
  const problem =
    validateName(type, name) ??
    (help.trim() === ''
      ? 'the help is empty; describe in one sentence what the metric measures'
      : undefined) ??
    (unit === undefined ? undefined : validateUnit(name, unit)) ??
    (definition.labels === undefined ? undefined : validateLabels(definition.labels)) ??
    (exemplarLabel === undefined ? undefined : validateLabels([exemplarLabel]));
  if (problem !== undefined) throw new Error(`${type} "${name}": ${problem}`);
  return { name, type, help, labels: [...(definition.labels ?? [])], unit, exemplarLabel };
}

const optionKinds = {
  name: 'text',
  help: 'text',
  unit: 'text',
  labels: 'list',
  upperBounds: 'list',
  exemplarLabel: 'text',
} as const;

/** Option names of npm's prom-client, and their equivalents here. */
const promClientNames = {
  labelNames: 'labels',
  buckets: 'upperBounds',
  collect: 'collectGauge or collectCounter',
};

/** @throws TypeError when a required option is missing, or an option would be ignored */
function checkNames(type: FamilyType, definition: object): void {
  checkOptionTypes(`a ${type}`, definition, optionKinds);
  for (const [promClientName, optionName] of Object.entries(promClientNames)) {
    if (promClientName in definition && !(optionName in definition))
      throw new TypeError(`a ${type}: unknown option ${promClientName}: use ${optionName}`);
  }
  const required = ['name', 'help', ...(type === 'histogram' ? ['upperBounds'] : [])];
  if (required.every((name) => name in definition)) return;
  throw new TypeError(`a ${type} requires the options { ${required.join(', ')} }`);
}

function validateName(type: FamilyType, name: string): string | undefined {
  if (!snakeCase.test(name)) return 'the name must be snake_case (a-z, 0-9, single underscores)';
  const suffix = reservedSuffix.exec(name)?.[0];
  if (type === 'counter') {
    if (suffix !== '_total') return 'the name of a counter must end in _total';
    return reservedSuffix.test(baseName(name)) ? 'the name has two reserved suffixes' : undefined;
  }
  return suffix === undefined ? undefined : `the name of a ${type} must not end in ${suffix}`;
}

function validateUnit(name: string, unit: string): string | undefined {
  if (!snakeCase.test(unit)) return `the unit "${unit}" must be snake_case, or omitted`;
  if (!baseName(name).endsWith(`_${unit}`)) {
    return `the unit "${unit}" must be the suffix of the name (before _total)`;
  }
  return undefined;
}

function validateLabels(labels: readonly string[]): string | undefined {
  if (labels.length === 0) return 'the list of labels is empty; omit it instead';
  for (const label of labels) {
    if (!snakeCase.test(label)) {
      return `the label "${label}" must be snake_case (a-z, 0-9, single underscores)`;
    }
    if (reservedLabels.includes(label)) return `the label "${label}" is reserved`;
  }
  if (new Set(labels).size !== labels.length) return `duplicate label in ${labels.join(', ')}`;
  return undefined;
}

/**
 * Checks the upper bounds of a histogram and returns a copy.
 *
 * @throws Error when there are none, one is not finite, or they do not ascend.
 */
export function defineBuckets(name: string, upperBounds: readonly number[]): readonly number[] {
  const problem = validateBounds(upperBounds);
  if (problem !== undefined) {
    throw new Error(`histogram "${name}": upper bounds [${upperBounds.join(', ')}]: ${problem}`);
  }
  return [...upperBounds];
}

function validateBounds(upperBounds: readonly number[]): string | undefined {
  if (upperBounds.length === 0) return 'at least one bound is required';
  if (!upperBounds.every(Number.isFinite)) return 'each bound must be finite (+Inf is implied)';
  let previous = -Infinity;
  for (const bound of upperBounds) {
    if (bound <= previous) return 'the bounds must be in ascending order';
    previous = bound;
  }
  return undefined;
}
