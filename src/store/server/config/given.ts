/** The flags as they were given, whether on the command line, in variables or in a file. */

import type { LogLevel } from '../log/logger.ts';
import {
  defaults,
  type FlagName,
  type SwitchName,
  switches,
  type ValueName,
} from './flag-table.ts';
import { duration, FlagFault } from './flag-values.ts';

/** A line for the log at the start. */
export interface Remark {
  readonly level: LogLevel;
  readonly msg: string;
  readonly fields: { readonly [name: string]: string };
}

const allDefaults = { ...defaults, ...switches };

/** Each reader throws a FlagFault that names the flag. */
export class Given {
  readonly #values: { readonly [name: string]: string };
  readonly remarks: Remark[];

  constructor(values: { readonly [name: string]: string }, remarks: Remark[]) {
    this.#values = values;
    this.remarks = remarks;
  }

  has(name: FlagName): boolean {
    return Object.hasOwn(this.#values, name);
  }

  text(name: FlagName): string {
    return this.#values[name] ?? String(allDefaults[name]);
  }

  isOn(name: SwitchName): boolean {
    return this.text(name) === 'true';
  }

  /** The parts between commas, without empty ones. */
  list(name: ValueName): string[] {
    const parts = this.text(name).split(',');
    return parts.map((part) => part.trim()).filter((part) => part !== '');
  }

  count(name: ValueName, least: number, most: number): number {
    const text = this.text(name);
    const number = Number(text);
    if (Number.isInteger(number) && number >= least && number <= most) return number;
    throw new FlagFault(`--${name} is a whole number from ${least} to ${most}, and not ${text}`);
  }

  /** In milliseconds. */
  duration(name: ValueName, leastMs?: number): number {
    return duration(name, this.text(name), leastMs);
  }

  choice<const Choice extends string>(name: ValueName, choices: readonly Choice[]): Choice {
    const text = this.text(name);
    const found = choices.find((choice) => choice === text);
    if (found !== undefined) return found;
    throw new FlagFault(`--${name} can only be ${choices.join(' or ')}, and not ${text}`);
  }

  /** Says in the log that this flag has no effect, if it was given. */
  ignore(name: FlagName, reason: string): void {
    if (this.has(name)) this.remarks.push(withoutEffect(`--${name}`, reason));
  }
}

export const withoutEffect = (setting: string, reason: string): Remark => ({
  level: 'info',
  msg: 'this setting has no effect',
  fields: { setting, reason },
});
