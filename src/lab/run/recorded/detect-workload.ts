/** Detects the workload of a history from the operations in it. */

import type { Json } from '../../../machine/json.ts';
import { normalizeName } from '../../check/checker/event-fields.ts';
import { MalformedHistory } from '../../check/checker/index.ts';
import { findWorkload } from '../../check/workloads/index.ts';
import { linKv } from '../../check/workloads/lin-kv.ts';
import type { WorkloadDefinition } from '../../check/workloads/workload-definition.ts';
import { fieldsIn } from './history-events.ts';

/** Maps the operation types (`f`) that identify a workload to that workload's name. */
const workloadOf: ReadonlyMap<string, string> = new Map([
  ['echo', 'echo'],
  ['generate', 'unique-ids'],
  ['broadcast', 'broadcast'],
  ['poll', 'kafka'],
  ['send', 'kafka'],
  ['write', linKv.name],
  ['cas', linKv.name],
]);

/** Detects a history's workload, reading only as many events as necessary. Defaults to lin-kv. */
export function detectWorkload(history: string): WorkloadDefinition {
  return findWorkload(detectName(history)) ?? linKv;
}

function detectName(history: string): string {
  const seen = new Set<string>();
  try {
    for (const { fields } of fieldsIn(history)) {
      const { value = null } = fields;
      const f = normalizeName(String(fields['f']));
      const name = transactionIn(value) ?? workloadOf.get(f);
      if (name !== undefined && name !== 'txn') return name;
      if (name === 'txn') seen.add(name);
      else if (f === 'add') seen.add(Number(value) < 0 ? 'subtract' : 'add');
      else if (f === 'read' && Array.isArray(value)) seen.add('list');
      if (seen.has('list') && seen.has('add')) return 'g-set';
    }
  } catch (error) {
    // Ignore a malformed history here. The error is reported when the history is parsed in full.
    if (!(error instanceof MalformedHistory)) throw error;
  }
  if (seen.has('txn')) return 'txn-rw-register';
  if (seen.has('subtract')) return 'pn-counter';
  return seen.has('add') ? 'g-counter' : linKv.name;
}

/**
 * Detects a transactional workload from a transaction's steps, because the operation type (`f`) is unreliable. Returns
 * `txn` if the steps are ambiguous.
 */
function transactionIn(value: Json): string | undefined {
  if (!Array.isArray(value)) return undefined;
  for (const step of value) {
    const [rawVerb, , operand]: readonly (Json | undefined)[] = Array.isArray(step) ? step : [];
    const verb = typeof rawVerb === 'string' ? rawVerb.replace(/^:/, '') : '';
    if (verb === 'append') return 'txn-list-append';
    if (verb === 'w' || verb === 'write') return 'txn-rw-register';
    if (verb === 'send' || verb === 'poll') return 'kafka';
    if (verb !== 'r' && verb !== 'read') return undefined;
    if (Array.isArray(operand)) return 'txn-list-append';
  }
  return value.length > 0 ? 'txn' : undefined;
}
