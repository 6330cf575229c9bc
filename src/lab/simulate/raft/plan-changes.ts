/** Parses and formats plan overrides: `nodes=3`, `settings.heartbeatTicks=2`, `faults.loss=0.1`. */

import { defaultSettings, type Settings } from '../../../raft/index.ts';
import { scenarioSettings } from '../scenario/world.ts';
import { type Faults, noFaults } from './faults.ts';
import { drawPlan, maxNodes, overridableSettings, type Plan, type PlanChanges } from './plan.ts';

/** Thrown for a plan override that cannot be parsed. */
export class PlanChangeError extends Error {
  override readonly name: string = 'PlanChangeError';
}

interface Range {
  readonly min: number;
  readonly max: number;
  readonly isWhole: boolean;
}

const integer = (min: number, max: number = Number.MAX_SAFE_INTEGER): Range => ({
  min,
  max,
  isWhole: true,
});

const fraction = (min: number, max: number): Range => ({ min, max, isWhole: false });

const time = fraction(0, 1e9);
const chance = fraction(0, 1);

type PlanNumber = Exclude<keyof Plan, 'seed' | 'settings' | 'faults'>;

const planRanges: { readonly [name in PlanNumber]: Range } = {
  nodes: integer(1, maxNodes),
  clientsPerNode: integer(1, 1000),
  rate: fraction(0, 100_000),
  faultyMs: time,
  tickMs: fraction(0.001, 1e6),
  requestTimeoutMs: time,
  clientTimeoutMs: time,
  preferredNodes: integer(0, maxNodes),
  relaying: integer(0, 1),
  maxSessions: integer(1),
  maxResults: integer(1),
  maxResultBytes: integer(0),
};

const faultRanges: { readonly [name in keyof Faults]-?: Range } = {
  latencyMs: time,
  latencySpread: integer(0, 2),
  loss: chance,
  duplication: chance,
  reordering: integer(0, 1),
  spikes: chance,
  spikeMs: time,
  partitionEveryMs: time,
  crashEveryMs: time,
  massCrash: chance,
  downMs: time,
  pauseEveryMs: time,
  pauseMs: time,
  diskMs: time,
  diskFailure: chance,
  lostWrites: chance,
  clockSpread: fraction(0, 0.99),
  rot: chance,
  membershipEveryMs: time,
  transferEveryMs: time,
  deferMs: time,
  textWire: integer(0, 1),
  files: integer(0, 1),
  kills: chance,
  segmentBytes: integer(0, 2 ** 30),
  syncFailure: chance,
  looseSectors: chance,
  diskRoomBytes: integer(0),
  capacity: integer(0, 1_000_000),
  // If an overload lasted much longer than this maximum, queued heartbeats alone would exceed the backlog limit.
  overloadMs: integer(0, 10_000),
  overloadCapacity: integer(0, 1_000_000),
  stallMs: integer(0, 60_000),
  capacityAfterStall: integer(0, 1_000_000),
};

/** Settings that may be 0. */
const mayBeZero: readonly string[] = ['priority', 'trailingEntries'];

/** Overrides that replace all faults or all settings with a preset. Later overrides apply on top of the preset. */
const presets: { readonly [text: string]: PlanChanges } = {
  'faults=none': { faults: noFaults },
  'settings=default': { settings: defaultSettings },
  // The short timeouts that scenario scripts use, so that a failure can be replayed as a short script.
  'settings=short': { settings: scenarioSettings },
};

/**
 * Parses a plan override of the form `NAME=VALUE`, where NAME is a numeric field of the plan, `settings.NAME` or
 * `faults.NAME`. Also accepts the presets `faults=none`, `settings=default` and `settings=short`.
 *
 * @throws PlanChangeError
 */
export function parseChange(text: string): PlanChanges {
  const preset = presets[text];
  if (preset !== undefined) return preset;
  const [, group, name = '', value = ''] = /^(?:(settings|faults)\.)?(\w+)=(.*)$/.exec(text) ?? [];
  if (name === '')
    throw new PlanChangeError(
      `invalid override "${text}": expected NAME=VALUE, such as nodes=3 or faults.loss=0.1`,
    );
  if (group === 'settings') return { settings: parseSetting(name, value) };
  const ranges: { readonly [name: string]: Range } = group === 'faults' ? faultRanges : planRanges;
  const range = Object.hasOwn(ranges, name) ? ranges[name] : undefined;
  if (range === undefined) throw unknownParameterError(group, name, Object.keys(ranges));
  const change = { [name]: parseNumber(text, value, range) };
  return group === 'faults' ? { faults: change } : change;
}

/** Parses several changes and merges them in order. @throws PlanChangeError */
export function parseChanges(texts: readonly string[]): PlanChanges {
  return texts.map(parseChange).reduce(mergeChanges, {});
}

/** Merges two sets of changes. The later one takes precedence. */
export function mergeChanges(first: PlanChanges, later: PlanChanges): PlanChanges {
  return {
    ...first,
    ...later,
    settings: { ...first.settings, ...later.settings },
    faults: { ...first.faults, ...later.faults },
  };
}

