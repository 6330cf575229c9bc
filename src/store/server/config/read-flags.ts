/** Reads the command line, the environment variables and the configuration file of a member. */

import { readConfigFile } from './config-file.ts';
import { FlagReader, isFlag, isSwitch, stableName, suggestFlag } from './flag-reader.ts';
import { ownFlags } from './flag-table.ts';
import { FlagFault } from './flag-values.ts';
import { RawFlags, withoutEffect } from './raw-flags.ts';

export type Environment = { readonly [name: string]: string | undefined };

type RawSetting = readonly [name: string, value: string, source: string];

/**
 * A flag overrides its environment variable. As in etcd, a file replaces both, but the store's own flags still apply.
 *
 * @throws FlagFault naming the flag, variable or line that is wrong
 */
export function readFlags(args: readonly string[], env: Environment): RawFlags {
  const reader = new FlagReader();
  const stated = [...variablesIn(env, reader), ...flagsIn(args, reader)];
  const file = stated.findLast(([name, value]) => name === 'config-file' && value !== '')?.[1];
  if (file !== undefined) readConfigFile(file, reader);
  for (const [name, value, source] of stated) {
    if (name === 'config-file') continue;
    if (isFlag(name)) {
      if (file === undefined || ownFlags.includes(name)) reader.take(name, value, source);
      else reader.remarks.push(withoutEffect(source, `the settings come from ${file}`, 'warn'));
    } else if (file === undefined) {
      const fields = { 'environment-variable': source };
      const msg = 'unrecognized environment variable';
      // Container images have many variables of their own that look like flags, such as ETCD_CONF_FILE.
      reader.noteUnknown(name, source, { level: 'warn', msg, fields }, /^data-dir$/);
    }
  }
  reader.checkSpelling();
  return new RawFlags(reader.settings, reader.remarks);
}

/** Kubernetes sets such variables for each service, and one of them may be called etcd. */
const serviceVariable = /_SERVICE_(?:HOST|PORT)|_PORT_\d+_|_PORT=\w+:/;

function* variablesIn(env: Environment, reader: FlagReader): Generator<RawSetting> {
  for (const [key, given = ''] of Object.entries(env)) {
    // The first line of a file of variables may begin with a byte order mark.
    const variable = key.trim();
    if (!variable.startsWith('ETCD_') || serviceVariable.test(`${variable}=${given}`)) continue;
    const name = stableName(variable.slice(5).toLowerCase().replaceAll('_', '-'));
    const value = isFlag(name) ? reader.cleaned(name, given, variable) : given.trim();
    // As in etcd, an empty variable counts as unset.
    if (value !== '') yield [name, value, variable];
  }
}

function* flagsIn(args: readonly string[], reader: FlagReader): Generator<RawSetting> {
  for (let at = 0; at < args.length; at++) {
    const arg = args[at] ?? '';
    // Go ends flags at `--`, and a script with Windows line ends leaves a carriage return.
    if (at + 1 === args.length && /^(?:--|\r)$/.test(arg)) return;
    const [, asGiven, given] = /^--?([^-=][^=]*?)\r?(?:=(.*))?$/s.exec(arg) ?? [];
    if (at === 0 && (arg === 'gateway' || arg === 'grpc-proxy')) {
      throw new FlagFault(
        `the store has no ${arg} command: use the etcd command of that name, which works with the store`,
      );
    }
    if (asGiven === undefined) throw new FlagFault(`unexpected argument "${arg}": expected a flag`);
    const [name, source] = [stableName(asGiven), `--${asGiven}`];
    if (!isFlag(name)) {
      const suggestion = suggestFlag(name);
      throw new FlagFault(
        `unknown flag ${source}${suggestion ? `: did you mean --${suggestion}?` : ''}`,
      );
    }
    const value = given ?? (isSwitch(name) ? 'true' : args[++at]);
    if (value === undefined) throw new FlagFault(`${source} needs a value`);
    yield [name, reader.cleaned(name, value, source), source];
  }
}
