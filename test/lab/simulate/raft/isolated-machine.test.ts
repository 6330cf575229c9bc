/** `simulate` treats a user's state machine as a node does. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type SimulateOptions, simulate, type Violation } from '../../../../src/lab/simulator.ts';
import { immutableLinesFormat, linesFormat } from '../../../../src/machine/lines-format.ts';

interface Account {
  readonly name: string;
  balance: number;
}

type Options = SimulateOptions<Account, string[], unknown, unknown>;

/** Keeps commands in its state, mutates and returns them, and consumes its queries. A node allows all of that. */
class Accounts {
  accounts = new Map<string, Account>();

  apply(deposit: Account): Account {
    const account = this.accounts.get(deposit.name);
    if (account === undefined) this.accounts.set(deposit.name, deposit);
    else account.balance += deposit.balance;
    return account ?? deposit;
  }

  query(names: string[]): Account | null {
    return this.accounts.get(names.pop() ?? '') ?? null;
  }

  snapshot(): unknown {
    return [...this.accounts.values()];
  }

  restore(snapshot: unknown): void {
    this.accounts = new Map((snapshot as Account[]).map((account) => [account.name, account]));
  }
}

class CopyOnWriteAccounts extends Accounts {
  override apply({ name, balance }: Account): Account {
    const account = { name, balance: balance + (this.accounts.get(name)?.balance ?? 0) };
    this.accounts.set(name, account);
    return account;
  }
}

const lineOf = (account: Account): Uint8Array => Buffer.from(`${JSON.stringify(account)}\n`);

/** A machine with one account per line, whose `snapshotParts` iterates over the result of `list`. */
function streaming(
  Base: typeof Accounts,
  list: (accounts: Map<string, Account>) => Iterable<Account>,
): () => Accounts {
  class Streaming extends Base {
    override snapshot(): Uint8Array {
      const accounts = [...this.accounts.values()];
      return Buffer.concat(accounts.sort((a, b) => a.name.localeCompare(b.name)).map(lineOf));
    }

    *snapshotParts(): Iterable<Uint8Array> {
      for (const account of list(this.accounts)) yield lineOf(account);
    }

    override restore(bytes: unknown): void {
      const lines = new TextDecoder().decode(bytes as Uint8Array).split('\n');
      super.restore(lines.slice(0, -1).map((line) => JSON.parse(line)));
    }
  }
  return () => new Streaming();
}

const snapshotFormat = linesFormat<unknown>(
  (accounts) => accounts as Account[],
  (items) => items,
);

async function violationOf(options: Partial<Options>): Promise<Violation | null> {
  const { violation } = await simulate<Account, string[], unknown, unknown>({
    seed: 1,
    workload(random) {
      const name = `account ${Math.floor(random() * 4)}`;
      if (random() < 0.3) return { kind: 'query', query: [name] };
      return { kind: 'command', command: { name, balance: 1 } };
    },
    plan: { faultyMs: 1000, nodes: 3, settings: { snapshotEntries: 6, trailingEntries: 0 } },
    ...options,
  });
  return violation;
}

test('simulate accepts a machine that keeps its commands, and returns objects of its state', async () => {
  assert.equal(await violationOf({ machine: () => new Accounts() }), null);
});

test('simulate accepts a machine that mutates the bytes of a restored snapshot', async () => {
  class Counter {
    bytes: Uint8Array = new Uint8Array(1);
    apply(): number {
      this.bytes[0] = this.query() + 1;
      return this.query();
    }
    query(): number {
      return this.bytes[0] ?? 0;
    }
    snapshot(): Uint8Array {
      return Uint8Array.from(this.bytes);
    }
    restore(bytes: Uint8Array): void {
      this.bytes = bytes;
    }
  }
  const snapshotFormat = {
    encode: (bytes: unknown) => bytes as Uint8Array,
    decode: (data: Uint8Array) => data,
  };
  for (let seed = 1; seed <= 5; seed++) {
    assert.equal(await violationOf({ seed, machine: () => new Counter(), snapshotFormat }), null);
  }
});

test('simulate accepts snapshots and results of several hundred kilobytes', async () => {
  const large = 'x'.repeat(300_000);
  const machine = () => ({
    apply: () => large,
    query: () => 0,
    snapshot: () => large,
    restore() {},
  });
  const plan = { faultyMs: 200, nodes: 1, settings: { snapshotEntries: 3 } };
  assert.equal(await violationOf({ machine, plan, faults: 'none' }), null);
});

test('simulate passes a version to apply only if machineVersion is set', async () => {
  const seen = new Set<string>();
  class Versioned extends Accounts {
    override apply(deposit: Account, ...rest: number[]): Account {
      seen.add(JSON.stringify(rest));
      return super.apply(deposit);
    }
  }
  const machine = () => new Versioned();
  await violationOf({ machine, machineVersion: 2 });
  assert.deepEqual([...seen], ['[2]']);
  await violationOf({ machine });
  assert.deepEqual([...seen], ['[2]', '[]']);
  await assert.rejects(
    violationOf({ machine, machineVersion: 0 }),
    /must be a positive integer: 0/,
  );
});

const liveMachines = {
  'iterates over the state': streaming(CopyOnWriteAccounts, (accounts) => accounts.values()),
  'captures objects that commands mutate': streaming(Accounts, (accounts) => [
    ...accounts.values(),
  ]),
};

for (const [mistake, machine] of Object.entries(liveMachines)) {
  test(`simulate detects a snapshotParts that ${mistake}`, async () => {
    const violation = await violationOf({ machine });
    assert.equal(violation?.rule, 'later commands do not change a snapshot');
    assert.match(violation.detail, /^snapshotParts reads live state/);
  });
}

test('simulate detects commands that mutate the value that encodeParts reads', async () => {
  const machine = () => new Accounts();
  const lazyFormat = immutableLinesFormat<unknown>(
    (accounts) => accounts as Account[],
    (items) => items,
  );
  const violation = await violationOf({ machine, snapshotFormat: lazyFormat });
  assert.equal(violation?.rule, 'later commands do not change a snapshot');
  assert.match(violation.detail, /^snapshot returns live state/);
  assert.equal(await violationOf({ machine, snapshotFormat }), null, 'linesFormat makes a copy');
});

test('simulate restores an object that is in two indexes as one object, as a node does', async () => {
  class Indexed extends Accounts {
    list: Account[] = [];
    override apply(deposit: Account): Account {
      const account = super.apply(deposit);
      if (account === deposit) this.list.push(account);
      return account;
    }
    override snapshot(): unknown {
      return [super.snapshot(), this.list];
    }
    override restore([accounts, list]: [Account[], Account[]]): void {
      super.restore(accounts);
      this.list = list;
    }
  }
  assert.equal(await violationOf({ machine: () => new Indexed() }), null);
});

test('simulate detects a snapshotParts that omits part of the state', async () => {
  const machine = streaming(CopyOnWriteAccounts, (accounts) => [...accounts.values()].slice(1));
  const violation = await violationOf({ machine });
  assert.equal(violation?.rule, 'snapshot parts add up to the whole snapshot');
});

test('simulate accepts streamed snapshots of a captured state, in any order', async () => {
  const machine = streaming(CopyOnWriteAccounts, (accounts) => [...accounts.values()].reverse());
  assert.equal(await violationOf({ machine }), null);
  assert.equal(
    await violationOf({ machine: () => new CopyOnWriteAccounts(), snapshotFormat }),
    null,
  );
});
