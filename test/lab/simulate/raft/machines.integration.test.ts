/** Tests that the simulator finds bugs in a user-supplied state machine. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  drawPlan,
  explainFailure,
  type RunPlan,
  simulate,
  type Violation,
} from '../../../../src/lab/simulator.ts';
import type { StateMachine } from '../../../../src/machine/machine.ts';
import type { Operation } from '../../../../src/replica/index.ts';
import { deepTest, isDeep } from '../../../support/tiers.ts';

interface Deposit {
  readonly account: string;
  readonly amount: number;
}

type Accounts = { readonly [account: string]: number };

/** A state machine of account balances. */
class Bank implements StateMachine<Deposit, string, number, Accounts> {
  protected balances: Record<string, number> = {};

  apply({ account, amount }: Deposit): number {
    this.balances[account] = (this.balances[account] ?? 0) + amount;
    return this.balances[account];
  }

  query(account: string): number {
    return this.balances[account] ?? 0;
  }

  snapshot(): Accounts {
    return { ...this.balances };
  }

  restore(snapshot: Accounts): void {
    this.balances = { ...snapshot };
  }
}

function bankWorkload(random: () => number): Operation<Deposit, string> {
  const account = random() < 0.5 ? 'anna' : 'ben';
  if (random() < 0.4) return { kind: 'query', query: account };
  return { kind: 'command', command: { account, amount: 1 + Math.floor(random() * 9) } };
}

async function findViolation(machine: () => Bank, seeds: number): Promise<Violation | null> {
  for (let seed = 1; seed <= seeds; seed++) {
    const { violation } = await simulate({
      seed,
      machine,
      workload: bankWorkload,
      plan: { faultyMs: 3000, settings: { snapshotEntries: 6 } },
    });
    if (violation !== null) return violation;
  }
  return null;
}

test('simulate finds no violation in a correct state machine', async () => {
  assert.equal(await findViolation(() => new Bank(), isDeep ? 12 : 3), null);
});

test('simulate gives the same run for the same seed and custom state machine', async () => {
  const run = () =>
    simulate({
      seed: 9,
      machine: () => new Bank(),
      workload: bankWorkload,
      plan: { faultyMs: 1000 },
    });
  assert.equal((await run()).traceHash, (await run()).traceHash);
});

test('simulate detects a nondeterministic state machine', async () => {
  let calls = 0;
  class NondeterministicBank extends Bank {
    override apply(deposit: Deposit): number {
      // The counter is shared, so nodes compute different results.
      return super.apply(deposit) + (++calls % 7 === 0 ? 1 : 0);
    }
  }
  const violation = await findViolation(() => new NondeterministicBank(), 3);
  assert.equal(violation?.rule, 'the same commands have the same results');
});

test('simulate detects a state machine whose results depend on the time', async () => {
  let calls = 0;
  const { violation } = await simulate({
    seed: 1,
    machine: () => ({
      apply: () => ({ at: new Date(++calls) }),
      query: () => null,
      snapshot: () => 0,
      restore() {},
    }),
    workload: () => ({ kind: 'command', command: 1 }),
    plan: { faultyMs: 1000 },
  });
  assert.equal(violation?.rule, 'the same commands have the same results');
});

test('simulate detects a snapshot that omits part of the state', async () => {
  class IncompleteSnapshotBank extends Bank {
    override snapshot(): Accounts {
      const { anna = 0 } = this.balances;
      return { anna };
    }
  }
  const violation = await findViolation(() => new IncompleteSnapshotBank(), 10);
  assert.ok(violation !== null);
});

test('simulate detects a restore that keeps old state', async () => {
  class MergingRestoreBank extends Bank {
    override restore(snapshot: Accounts): void {
      // Adds to the existing state instead of replacing it.
      for (const [account, balance] of Object.entries(snapshot)) {
        this.balances[account] = (this.balances[account] ?? 0) + balance;
      }
    }
  }
  const violation = await findViolation(() => new MergingRestoreBank(), 20);
  assert.equal(violation?.net, 'machine');
});

test('simulate detects a query that modifies the state', async () => {
  class MutatingQueryBank extends Bank {
    override query(account: string): number {
      this.balances[account] = super.query(account) + 1;
      return super.query(account);
    }
  }
  const violation = await findViolation(() => new MutatingQueryBank(), 3);
  assert.ok(violation !== null);
});

test('simulate detects a state machine that throws, and reports its error', async () => {
  class ThrowingBank extends Bank {
    override apply(deposit: Deposit): number {
      const balance = super.apply(deposit);
      if (balance > 60) throw new RangeError('no account holds so much');
      return balance;
    }
  }
  const violation = await findViolation(() => new ThrowingBank(), 3);
  assert.equal(violation?.net, 'node');
  assert.match(violation?.detail ?? '', /no account holds so much/);
  // With only the state machine comparison enabled, the run still finishes, and reports no violation.
  const plan = { faultyMs: 3000 };
  const machine = () => new ThrowingBank();
  const result = await simulate({
    seed: 1,
    machine,
    workload: bankWorkload,
    plan,
    nets: ['machine'],
  });
  assert.equal(result.violation, null);
});

deepTest('explainFailure shrinks a failing run of a custom state machine', async () => {
  class IncompleteSnapshotBank extends Bank {
    override snapshot(): Accounts {
      return {};
    }
  }
  const run: RunPlan = (plan, options) =>
    simulate({
      ...options,
      seed: plan.seed,
      plan,
      faults: plan.faults,
      machine: () => new IncompleteSnapshotBank(),
      workload: bankWorkload,
    });
  const isFailing = async (seed: number): Promise<boolean> =>
    (await run(drawPlan(seed, { faultyMs: 2000 }))).violation !== null;
  let seed = 1;
  while (!(await isFailing(seed))) seed++;
  const before = drawPlan(seed, { faultyMs: 2000 });
  const { plan, result, script, trace } = await explainFailure(before, run, { maxRuns: 150 });
  assert.doesNotMatch(trace, /\[object/, 'the trace prints commands in readable form');
  assert.equal(script, null, 'no scenario is produced, because the bug is not in the Raft core');
  assert.equal(result.violation?.rule, (await run(before)).violation?.rule);
  assert.ok(
    plan.faultyMs < before.faultyMs || plan.nodes < before.nodes,
    'the shrunk plan is smaller',
  );
  assert.deepEqual(
    (await run(plan)).violation,
    result.violation,
    'the shrunk plan reproduces the violation',
  );
});

test('simulate requires a workload and serializable snapshots for a custom state machine', async () => {
  await assert.rejects(
    simulate({ seed: 1, machine: () => new Bank() }),
    /workload is required when machine is set/,
  );
  class MapSnapshotBank extends Bank {
    override snapshot(): Accounts {
      return new Map([['anna', 1]]) as unknown as Accounts;
    }
  }
  const violation = await findViolation(() => new MapSnapshotBank(), 3);
  assert.match(violation?.detail ?? '', /snapshotFormat is required/);
});
