/**
 * Tests that simulated snapshot-isolation and read-committed stores pass their own consistency model, but fail stronger
 * ones.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkListAppend,
  checkRwRegister,
} from '../../../../../src/lab/check/checker/transactions/check.ts';
import type {
  ListTransaction,
  MicroOperation,
  RegisterTransaction,
  Transaction,
} from '../../../../../src/lab/check/checker/transactions/transaction.ts';
import { isDeep } from '../../../../support/tiers.ts';
import { seeded } from '../random.ts';
import { describeTransactions } from './describe.ts';
import { transaction } from './histories.ts';

type Read = readonly string[] | string | null;
type State = Map<string, Read>;

interface OpenTransaction {
  readonly process: number;
  readonly begin: number;
  readonly requested: readonly MicroOperation<Read>[];
  readonly done: MicroOperation<Read>[];
  /** The transaction's snapshot. Used only under snapshot isolation. */
  readonly snapshot: State;
}

interface Store {
  readonly isSnapshot: boolean;
  readonly kind: 'list' | 'register';
}

/** Simulates concurrent transactions by interleaving their operations, and returns the history. */
function simulateHistory(seed: number, { isSnapshot, kind }: Store): Transaction<Read>[] {
  const random = seeded(seed);
  const below = (n: number): number => Math.floor(random() * n);
  const committed: State = new Map();
  const versions = new Map<string, number>();
  const open: (OpenTransaction & { readonly versions: ReadonlyMap<string, number> })[] = [];
  const ended: Transaction<Read>[] = [];
  const counts = new Map<string, number>();
  let rank = 0;
  let begun = 0;
  const write = (state: State, key: string, value: string): void => {
    const before = (state.get(key) ?? []) as readonly string[];
    state.set(key, kind === 'list' ? [...before, value] : value);
  };
  const step = (it: OpenTransaction): void => {
    const next = it.requested[it.done.length];
    if (next === undefined) return;
    if (next.kind === 'write') {
      if (isSnapshot) write(it.snapshot, next.key, next.value);
      it.done.push(next);
    } else {
      const state = isSnapshot ? it.snapshot : committed;
      it.done.push({ ...next, value: state.get(next.key) ?? (kind === 'list' ? [] : null) });
    }
  };
  const end = (it: (typeof open)[number]): void => {
    open.splice(open.indexOf(it), 1);
    const writes = it.requested.filter((done) => done.kind === 'write');
    // If two concurrent transactions write the same key, the first to commit wins.
    const hasConflict = writes.some(({ key }) => versions.get(key) !== it.versions.get(key));
    const outcome = isSnapshot && hasConflict ? 'fail' : 'ok';
    if (outcome === 'ok') {
      for (const { key, value } of writes) {
        write(committed, key, value);
        versions.set(key, (versions.get(key) ?? 0) + 1);
      }
    }
    const operations = outcome === 'ok' ? it.done : it.requested;
    ended.push(transaction(it.process, outcome, it.begin, rank++, operations));
  };
  while (begun < 60 || open.length > 0) {
    const it = open[below(open.length)];
    if (begun < 60 && open.length < 5 && (it === undefined || random() < 0.3)) {
      const written = new Set<string>();
      const requested = Array.from({ length: 1 + below(4) }, (): MicroOperation<Read>[] => {
        const key = String(below(4) + Math.floor(begun / 20) * 4);
        if (random() < 0.5) {
          // These stores guarantee nothing about reading one's own uncommitted write.
          const isOwn = !isSnapshot && written.has(key);
          return isOwn ? [] : [{ kind: 'read', key, value: undefined }];
        }
        written.add(key);
        counts.set(key, (counts.get(key) ?? 0) + 1);
        return [{ kind: 'write', key, value: String(counts.get(key)) }];
      }).flat();
      const own = { snapshot: new Map(committed), versions: new Map(versions) };
      open.push({ process: begun, begin: rank++, requested, done: [], ...own });
      begun++;
    } else if (it !== undefined) {
      if (it.done.length < it.requested.length) step(it);
      else end(it);
    }
  }
  return ended.sort((a, b) => a.invoked.rank - b.invoked.rank);
}

const check = (
  kind: Store['kind'],
  history: Transaction<Read>[],
  model: Parameters<typeof checkListAppend>[1],
) =>
  kind === 'list'
    ? checkListAppend(history as ListTransaction[], model)
    : checkRwRegister(history as RegisterTransaction[], model);

const seeds = isDeep ? 300 : 90;

for (const kind of ['list', 'register'] as const) {
  test(`a snapshot-isolated ${kind} store passes snapshot isolation, but fails serializability`, () => {
    let skewed = 0;
    for (let seed = 0; seed < seeds; seed++) {
      const history = simulateHistory(seed, { isSnapshot: true, kind });
      for (const model of ['snapshot-isolation', 'strong-snapshot-isolation'] as const) {
        const result = check(kind, history, [model]);
        assert.equal(result.verdict, 'valid', `seed ${seed}\n${describeTransactions(result)}`);
      }
      const result = check(kind, history, ['serializable']);
      if (result.verdict === 'invalid') skewed++;
      for (const { anomaly } of result.found) assert.equal(anomaly.name, 'G2-item');
    }
    assert.ok(skewed > seeds / 3, `${skewed} of ${seeds}`);
  });

  test(`a read-committed ${kind} store passes read committed, but has lost updates`, () => {
    let lost = 0;
    for (let seed = 0; seed < seeds; seed++) {
      const history = simulateHistory(seed, { isSnapshot: false, kind });
      for (const model of ['read-committed', 'read-uncommitted'] as const) {
        const result = check(kind, history, [model]);
        assert.equal(result.verdict, 'valid', `seed ${seed}\n${describeTransactions(result)}`);
      }
      if ('lost-update' in check(kind, history, ['snapshot-isolation']).counts) lost++;
    }
    assert.ok(lost > seeds / 6, `${lost} of ${seeds}`);
  });
}
