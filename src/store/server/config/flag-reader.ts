/** Collects settings from flags, environment variables and files, and filters out those that have no effect. */

import { existsSync } from 'node:fs';
import { closestName } from '../../../common/options.ts';
import { booleanDefaults, defaults } from './flag-table.ts';
import { FlagError } from './flag-values.ts';
import { featureGates, ignoredBooleanFlags, ignoredValueFlags } from './ignored-flags.ts';
import { noEffectNotice, type Settings, type StartupNotice } from './raw-flags.ts';

const ignored = new Map(Object.entries({ ...ignoredBooleanFlags, ...ignoredValueFlags }));
const flagNames = [
  ...Object.keys({ ...defaults, ...booleanDefaults }),
  'feature-gates',
  ...ignored.keys(),
];

export const isFlag = (name: string): boolean => flagNames.includes(name);

export const isBooleanFlag = (name: string): boolean =>
  Object.hasOwn(booleanDefaults, name) || Object.hasOwn(ignoredBooleanFlags, name);

/** etcd also accepts several flags under the names that they had before they were stable. */
export const stableName = (name: string): string => name.replace(/^experimental-/, '');

/** The flag that a misspelled name probably means. */
export const suggestFlag = (name: string): string | null =>
  closestName(
    name,
    flagNames.filter((known) => !ignored.has(known)),
  );

/** Collects settings. Errors are thrown as a FlagError that names the flag, variable or file line. */
export class FlagReader {
  readonly settings: Settings = new Map();
  readonly notices: StartupNotice[] = [];
  readonly #misspellings: { readonly source: string; readonly suggestion: string }[] = [];

  /**
   * Records a setting, replacing any earlier value.
   *
   * @param source the flag or variable as it was given, or the file and line
   */
  set(name: string, rawValue: string, source: string): void {
    // Do not validate ignored boolean flags, because scripts use variables such as ETCD_SNAPSHOT for other purposes.
    const isValidated = Object.hasOwn(booleanDefaults, name) || name === 'enable-v2';
    const value = isValidated ? parseBoolean(rawValue, source) : rawValue;
    if (name === 'feature-gates') return this.#setFeatureGates(value, source);
    // Ignoring this flag would turn an etcd proxy into a member with its own keyspace.
    if (name === 'proxy' && !['', 'off', 'false'].includes(value)) {
      throw new FlagError(`${source} is not supported: the store is not a proxy for etcd's v2 API`);
    }
    const reason = ignored.get(name);
    if (reason === undefined) return void this.settings.set(name, { value, source });
    const level = name === 'enable-v2' && value === 'true' ? 'warn' : 'info';
    this.notices.push(noEffectNotice(source, reason, level));
  }

  /**
   * Records an environment variable or configuration key that matches no flag. etcd ignores such settings, so existing
   * deployments may contain them.
   *
   * @param critical matches the flags for which a misspelling is an error
   */
  recordUnknown(name: string, source: string, notice: StartupNotice, critical: RegExp): void {
    const suggestion = suggestFlag(name);
    if (suggestion === null) return void this.notices.push(notice);
    if (critical.test(suggestion)) this.#misspellings.push({ source, suggestion });
    this.notices.push({ ...notice, fields: { ...notice.fields, 'did-you-mean': suggestion } });
  }

  /** Rejects an unknown name that looks like a critical flag, unless that flag is set too. */
  checkSpelling(): void {
    const misspelling = this.#misspellings.find(({ suggestion }) => !this.settings.has(suggestion));
    if (misspelling)
      throw new FlagError(
        `${misspelling.source} is unknown: did you mean --${misspelling.suggestion}?`,
      );
  }

  /**
   * Removes stray spaces, line endings and quotes from a value. A shell or systemd would strip them, but `docker
   * --env-file` and Compose do not. A value that names an existing path is left unchanged, because that path may
   * already hold data.
   */
  cleanValue(name: string, rawValue: string, source: string): string {
    // A password may begin and end with anything.
    if (name === 'discovery-password' || name === 'discovery-user') return rawValue;
    const trimmed = rawValue.trim();
    const value = (/^(["'])(.*)\1$/s.exec(trimmed)?.[2] ?? trimmed).trim();
    const isHalfQuoted = /^["']|["']$/.test(value);
    if (value === rawValue && !isHalfQuoted) return rawValue;
    const isKept = value !== '' && existsSync(rawValue);
    if (isHalfQuoted && !isKept) throw new FlagError(`${source} has a stray quote: ${value}`);
    const msg = isKept
      ? 'the surrounding whitespace or quotes are kept as part of this path, because that exact path exists'
      : 'whitespace or quotes around this value were removed';
    this.notices.push({ level: 'warn', msg, fields: { setting: source } });
    return isKept ? rawValue : value;
  }

  #setFeatureGates(list: string, source: string): void {
    const pairs = list.split(',').map((pair) => pair.split('=').map((part) => part.trim()));
    for (const [name = '', rawValue = ''] of pairs.filter(([gate]) => gate !== '')) {
      const value = parseBoolean(rawValue, `${source} ${name}`);
      const gate = Object.hasOwn(featureGates, name) ? featureGates[name] : undefined;
      if (name === 'AllAlpha') {
        for (const each of Object.values(featureGates)) {
          if ('flag' in each && !this.settings.has(each.flag)) this.set(each.flag, value, source);
        }
      } else if (gate === undefined) {
        throw new FlagError(`${source}: unknown feature gate ${name}`);
      } else if ('flag' in gate) this.set(gate.flag, value, source);
      else this.notices.push(noEffectNotice(`${source} ${name}`, gate.reason));
    }
  }
}

/** Parses a boolean in any spelling that Go accepts. */
function parseBoolean(rawValue: string, source: string): string {
  if (/^(?:1|t|T|true|True|TRUE)$/.test(rawValue)) return 'true';
  if (/^(?:0|f|F|false|False|FALSE)$/.test(rawValue)) return 'false';
  throw new FlagError(`${source} must be true or false, got ${rawValue}`);
}
