/** Collects settings from flags, environment variables and files, and filters out those that have no effect. */

import { existsSync } from 'node:fs';
import { nearest } from '../../../common/options.ts';
import { defaults, switches } from './flag-table.ts';
import { FlagFault } from './flag-values.ts';
import { gates, ignoredSwitches, ignoredValues } from './ignored-flags.ts';
import { type Settings, type StartupNotice, withoutEffect } from './raw-flags.ts';

const ignored = new Map(Object.entries({ ...ignoredSwitches, ...ignoredValues }));
const names = [...Object.keys({ ...defaults, ...switches }), 'feature-gates', ...ignored.keys()];

export const isFlag = (name: string): boolean => names.includes(name);

export const isSwitch = (name: string): boolean =>
  Object.hasOwn(switches, name) || Object.hasOwn(ignoredSwitches, name);

/** etcd also accepts several flags under the names that they had before they were stable. */
export const stableName = (name: string): string => name.replace(/^experimental-/, '');

/** The flag that a misspelled name probably means. */
export const suggestFlag = (name: string): string | null =>
  nearest(
    name,
    names.filter((known) => !ignored.has(known)),
  );

/** Collects settings. Errors are thrown as a FlagFault that names the flag, variable or file line. */
export class FlagReader {
  readonly settings: Settings = new Map();
  readonly remarks: StartupNotice[] = [];
  readonly #misspellings: { readonly source: string; readonly suggestion: string }[] = [];

  /**
   * Records a setting, replacing any earlier value.
   *
   * @param source the flag or variable as it was given, or the file and line
   */
  take(name: string, given: string, source: string): void {
    // Do not validate ignored boolean flags, because scripts use variables such as ETCD_SNAPSHOT for other purposes.
    const isRead = Object.hasOwn(switches, name) || name === 'enable-v2';
    const value = isRead ? switchValue(given, source) : given;
    if (name === 'feature-gates') return this.#takeGates(value, source);
    // Ignoring this flag would turn an etcd proxy into a member with its own keyspace.
    if (name === 'proxy' && !['', 'off', 'false'].includes(value)) {
      throw new FlagFault(`${source} is not supported: the store is not a proxy for etcd's v2 API`);
    }
    const reason = ignored.get(name);
    if (reason === undefined) return void this.settings.set(name, { value, source });
    const level = name === 'enable-v2' && value === 'true' ? 'warn' : 'info';
    this.remarks.push(withoutEffect(source, reason, level));
  }

  /**
   * Records a variable or key that is not a flag. etcd ignores these, so existing deployments have them.
   *
   * @param critical matches the flags for which a misspelling is an error
   */
  noteUnknown(name: string, source: string, remark: StartupNotice, critical: RegExp): void {
    const suggestion = suggestFlag(name);
    if (suggestion === null) return void this.remarks.push(remark);
    if (critical.test(suggestion)) this.#misspellings.push({ source, suggestion });
    this.remarks.push({ ...remark, fields: { ...remark.fields, 'did-you-mean': suggestion } });
  }

  /** Rejects an unknown name that looks like a critical flag, unless that flag is set too. */
  checkSpelling(): void {
    const wrong = this.#misspellings.find(({ suggestion }) => !this.settings.has(suggestion));
    if (wrong)
      throw new FlagFault(`${wrong.source} is unknown: did you mean --${wrong.suggestion}?`);
  }

  /**
   * Removes the spaces, line ends and quotes that a shell or systemd would have removed, and that `docker --env-file`
   * and Compose pass on. A path that exists stays as it is, because data may be there.
   */
  cleaned(name: string, given: string, source: string): string {
    // A password may begin and end with anything.
    if (name === 'discovery-password' || name === 'discovery-user') return given;
    const trimmed = given.trim();
    const value = (/^(["'])(.*)\1$/s.exec(trimmed)?.[2] ?? trimmed).trim();
    const isHalfQuoted = /^["']|["']$/.test(value);
    if (value === given && !isHalfQuoted) return given;
    const isKept = value !== '' && existsSync(given);
    if (isHalfQuoted && !isKept) throw new FlagFault(`${source} has a stray quote: ${value}`);
    const msg = isKept
      ? 'the surrounding whitespace or quotes are kept as part of this path, because that exact path exists'
      : 'whitespace or quotes around this value were removed';
    this.remarks.push({ level: 'warn', msg, fields: { setting: source } });
    return isKept ? given : value;
  }

  #takeGates(list: string, source: string): void {
    const pairs = list.split(',').map((pair) => pair.split('=').map((part) => part.trim()));
    for (const [name = '', given = ''] of pairs.filter(([gate]) => gate !== '')) {
      const value = switchValue(given, `${source} ${name}`);
      const gate = Object.hasOwn(gates, name) ? gates[name] : undefined;
      if (name === 'AllAlpha') {
        for (const each of Object.values(gates)) {
          if ('flag' in each && !this.settings.has(each.flag)) this.take(each.flag, value, source);
        }
      } else if (gate === undefined) {
        throw new FlagFault(`${source}: unknown feature gate ${name}`);
      } else if ('flag' in gate) this.take(gate.flag, value, source);
      else this.remarks.push(withoutEffect(`${source} ${name}`, gate.reason));
    }
  }
}

/** Parses a boolean in any spelling that Go accepts. */
function switchValue(given: string, source: string): string {
  if (/^(?:1|t|T|true|True|TRUE)$/.test(given)) return 'true';
  if (/^(?:0|f|F|false|False|FALSE)$/.test(given)) return 'false';
  throw new FlagFault(`${source} must be true or false, got ${given}`);
}
