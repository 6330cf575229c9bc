/**
 * Consistency models, and which anomalies each of them rules out.
 *
 * Names and hierarchy follow Adya, "Weak Consistency" (1999), Cerone, Bernardi and Gotsman, "A
 * Framework for Transactional Consistency Models with Atomic Visibility" (CONCUR 2015), Cerone and
 * Gotsman, "Analysing Snapshot Isolation" (PODC 2016), and Kingsbury and Alvaro, "Elle" (VLDB 2020).
 */

/** The anomaly names in reporting order, most severe first. */
export const anomalyNames = [
  'garbage-read',
  'duplicate-elements',
  'incompatible-order',
  'cyclic-versions',
  'internal',
  'future-read',
  'G1a',
  'dirty-update',
  'G1b',
  'lost-update',
  'G0',
  'G1c',
  'G-single',
  'G-nonadjacent',
  'G2-item',
  'cyclic-versions-serial',
  'G0-process',
  'G1c-process',
  'G-single-process',
  'G-nonadjacent-process',
  'G2-item-process',
  'G0-realtime',
  'G1c-realtime',
  'G-single-realtime',
  'G-nonadjacent-realtime',
  'G2-item-realtime',
  'cyclic-versions-realtime',
] as const;

/** The anomalies of transactions; `meaningOf` explains each. */
export type AnomalyName = (typeof anomalyNames)[number];

/** The meaning of each anomaly, in one sentence. */
export const meaningOf: { readonly [name in AnomalyName]: string } = {
  'garbage-read': 'a read saw a value that no transaction wrote',
  'duplicate-elements': 'a read contains an element twice, although it was appended only once',
  'incompatible-order': 'two reads of a list saw its elements in incompatible orders',
  'cyclic-versions': 'the reads and writes of transactions imply a cyclic version order for a key',
  internal: 'a read contradicts earlier reads or writes of its own transaction',
  'future-read': 'a transaction saw a value that it wrote only afterwards',
  G1a: 'aborted read: a transaction saw what a failed transaction wrote',
  'dirty-update': 'a list contains an append of a failed transaction, followed by later appends',
  G1b: 'intermediate read: a transaction saw a value that the writing transaction itself later overwrote',
  'lost-update': 'transactions read the same version of a key and each wrote the next one',
  G0: 'dirty write: a cycle of write-write dependencies',
  G1c: 'circular information flow: a cycle of write-write and write-read dependencies',
  'G-single': 'read skew: a cycle with exactly one anti-dependency (a read that missed a write)',
  'G-nonadjacent':
    'a cycle with several non-adjacent anti-dependencies (reads that missed a write)',
  'G2-item': 'write skew: a cycle with several anti-dependencies (reads that missed a write)',
  'G0-process': "write-write dependencies contradict the order of a client's transactions",
  'G1c-process':
    "write-write and write-read dependencies contradict the order of a client's transactions",
  'G-single-process':
    'a stale read within a session: a read missed a write that must precede it, given per-client order',
  'G-nonadjacent-process':
    'a dependency cycle that includes per-client order and several non-adjacent reads that missed a write',
  'G2-item-process':
    'a dependency cycle that includes per-client order and several reads that missed a write',
  'G0-realtime': 'write-write dependencies contradict the real-time order of transactions',
  'G1c-realtime':
    'write-write and write-read dependencies contradict the real-time order of transactions',
  'G-single-realtime':
    'a stale read: a read missed a write that must precede it, given the real-time order',
  'G-nonadjacent-realtime':
    'a dependency cycle that includes real-time order and several non-adjacent reads that missed a write',
  'G2-item-realtime':
    'a dependency cycle that includes real-time order and several reads that missed a write',
  'cyclic-versions-serial':
    'every serial order of the transactions implies a cyclic version order for a key',
  'cyclic-versions-realtime':
    'the real-time order of transactions implies a cyclic version order for a key',
};

/** The consistency models. Each is listed after all models that it implies. */
export const modelNames = [
  'read-uncommitted',
  'read-committed',
  'monotonic-view',
  'monotonic-snapshot-read',
  'monotonic-atomic-view',
  'read-atomic',
  'causal-cerone',
  'prefix',
  'update-atomic',
  'parallel-snapshot-isolation',
  'cursor-stability',
  'consistent-view',
  'forward-consistent-view',
  'update-serializable',
  'repeatable-read',
  'snapshot-isolation',
  'serializable',
  'strong-session-read-uncommitted',
  'strong-session-read-committed',
  'strong-session-snapshot-isolation',
  'strong-session-serializable',
  'strong-read-uncommitted',
  'strong-read-committed',
  'strong-snapshot-isolation',
  'strict-serializable',
] as const;

/** The name of a consistency model. */
export type ModelName = (typeof modelNames)[number];

interface Model {
  /** The weaker models that this model implies. It forbids every anomaly that they forbid. */
  readonly implies: readonly ModelName[];
  readonly rulesOut: readonly AnomalyName[];
}

