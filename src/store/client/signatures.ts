/** The signature of each call, with hints for option names from other client libraries. */

import type { Hint, Signature } from './arguments.ts';

const call = (usage: string): Signature => ({ usage, names: [] });

const keys: Hint = [
  ['prefix', 'isPrefix', 'withPrefix', 'recursive', 'to', 'end', 'rangeEnd', 'range_end'],
  'the first argument of range, count, delete, watch and follow can be { prefix } or { from, to }',
];
const timeout: Hint = [
  ['timeout', 'timeoutMs', 'deadline', 'wait', 'waitMs', 'blocking', 'retries'],
  'write signal: AbortSignal.timeout(ms)',
  'signal',
];
const codec: Hint = [['codec', 'json', 'encoding'], 'use store.withCodec(codec)'];
const order: Hint = [
  [
    'sort',
    'sortOrder',
    'sortTarget',
    'order',
    'reverse',
    'descending',
    'offset',
    'skip',
    'after',
    'startAfter',
    'cursor',
  ],
  'entries are sorted by key; use { from, to } to choose where they begin',
];
const filter: Hint = [
  ['keysOnly', 'countOnly', 'filter', 'filters', 'only', 'noPut', 'noDelete', 'minModRevision'],
  'filter in your loop, or call count(keys)',
];
const expiry: Hint = [
  ['ttl', 'TTL', 'ttlMs', 'expires', 'expiresIn', 'EX', 'PX'],
  'write ttlSeconds',
  'lease',
];
const absent = ['NX', 'nx', 'ifNotExists', 'onlyIfAbsent'];

const read = (usage: string, names: readonly string[], ...hints: readonly Hint[]): Signature => ({
  usage,
  names: ['revision', 'mayBeOld', 'signal', ...names],
  ignoredNames: ['ttlSeconds', 'limit'],
  hints: [
    keys,
    timeout,
    codec,
    order,
    filter,
    ...hints,
    [['from', 'rev', 'at', 'version'], 'to read an earlier state, pass { revision }', 'revision'],
    [['serializable', 'consistency', 'stale'], 'write mayBeOld: true', 'mayBeOld'],
  ],
});

const hold = (usage: string, ...names: readonly string[]): Signature => ({
  usage,
  names: ['ttlSeconds', 'signal', ...names],
  ignoredNames: ['revision', 'mayBeOld', 'from'],
  hints: [timeout, [['lease', 'session'], 'this call creates its own lease; set ttlSeconds']],
});

const starts = ['revision', 'rev', 'startRevision', 'start_revision', 'fromRevision', 'since'];

type Name =
  | ('connect' | 'auth' | 'tls' | 'withCodec' | 'json')
  | ('health' | 'addMember' | 'removeMember' | 'updateMember')
  | ('get' | 'entry' | 'range' | 'count' | 'put' | 'delete' | 'compact' | 'watch' | 'follow')
  | ('commit' | 'condition' | 'bounds' | 'operation')
  | ('transaction' | 'txGet' | 'txRange' | 'txPut' | 'txDelete')
  | ('increment' | 'shouldRun')
  | ('lease' | 'lock' | 'tryLock' | 'campaign' | 'whileLeading' | 'leader');