function parseSetting(name: string, value: string): Partial<Settings> {
  if (!Object.hasOwn(overridableSettings, name)) {
    throw unknownParameterError('settings', name, Object.keys(overridableSettings));
  }
  const text = `settings.${name}=${value}`;
  if (typeof overridableSettings[name as keyof Settings] === 'boolean') {
    if (value !== 'true' && value !== 'false')
      throw new PlanChangeError(`${text}: must be true or false`);
    return { [name]: value === 'true' };
  }
  if (name !== 'electionTimeoutTicks') {
    return { [name]: parseNumber(text, value, integer(mayBeZero.includes(name) ? 0 : 1)) };
  }
  const [, min = '', max = ''] = /^(\d+)\.\.(\d+)$/.exec(value) ?? [];
  if (min === '') throw new PlanChangeError(`${text}: must be MIN..MAX, such as 10..20`);
  const ticks = { min: Number(min), max: Number(max) };
  if (ticks.min < 2 || ticks.max < 2 * ticks.min) {
    throw new PlanChangeError(`${text}: MIN must be at least 2, and MAX at least twice MIN`);
  }
  return { electionTimeoutTicks: ticks };
}

function unknownParameterError(
  group: string | undefined,
  name: string,
  known: readonly string[],
): PlanChangeError {
  const prefix = group === undefined ? '' : `${group}.`;
  const rest = group === undefined ? ' settings.NAME faults.NAME' : '';
  return new PlanChangeError(
    `unknown parameter "${prefix}${name}"; known: ${prefix}${known.join(` ${prefix}`)}${rest}`,
  );
}

function parseNumber(text: string, value: string, { min, max, isWhole }: Range): number {
  const number = Number(value);
  const isInRange = value.trim() !== '' && number >= min && number <= max;
  if (isInRange && (!isWhole || Number.isInteger(number))) return number;
  const what = isWhole ? 'an integer' : 'a number';
  throw new PlanChangeError(`${text}: must be ${what} from ${min} to ${max}`);
}

/**
 * Rejects plan parameters with which a run would never end, or would pass trivially because nothing happens. Checks the
 * minimum of every parameter, and the maximum only of probabilities.
 *
 * @throws TypeError
 */
export function checkNumbers(plan: Plan): void {
  const check = (prefix: string, values: object, ranges: { readonly [name: string]: Range }) => {
    for (const [name, value] of Object.entries(values)) {
      const range = ranges[name];
      if (range === undefined || (value >= range.min && (range !== chance || value <= 1))) continue;
      const limits = range === chance ? 'from 0 to 1' : `at least ${range.min}`;
      throw new TypeError(`${prefix}${name}=${value}: must be ${limits}`);
    }
  };
  check('', plan, planRanges);
  check('faults.', plan.faults, faultRanges);
}

/** Returns the shortest list of `--set` overrides that reproduces this plan from its seed. */
export function listChanges(plan: Plan): readonly string[] {
  const { seed, nodes } = plan;
  // A plan that was saved by an older version may lack fault parameters that were added later.
  const faults = { ...noFaults, ...plan.faults };
  // Generate the baseline with the same faults and cluster size, because lease reads and other values depend on them.
  const baseline = drawPlan(seed, { nodes, faults });
  return [
    ...(nodes === drawPlan(seed).nodes ? [] : [`nodes=${nodes}`]),
    ...listDifferences('', numbersOf(plan), numbersOf(baseline)),
    ...shortest(
      listDifferences('settings.', plan.settings, baseline.settings),
      ['settings=short', ...listDifferences('settings.', plan.settings, scenarioSettings)],
      ['settings=default', ...listDifferences('settings.', plan.settings, defaultSettings)],
    ),
    ...shortest(listDifferences('faults.', faults, drawPlan(seed, { nodes }).faults), [
      'faults=none',
      ...listDifferences('faults.', faults, noFaults),
    ]),
  ];
}

/** Returns the `raftwright simulate` command line that reproduces this plan. */
export function describePlan(plan: Plan): string {
  const changes = listChanges(plan).map((change) => ` --set ${change}`);
  return `raftwright simulate --seed ${plan.seed}${changes.join('')}`;
}

function shortest(...choices: readonly (readonly string[])[]): readonly string[] {
  return choices.reduce((best, choice) => (choice.length < best.length ? choice : best));
}

function numbersOf({
  seed: _seed,
  settings: _settings,
  faults: _faults,
  ...numbers
}: Plan): object {
  return numbers;
}

function listDifferences(prefix: string, actual: object, base: object): string[] {
  const baseValues = new Map(
    Object.entries(base).map(([name, value]) => [name, formatValue(value)]),
  );
  return Object.entries(actual)
    .filter(([name, value]) => formatValue(value) !== baseValues.get(name))
    .map(([name, value]) => `${prefix}${name}=${formatValue(value)}`);
}

function formatValue(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  const { min, max } = value as Settings['electionTimeoutTicks'];
  return `${min}..${max}`;
}
