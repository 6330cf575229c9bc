/** Tests the graph algorithms behind the cycle search. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkListAppend } from '../../../../../src/lab/check/checker/transactions/check.ts';
import {
  componentsOf,
  largestComponentSize,
} from '../../../../../src/lab/check/checker/transactions/components.ts';
import { cycleClassesWith } from '../../../../../src/lab/check/checker/transactions/cycle-classes.ts';
import { CycleSearch } from '../../../../../src/lab/check/checker/transactions/cycle-search.ts';
import { GraphBuilder, label } from '../../../../../src/lab/check/checker/transactions/graph.ts';
import {
  allModelNames,
  anomalyNames,
  type ModelName,
  modelNamed,
  modelNames,
  modelsForbidding,
  ruledOutBy,
} from '../../../../../src/lab/check/checker/transactions/models.ts';
import { linkRealTime } from '../../../../../src/lab/check/checker/transactions/real-time.ts';
import { endOf } from '../../../../../src/lab/check/checker/transactions/transaction.ts';
import { seeded } from '../random.ts';
import { listHistory, transaction } from './histories.ts';

test('the cycle search finds a cycle through all transactions of a long history without overflowing the stack', () => {
  const count = 200_000;
  const builder = new GraphBuilder<string>(count);
  for (let node = 0; node < count; node++) builder.add(node, (node + 1) % count, label.ww);
  const graph = builder.build();
  assert.equal(largestComponentSize(componentsOf(graph, () => true)), count);
  assert.equal(largestComponentSize(componentsOf(graph, (it) => it !== label.ww)), 0);
});

test('componentsOf agrees with mutual reachability in random graphs', () => {
  for (let seed = 0; seed < 300; seed++) {
    const random = seeded(seed);
    const count = 2 + Math.floor(random() * 8);
    const reach = Array.from({ length: count }, () => new Array<boolean>(count).fill(false));
    const builder = new GraphBuilder<string>(count);
    for (let edges = 0; edges < count * 1.5; edges++) {
      const from = Math.floor(random() * count);
      const to = Math.floor(random() * count);
      builder.add(from, to, label.ww);
      if (from !== to) (reach[from] ?? [])[to] = true;
    }
    for (let k = 0; k < count; k++)
      for (let i = 0; i < count; i++)
        for (let j = 0; j < count; j++)
          if (reach[i]?.[k] === true && reach[k]?.[j] === true) (reach[i] ?? [])[j] = true;
    const components = componentsOf(builder.build(), () => true);
    for (let i = 0; i < count; i++) {
      for (let j = 0; j < count; j++) {
        if (i === j) continue;
        const isTogether = reach[i]?.[j] === true && reach[j]?.[i] === true;
        assert.equal((components[i] ?? -1) >= 0 && components[i] === components[j], isTogether);
      }
    }
  }
});

test('the transitive reduction of real-time order preserves reachability', () => {
  for (let seed = 0; seed < 200; seed++) {
    const random = seeded(seed);
    const ranks = Array.from({ length: 24 }, (_, it) => it).sort(() => random() - 0.5);
    const transactions = Array.from({ length: 12 }, (_, it) => {
      const [a = 0, b = 0] = [ranks[2 * it], ranks[2 * it + 1]];
      const outcome = random() < 0.2 ? 'info' : 'ok';
      return transaction(it, outcome, Math.min(a, b), Math.max(a, b), []);
    });
    const after = transactions.map(() => new Set<number>());
    const links: [number, number][] = [];
    linkRealTime(transactions, [...transactions.keys()], (a, b) => links.push([a, b]));
    for (let round = 0; round < 12; round++) {
      for (const [a, b] of links) {
        after[a]?.add(b);
        for (const it of after[b] ?? []) after[a]?.add(it);
      }
    }
    for (const [a, first] of transactions.entries()) {
      for (const [b, second] of transactions.entries()) {
        const isBefore = endOf(first) < second.invoked.rank;
        assert.equal(after[a]?.has(b), isBefore, `seed ${seed}: ${a}, ${b}`);
      }
    }
  }
});

test('CycleSearch finds the shortest cycle of each class among longer ones', () => {
  const builder = new GraphBuilder<string>(9);
  const cycle = (...steps: readonly (readonly [node: number, edge: number])[]) => {
    for (const [place, [node, edge]] of steps.entries()) {
      builder.add(node, steps[(place + 1) % steps.length]?.[0] ?? 0, edge);
    }
  };
  cycle([0, label.ww], [1, label.ww], [2, label.ww]);
  cycle([0, label.ww], [1, label.ww], [2, label.ww], [3, label.ww]);
  cycle([3, label.wr], [4, label.ww]);
  cycle([4, label.rw], [5, label.wr], [6, label.ww]);
  cycle([6, label.rw], [7, label.rw]);
  cycle([7, label.rw], [8, label.onlyRealTime]);
  const search = new CycleSearch(builder.build(), () => false);
  const found = [...cycleClassesWith('none'), ...cycleClassesWith('realtime')].map((it) => {
    const { cycle: shortest } = search.shortest(it);
    return [it.name, shortest === undefined ? undefined : [...shortest.nodes].sort()];
  });
  assert.deepEqual(Object.fromEntries(found), {
    G0: [0, 1, 2],
    G1c: [3, 4],
    'G-single': [4, 5, 6],
    'G-nonadjacent': undefined,
    'G2-item': [6, 7],
    'G0-realtime': undefined,
    'G1c-realtime': undefined,
    'G-single-realtime': [7, 8],
    'G-nonadjacent-realtime': undefined,
    'G2-item-realtime': undefined,
  });
});

test('CycleSearch counts consecutive real-time edges as one', () => {
  const builder = new GraphBuilder<string>(5);
  for (let node = 0; node < 4; node++) builder.add(node, node + 1, label.onlyRealTime);
  builder.add(4, 0, label.rw);
  const [, , single] = cycleClassesWith('realtime');
  assert.ok(single !== undefined);
  const { cycle } = new CycleSearch(builder.build(), () => false).shortest(single);
  assert.deepEqual(cycle?.nodes, [4, 0]);
});

test('the transaction checker accepts several consistency models, or none', () => {
  const skew = ['0-3 p0 r x [], append y 1', '1-4 p1 r y [], append x 1', '5-6 p0 r x []'];
  const check = (...models: readonly ModelName[]) => checkListAppend(listHistory(...skew), models);
  assert.equal(check().verdict, 'valid');
  assert.deepEqual(check('strong-session-serializable', 'strong-snapshot-isolation').counts, {
    'G2-item': 1,
    'G2-item-process': 1,
    'G-single-realtime': 1,
    'G2-item-realtime': 1,
  });
  assert.equal(check('strong-session-snapshot-isolation', 'read-committed').verdict, 'valid');
});

test('a stronger consistency model forbids every anomaly that a weaker one forbids', () => {
  for (const model of modelNames) assert.equal(modelNamed(model), model);
  const weak = ruledOutBy('read-uncommitted');
  for (const model of modelNames) {
    for (const anomaly of weak) assert.ok(ruledOutBy(model).has(anomaly), `${model} ${anomaly}`);
  }
  for (const anomaly of anomalyNames) {
    assert.ok(modelsForbidding(anomaly).includes('strict-serializable'), anomaly);
  }
  assert.ok(!ruledOutBy('snapshot-isolation').has('G2-item'));
  assert.ok(ruledOutBy('snapshot-isolation').has('G-single'));
  assert.ok(!ruledOutBy('serializable').has('G-single-realtime'));
  assert.ok(!ruledOutBy('read-committed').has('lost-update'));
  assert.equal(modelNamed('PL-SS'), 'strict-serializable');
  assert.equal(modelNamed('nonsense'), undefined);
  assert.ok(allModelNames.every((it) => modelNamed(it) !== undefined));
});
