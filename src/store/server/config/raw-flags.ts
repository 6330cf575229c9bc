/** The flags as they were given, whether on the command line, in variables or in a file. */

import { phrase, setting, settingsIn, type Text } from '../../../common/phrase.ts';
import type { LogLevel } from '../log/logger.ts';
import {
  type BooleanFlagName,
  booleanDefaults,
  defaults,
  type FlagName,
  type ValueFlagName,
} from './flag-table.ts';
import { FlagError, parseDuration, parseGoNumber } from './flag-values.ts';

/** A message to log at startup. */
export interface StartupNotice {
  readonly level: LogLevel;
  readonly msg: string;
  readonly fields: { readonly [name: string]: Text };
}

export interface Setting {
  readonly value: string;
  /** The flag, the variable, or the file and line. */
  readonly source: string;
}

export type Settings = Map<string, Setting>;

const allDefaults = { ...defaults, ...booleanDefaults };

/** Typed access to the raw flag values. Each accessor throws a FlagError that names the flag. */
export class RawFlags {
  readonly #settings: Settings;
  readonly notices: StartupNotice[];

  constructor(settings: Settings, notices: StartupNotice[]) {
    this.#settings = settings;
    this.notices = notices;
  }

  has(name: FlagName): boolean {
    return this.#settings.has(name);
  }

  all(): (readonly [name: string, value: string])[] {
    return [...this.#settings].map(([name, { value }]) => [name, value]);
  }

  text(name: FlagName): string {
    return this.#settings.get(name)?.value ?? String(allDefaults[name]);
  }

  isOn(name: BooleanFlagName): boolean {
    return this.text(name) === 'true';
  }

  /** Splits a comma-separated value, and drops empty items. */
  list(name: ValueFlagName): string[] {
    const parts = this.text(name).split(',');
    return parts.map((part) => part.trim()).filter((part) => part !== '');
  }

  integer(name: ValueFlagName, min: number, max: number = Number.POSITIVE_INFINITY): number {
    const text = this.text(name);
    const number = parseGoNumber(text);
    if (Number.isInteger(number) && number >= min && number <= max) return number;
    const from = Number.isFinite(min) ? ` from ${min}` : '';
    const to = Number.isFinite(max) ? ` to ${max}` : '';
    throw new FlagError(phrase`${setting(name)} must be an integer${from}${to}, got ${text}`);
  }

  /** Parses a duration into milliseconds. */
  duration(name: ValueFlagName, minMs?: number): number {
    return parseDuration(name, this.text(name), minMs);
  }

  choice<const Choice extends string>(name: ValueFlagName, choices: readonly Choice[]): Choice {
    const text = this.text(name);
    const found = choices.find((choice) => choice === text);
    if (found !== undefined) return found;
    throw new FlagError(phrase`${setting(name)} must be ${choices.join(' or ')}, got ${text}`);
  }

  /** Logs that this flag has no effect, if it was given. */
  ignore(name: FlagName, reason: Text): void {
    const source = this.#settings.get(name)?.source;
    if (source !== undefined) this.notices.push(noEffectNotice(source, reason));
  }

  /** Adds the source of the flag to an error, unless it is the command line. */
  withSource(error: FlagError): FlagError {
    const source = settingsIn(error.text)
      .map((name) => this.#settings.get(name)?.source)
      .find(Boolean);
    if (source === undefined || source.startsWith('-')) return error;
    return new FlagError(phrase`${source}: ${error.text}`);
  }
}

export const noEffectNotice = (
  source: string,
  reason: Text,
  level: LogLevel = 'info',
): StartupNotice => ({
  level,
  msg: 'this setting has no effect',
  fields: { setting: source, reason },
});
