/** Reads the command line, the environment variables and the configuration file of a member. */

import { readConfigFile } from './config-file.ts';
import { FlagReader, isBooleanFlag, isFlag, stableName, suggestFlag } from './flag-reader.ts';
import { nonEtcdFlags } from './flag-table.ts';
import { FlagError } from './flag-values.ts';
import { noEffectNotice, RawFlags } from './raw-flags.ts';

export type Environment = { readonly [name: string]: string | undefined };

type RawSetting = readonly [name: string, value: string, source: string];

/**
 * A command-line flag overrides its environment variable. As in etcd, a configuration file replaces both flags and
 * variables. Flags that are specific to raftwright still apply, even with a configuration file.
 *
 * @throws FlagError naming the flag, variable or line that is wrong
 */
export function readFlags(args: readonly string[], env: Environment): RawFlags {
  const reader = new FlagReader();
  const rawSettings = [...variablesIn(env, reader), ...flagsIn(args, reader)];
  const file = rawSettings.findLast(([name, value]) => name === 'config-file' && value !== '')?.[1];
  if (file !== undefined) readConfigFile(file, reader);
  for (const [name, value, source] of rawSettings) {
    if (name === 'config-file') continue;
    if (isFlag(name)) {
      if (file === undefined || nonEtcdFlags.includes(name)) reader.set(name, value, source);
      else reader.notices.push(noEffectNotice(source, `the settings come from ${file}`, 'warn'));
    } else if (file === undefined) {
      const fields = { 'environment-variable': source };
      const msg = 'unrecognized environment variable';
      // Only a misspelling of ETCD_DATA_DIR is an error, because container images define many variables of their own
      // that look like flags, such as ETCD_CONF_FILE.
      reader.recordUnknown(name, source, { level: 'warn', msg, fields }, /^data-dir$/);
    }
  }
  reader.checkSpelling();
  return new RawFlags(reader.settings, reader.notices);
}

/**
 * Matches the environment variables that Kubernetes sets for each service. For a service named `etcd`, they start with
 * `ETCD_`, but are not settings.
 */
const serviceVariable = /_SERVICE_(?:HOST|PORT)|_PORT_\d+_|_PORT=\w+:/;

function* variablesIn(env: Environment, reader: FlagReader): Generator<RawSetting> {
  for (const [key, rawValue = ''] of Object.entries(env)) {
    // Trim the name, because the first line of an environment file may begin with a byte order mark.
    const variable = key.trim();
    if (!variable.startsWith('ETCD_') || serviceVariable.test(`${variable}=${rawValue}`)) continue;
    const name = stableName(variable.slice(5).toLowerCase().replaceAll('_', '-'));
    const value = isFlag(name) ? reader.cleanValue(name, rawValue, variable) : rawValue.trim();
    // As in etcd, an empty variable counts as unset.
    if (value !== '') yield [name, value, variable];
  }
}

function* flagsIn(args: readonly string[], reader: FlagReader): Generator<RawSetting> {
  for (let at = 0; at < args.length; at++) {
    const arg = args[at] ?? '';
    // Ignore a last argument that is `--`, which ends the flags in Go, or a lone carriage return, which comes from a
    // script with Windows line endings.
    if (at + 1 === args.length && /^(?:--|\r)$/.test(arg)) return;
    const [, rawName, rawValue] = /^--?([^-=][^=]*?)\r?(?:=(.*))?$/s.exec(arg) ?? [];
    if (at === 0 && (arg === 'gateway' || arg === 'grpc-proxy')) {
      throw new FlagError(
        `the store has no ${arg} command: use "etcd ${arg}", which also works with this store`,
      );
    }
    if (rawName === undefined) throw new FlagError(`unexpected argument "${arg}": expected a flag`);
    const [name, source] = [stableName(rawName), `--${rawName}`];
    if (!isFlag(name)) {
      const suggestion = suggestFlag(name);
      throw new FlagError(
        `unknown flag ${source}${suggestion ? `: did you mean --${suggestion}?` : ''}`,
      );
    }
    const value = rawValue ?? (isBooleanFlag(name) ? 'true' : args[++at]);
    if (value === undefined) throw new FlagError(`${source} needs a value`);
    yield [name, reader.cleanValue(name, value, source), source];
  }
}