const models: { readonly [name in ModelName]: Model } = {
  'read-uncommitted': {
    implies: [],
    rulesOut: ['G0', 'garbage-read', 'duplicate-elements', 'cyclic-versions'],
  },
  'read-committed': {
    implies: ['read-uncommitted'],
    rulesOut: ['G1a', 'G1b', 'G1c', 'incompatible-order', 'dirty-update', 'future-read'],
  },
  'monotonic-view': { implies: ['read-committed'], rulesOut: [] },
  'monotonic-snapshot-read': { implies: ['read-committed'], rulesOut: [] },
  'monotonic-atomic-view': { implies: ['read-committed'], rulesOut: [] },
  'read-atomic': { implies: ['monotonic-atomic-view'], rulesOut: ['internal'] },
  'causal-cerone': { implies: ['read-atomic'], rulesOut: [] },
  prefix: { implies: ['causal-cerone'], rulesOut: [] },
  'update-atomic': { implies: ['read-atomic'], rulesOut: ['lost-update'] },
  'parallel-snapshot-isolation': { implies: ['causal-cerone', 'update-atomic'], rulesOut: [] },
  'cursor-stability': { implies: ['read-committed'], rulesOut: ['lost-update'] },
  'consistent-view': { implies: ['cursor-stability', 'monotonic-view'], rulesOut: ['G-single'] },
  'forward-consistent-view': { implies: ['consistent-view'], rulesOut: [] },
  'update-serializable': { implies: ['forward-consistent-view'], rulesOut: [] },
  'repeatable-read': {
    implies: ['cursor-stability', 'monotonic-atomic-view'],
    rulesOut: ['G-single', 'G-nonadjacent', 'G2-item'],
  },
  'snapshot-isolation': {
    implies: [
      'forward-consistent-view',
      'monotonic-snapshot-read',
      'parallel-snapshot-isolation',
      'prefix',
    ],
    rulesOut: ['G-nonadjacent'],
  },
  serializable: {
    implies: ['repeatable-read', 'snapshot-isolation', 'update-serializable'],
    rulesOut: ['cyclic-versions-serial'],
  },
  'strong-session-read-uncommitted': { implies: ['read-uncommitted'], rulesOut: ['G0-process'] },
  'strong-session-read-committed': {
    implies: ['read-committed', 'strong-session-read-uncommitted'],
    rulesOut: ['G1c-process'],
  },
  'strong-session-snapshot-isolation': {
    implies: ['snapshot-isolation', 'strong-session-read-committed'],
    rulesOut: ['G-single-process', 'G-nonadjacent-process'],
  },
  'strong-session-serializable': {
    implies: ['serializable', 'strong-session-snapshot-isolation'],
    rulesOut: ['G2-item-process'],
  },
  'strong-read-uncommitted': {
    implies: ['strong-session-read-uncommitted'],
    rulesOut: ['G0-realtime'],
  },
  'strong-read-committed': {
    implies: ['strong-session-read-committed', 'strong-read-uncommitted'],
    rulesOut: ['G1c-realtime'],
  },
  'strong-snapshot-isolation': {
    implies: ['strong-session-snapshot-isolation', 'strong-read-committed'],
    rulesOut: ['G-single-realtime', 'G-nonadjacent-realtime'],
  },
  'strict-serializable': {
    implies: ['strong-session-serializable', 'strong-snapshot-isolation'],
    rulesOut: ['G2-item-realtime', 'cyclic-versions-realtime'],
  },
};

/** Alternative names of models. */
const aliases: ReadonlyMap<string, ModelName> = new Map([
  ['strong-serializable', 'strict-serializable'],
  ['conflict-serializable', 'serializable'],
  ['PL-1', 'read-uncommitted'],
  ['PL-2', 'read-committed'],
  ['PL-2L', 'monotonic-view'],
  ['PL-MSR', 'monotonic-snapshot-read'],
  ['PL-CS', 'cursor-stability'],
  ['PL-2+', 'consistent-view'],
  ['PL-FCV', 'forward-consistent-view'],
  ['PL-3U', 'update-serializable'],
  ['PL-2.99', 'repeatable-read'],
  ['PL-SI', 'snapshot-isolation'],
  ['PL-3', 'serializable'],
  ['PL-SS', 'strict-serializable'],
  ['strong-session-PL-1', 'strong-session-read-uncommitted'],
  ['strong-session-PL-2', 'strong-session-read-committed'],
  ['strong-PL-1', 'strong-read-uncommitted'],
  ['strong-PL-2', 'strong-read-committed'],
]);

/** All consistency model names and aliases that `modelNamed` accepts. */
export const allModelNames: readonly string[] = [...modelNames, ...aliases.keys()];

/** Looks up a model by name or alias. Returns undefined for an unknown name. */
export function modelNamed(name: string): ModelName | undefined {
  return modelNames.find((it) => it === name) ?? aliases.get(name);
}

const ruledOut = new Map<ModelName, ReadonlySet<AnomalyName>>();
for (const model of modelNames) {
  const { implies, rulesOut } = models[model];
  const implied = implies.flatMap((it) => [...(ruledOut.get(it) ?? [])]);
  ruledOut.set(model, new Set([...rulesOut, ...implied]));
}

/** Returns the anomalies that a model forbids, directly or through the models it implies. */
export function ruledOutBy(model: ModelName): ReadonlySet<AnomalyName> {
  return ruledOut.get(model) ?? new Set();
}

/** Returns the models that forbid an anomaly, weakest first. */
export function modelsForbidding(anomaly: AnomalyName): readonly ModelName[] {
  return modelNames.filter((model) => ruledOutBy(model).has(anomaly));
}

/** The weakest models that rule out an anomaly. All stronger models do so, too. */
export function weakestModelsForbidding(anomaly: AnomalyName): readonly ModelName[] {
  const forbidding = modelsForbidding(anomaly);
  // Checking direct implications is enough, because all intermediate models also forbid the anomaly.
  return forbidding.filter((model) => !models[model].implies.some((it) => forbidding.includes(it)));
}
