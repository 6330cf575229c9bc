/** Reads the file of `--config-file`: etcd's YAML or JSON. Most keys have the name of their flag. */

import { readTextFile, TextFileError } from '../../../common/text-file.ts';
import { type FlagReader, isBooleanFlag, isFlag, stableName } from './flag-reader.ts';
import { FlagError } from './flag-values.ts';
import { noEffectNotice } from './raw-flags.ts';
import { YamlError } from './yaml/cursor.ts';
import { type Entry, type Mapping, readYaml, type YamlNode } from './yaml/yaml.ts';

/** The maximum file length, in characters. etcd's sample file has 5,000. */
const maxLength = 256 * 1024;

const tlsKeys = [
  'cert-file',
  'key-file',
  'client-cert-file',
  'client-key-file',
  'client-cert-auth',
  'trusted-ca-file',
  'auto-tls',
];

const discoveryKeys = [
  'endpoints',
  'request-timeout',
  'dial-timeout',
  'keepalive-time',
  'keepalive-timeout',
  'secure.cert',
  'secure.key',
  'secure.cacert',
  'auth.username',
  'auth.password',
  'secure.insecure-transport',
  'secure.insecure-skip-tls-verify',
];

/** Maps each nested configuration key to its flag name. */
const nestedKeyFlags = new Map<string, string>([
  ...tlsKeys.map((key) => [`client-transport-security.${key}`, key] as const),
  ...tlsKeys.map((key) => [`peer-transport-security.${key}`, `peer-${key}`] as const),
  ['client-transport-security.allowed-cn', 'client-cert-allowed-cn'],
  ['client-transport-security.allowed-hostname', 'client-cert-allowed-hostname'],
  ['peer-transport-security.allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-transport-security.allowed-hostname', 'peer-cert-allowed-hostname'],
  ['peer-transport-security.skip-client-san-verification', 'peer-skip-client-san-verification'],
  ['socket-options.reuse-port', 'socket-reuse-port'],
  ['socket-options.reuse-address', 'socket-reuse-address'],
  ['discovery-config.token', 'discovery-token'],
  ...discoveryKeys.map(
    (key) =>
      [`discovery-config.client.${key}`, `discovery-${key.replace(/^\w+\.|name$/g, '')}`] as const,
  ),
]);

const isSection = (path: string): boolean =>
  [...nestedKeyFlags.keys()].some((key) => key.startsWith(`${path}.`));

/** The flags whose value is a list. etcd takes some of them only as a comma-separated string. */
const listFlagPattern =
  /-(?:urls|suites|outputs?|cn|hostname|endpoints|whitelist|gates|cluster)$|^cors$/;

/**
 * Matches the flags for which etcd reads a number without a unit in a configuration file as nanoseconds. These are all
 * duration flags except the heartbeat interval and the election timeout.
 */
const durationFlagPattern = /^(?!heartbeat|election).*-(?:time|interval|duration|timeout)$/;

/** The flags for data location and access control. Misspelling one is an error, not just a warning. */
const criticalFlags = /-dir$|-file$|auth|allowed|tls|cipher|^cors$|whitelist/;

/** @throws FlagError with the file and the line */
export function readConfigFile(file: string, reader: FlagReader): void {
  try {
    const text = readTextFile(file);
    if (text.length > maxLength)
      throw new FlagError(`${file} is too long for a configuration file`);
    const root = readYaml(text);
    if (root.entries.length === 0) {
      reader.notices.push(noEffectNotice('--config-file', `${file} has no settings`, 'warn'));
    }
    readSection(root, '', file, reader);
  } catch (error) {
    if (error instanceof YamlError) throw new FlagError(`${file}:${error.line}: ${error.message}`);
    throw error instanceof TextFileError ? new FlagError(error.message) : error;
  }
}