export const signatures: { readonly [name in Name]: Signature } = {
  connect: {
    usage: 'connect({ endpoints, codec, timeoutMs, tls, auth })',
    names: ['endpoints', 'codec', 'timeoutMs', 'tls', 'auth'],
    hints: [
      [['credentials', 'ca', 'cacert', 'cert', 'ssl'], 'write tls: { ca, cert, key }', 'tls'],
      [['username', 'password'], 'write auth: { name, password }', 'auth'],
      [['dialTimeout', 'requestTimeout', 'defaultCallOptions'], 'write timeoutMs', 'timeoutMs'],
      [['namespace', 'keyPrefix'], 'prepend the prefix to your keys'],
    ],
  },
  auth: {
    usage: 'auth: { name, password }',
    names: ['name', 'password'],
    ignoredNames: [],
    hints: [[['username', 'user'], 'write name', 'name']],
  },
  tls: {
    usage: 'tls: { ca, cert, key }',
    names: ['ca', 'cert', 'key'],
    hints: [
      [['rootCertificate', 'cacert', 'caCert', 'caFile'], 'write ca: readFileSync(path)', 'ca'],
      [['certChain', 'certificate', 'certFile'], 'write cert: readFileSync(path)', 'cert'],
      [['privateKey', 'keyFile'], 'write key: readFileSync(path)', 'key'],
    ],
  },
  health: { usage: 'health({ timeoutMs })', names: ['timeoutMs'] },
  addMember: call('addMember(address)'),
  updateMember: call('updateMember(nameOrId, address)'),
  removeMember: call('removeMember(nameOrId)'),
  withCodec: call('withCodec(codec)'),
  json: call('json()'),
  get: read('get(key, { revision, mayBeOld, signal })', []),
  entry: read('entry(key, { revision, mayBeOld, signal })', []),
  range: read('range(keys, { limit, revision, mayBeOld, signal })', ['limit']),
  count: read(
    'count(keys, { revision, mayBeOld, signal })',
    [],
    [['limit'], 'count() always counts all keys in the range', 'revision'],
  ),
  put: {
    usage: 'put(key, value, lease) or put(key, value, { ttlSeconds, ifAbsent })',
    names: ['lease', 'ttlSeconds', 'ifAbsent'],
    hints: [expiry, [absent, 'write ifAbsent: true']],
  },
  increment: {
    usage: 'increment(key, by, { ttlSeconds })',
    names: ['ttlSeconds'],
    hints: [expiry],
  },
  delete: call('delete(key), delete({ prefix }) or delete({ from, to })'),
  compact: call('compact(revision)'),
  watch: {
    usage: 'for await (const change of watch(keys, { from, signal }))',
    names: ['from', 'signal'],
    // `prevKv` is ignored, because events always include the previous value.
    ignoredNames: ['ttlSeconds', 'mayBeOld', 'prevKv'],
    hints: [
      keys,
      timeout,
      codec,
      filter,
      [starts, 'from is the first revision to watch, such as range.revision + 1', 'from'],
      [['limit'], 'break out of the loop to stop watching', 'revision'],
    ],
  },
  follow: {
    usage: 'for await (const values of follow(keys, { signal }))',
    names: ['signal'],
    ignoredNames: ['ttlSeconds', 'mayBeOld'],
    hints: [
      keys,
      timeout,
      codec,
      filter,
      [
        ['from', 'limit', ...starts],
        'follow() always begins with all current values. See watch and range',
      ],
    ],
  },
  commit: {
    usage: 'commit({ if: [conditions], do: [operations], else: [operations] })',
    names: ['if', 'do', 'else'],
    hints: [[['then', 'success'], 'write do']],
  },
  condition: {
    usage: 'if: [{ key, exists, value, version, createRevision, modRevision, lease }]',
    names: ['key', 'exists', 'value', 'version', 'createRevision', 'modRevision', 'lease'],
  },
  bounds: { usage: 'a number, { above } or { below }', names: ['above', 'below'] },
  operation: {
    usage:
      '{ get: key }, { range: keys }, { put: key, value, lease, ttlSeconds } or { delete: keys }',
    names: ['get', 'range', 'put', 'value', 'lease', 'ttlSeconds', 'delete'],
    hints: [expiry, [['ifAbsent', ...absent], 'write if: [{ key, exists: false }]']],
  },
  transaction: call('transaction(async (tx) => …)'),
  txGet: call('tx.get(key)'),
  txRange: { usage: 'tx.range(keys, { limit })', names: ['limit'], hints: [keys, order] },
  txPut: {
    usage: 'tx.put(key, value, lease) or tx.put(key, value, { ttlSeconds })',
    names: ['lease', 'ttlSeconds'],
    hints: [expiry, [['ifAbsent', ...absent], 'check with await tx.get(key) first']],
  },
  txDelete: call('tx.delete(keys)'),
  lease: call('lease(ttlSeconds)'),
  lock: hold('lock(name, { ttlSeconds, signal })'),
  tryLock: hold('tryLock(name, { ttlSeconds, signal })'),
  whileLeading: hold(
    'whileLeading(name, work, { ttlSeconds, signal, value, onError })',
    'value',
    'onError',
  ),
  shouldRun: call('shouldRun(name, tick)'),
  campaign: hold('campaign(name, value, { ttlSeconds, signal })'),
  leader: read('leader(name, { revision, mayBeOld, signal })', []),
};
