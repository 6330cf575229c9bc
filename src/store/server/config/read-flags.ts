/** Reads the command line and the environment variables of a member. */

import { nearest } from '../../../common/options.ts';
import { defaults, switches } from './flag-table.ts';
import { FlagFault } from './flag-values.ts';
import { Given, type Remark } from './given.ts';
import { reasonAgainst } from './unsupported-flags.ts';

export type Environment = { readonly [name: string]: string | undefined };

/** Flags for which the store supports only these values. */
const only: { readonly [name: string]: readonly string[] } = {
  logger: ['zap'],
  'log-format': ['json'],
  'log-outputs': ['default', 'stderr'],
  metrics: ['basic', 'extensive'],
  'auto-compaction-mode': ['periodic', 'revision'],
  'pre-vote': ['true'],
  'peer-client-cert-auth': ['true'],
  'tls-min-version': ['TLS1.2', 'TLS1.3'],
  'enable-grpc-gateway': ['true'],
};

/** The spellings of true and false that Go accepts. */
const truths: { readonly [value: string]: string } = {
  ...{ 1: 'true', t: 'true', T: 'true', TRUE: 'true', True: 'true' },
  ...{ 0: 'false', f: 'false', F: 'false', FALSE: 'false', False: 'false' },
};

/** The gates of etcd's features, and the flag that each is here. */
const gates: { readonly [name: string]: keyof typeof switches } = {
  InitialCorruptCheck: 'initial-corrupt-check',
};

type Values = { [name: string]: string };

const isSwitch = (name: string): name is keyof typeof switches => Object.hasOwn(switches, name);
const isKnown = (name: string): boolean => Object.hasOwn(defaults, name) || isSwitch(name);
/** The flag that a misspelled name probably means. */
const meantBy = (name: string): string | null =>
  nearest(name, [...Object.keys(defaults), ...Object.keys(switches)]);

/** etcd has several flags a second time, with the name from before they were stable. */
const stableName = (name: string): string => name.replace(/^experimental-/, '');

/** Kubernetes sets such variables for each service, and one of them may be called etcd. */
const isOfService = /_SERVICE_(?:HOST|PORT)|_PORT_\d+_|_PORT=\w+:/;

/** @throws FlagFault naming the flag or variable that is wrong */
export function readFlags(args: readonly string[], env: Environment): Given {
  const values: Values = {};
  const remarks: Remark[] = [];
  for (const [variable, value] of Object.entries(env)) {
    // etcdctl's variables are often set in the same shell. An empty one means none, as for etcd.
    if (!/^ETCD_/.test(variable) || !value || isOfService.test(`${variable}=${value}`)) continue;
    const name = stableName(variable.slice(5).toLowerCase().replaceAll('_', '-'));
    // Images and scripts have variables of their own, such as ETCD_VERSION.
    const isNoFlag = !isKnown(name) && reasonAgainst(name) === undefined && meantBy(name) === null;
    if (isNoFlag)
      remarks.push({
        level: 'warn',
        msg: 'unrecognized environment variable',
        fields: { 'environment-variable': variable },
      });
    else take(values, name, value, variable);
  }
  const flags: Values = {};
  for (let at = 0; at < args.length; at++) {
    const [, asGiven, given] = /^--?([^-=][^=]*)(?:=([\s\S]*))?$/.exec(args[at] ?? '') ?? [];
    if (asGiven === undefined) throw new FlagFault(`${args[at]} is no flag`);
    const name = stableName(asGiven);
    const isOn = isSwitch(name) && given === undefined;
    if (given === undefined && !isOn && isKnown(name) && at + 1 === args.length) {
      throw new FlagFault(`--${asGiven} needs a value`);
    }
    take(flags, name, given ?? (isOn ? 'true' : (args[++at] ?? '')), `--${asGiven}`);
  }
  return new Given({ ...values, ...flags }, remarks);
}

/** @param source the flag or variable, as it was given */
function take(values: Values, name: string, given: string, source: string): void {
  const value = isSwitch(name) && Object.hasOwn(truths, given) ? `${truths[given]}` : given;
  const reason = reasonAgainst(name);
  if (reason !== undefined) throw new FlagFault(`${source} is not supported: ${reason}`);
  if (!isKnown(name)) {
    const meant = meantBy(name);
    throw new FlagFault(
      `${source} is unknown${meant === null ? '' : `: did you mean --${meant}?`}`,
    );
  }
  if (isSwitch(name) && !['true', 'false'].includes(value)) {
    throw new FlagFault(`${source} is true or false, and not ${value}`);
  }
  const choices = only[name];
  if (choices !== undefined && !choices.includes(value)) {
    throw new FlagFault(`${source} can only be ${choices.join(' or ')}, and not ${value}`);
  }
  values[name] = value;
  if (name === 'feature-gates') takeGates(values, value, source);
}

function takeGates(values: Values, list: string, source: string): void {
  for (const gate of list.split(',').filter((part) => part !== '')) {
    const [name = '', value = ''] = gate.split('=');
    const flag = Object.hasOwn(gates, name) ? gates[name] : undefined;
    if (flag === undefined) {
      throw new FlagFault(`${source} can only have ${Object.keys(gates).join()}, and not ${name}`);
    }
    take(values, flag, value, `${source} ${name}`);
  }
}