function readSection(section: Mapping, prefix: string, file: string, reader: FlagReader): void {
  const entries = new Map(expandMergeKey(section).map((entry) => [entry.key.toLowerCase(), entry]));
  for (const entry of section.entries.filter(({ key }) => key !== '<<')) {
    const last = entries.get(entry.key.toLowerCase());
    if (last === entry) continue;
    const source = `${file}:${entry.line}: ${entry.key}`;
    reader.notices.push(noEffectNotice(source, `line ${last?.line} sets it again`, 'warn'));
  }
  for (const [key, { line, value }] of entries) {
    if (!/^[\w.-]+$/.test(key)) {
      const escapedKey = JSON.stringify(key).replace(/[^ -~]/gu, encodeURIComponent);
      throw new YamlError(line, `invalid setting name ${escapedKey}`);
    }
    const path = prefix + key;
    const source = `${file}:${line}: ${path}`;
    if (isEmpty(value)) continue;
    if (!isSection(path)) readSetting(path, value, source, reader);
    else if (value.kind === 'mapping') readSection(value, `${path}.`, file, reader);
    else throw new FlagError(`${source} must be a section, with indented settings below it`);
  }
}

/** `<<: *name` as the first key merges in the settings of another section. */
function expandMergeKey({ entries }: Mapping): readonly Entry[] {
  return entries.flatMap((entry, at) => {
    if (entry.key !== '<<') return [entry];
    if (at === 0 && entry.value.kind === 'mapping') return expandMergeKey(entry.value);
    throw new YamlError(entry.line, '<< must be the first key, and name one section');
  });
}

function isEmpty(node: YamlNode): boolean {
  if (node.kind === 'list') return node.items.every(isEmpty);
  if (node.kind === 'mapping') return node.entries.length === 0;
  return node.text.trim() === '' || (node.isPlain && /^(?:~|null|Null|NULL)$/.test(node.text));
}

function readSetting(path: string, node: YamlNode, source: string, reader: FlagReader): void {
  const name = nestedKeyFlags.get(path) ?? stableName(path).replace('catch-up', 'catchup');
  const [nestedKey] =
    [...nestedKeyFlags].find(([key, flag]) => key !== path && flag === path) ?? [];
  // As in etcd, ignore a TLS setting outside its section. Applying it could lock out clients that etcd accepted.
  if (nestedKey?.includes('-transport-security.') && path !== 'peer-skip-client-san-verification') {
    reader.notices.push(
      noEffectNotice(source, `etcd reads this setting only as ${nestedKey}`, 'warn'),
    );
  } else if (isFlag(name) && name !== 'config-file') {
    reader.set(name, flagValue(name, node, source), source);
  } else {
    const notice = noEffectNotice(source, 'unknown setting', 'warn');
    const [section = '', key = ''] = path.split('.');
    const asFlag = { client: key, peer: `peer-${key}` }[section.replace('-transport-security', '')];
    // etcd 3.3 had `ca-file`, which old files still set.
    if (key === 'ca-file') reader.notices.push(notice);
    else reader.recordUnknown(asFlag ?? name, source, notice, criticalFlags);
  }
}

function flagValue(name: string, node: YamlNode, source: string): string {
  if (node.kind === 'list' && listFlagPattern.test(name)) {
    const items = node.items.filter((item) => !isEmpty(item));
    return items.map((item) => flagValue('', item, source)).join();
  }
  if (node.kind !== 'scalar') {
    throw new FlagError(`${source} must not be a ${node.kind === 'list' ? 'list' : 'section'}`);
  }
  const text = node.text.trim();
  if (durationFlagPattern.test(name) && /^\d+$/.test(text)) return `${text}ns`;
  if (durationFlagPattern.test(name) && /^[\d.]+e\+?\d+$/i.test(text)) return `${Number(text)}ns`;
  // etcd reads YAML 1.1, which has more words for true and false.
  if (isBooleanFlag(name) && /^(?:y|yes|on)$/i.test(text)) return 'true';
  return isBooleanFlag(name) && /^(?:n|no|off)$/i.test(text) ? 'false' : text;
}
