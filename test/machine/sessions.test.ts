import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyValueResult } from '../../src/machine/key-value.ts';
import { sizeOfKeyValueResult } from '../../src/machine/key-value-wire.ts';
import type { SessionCommand, SessionResult } from '../../src/machine/session-command.ts';
import { type SessionLimits, SessionMachine } from '../../src/machine/sessions.ts';
import { createRandom, nextFraction, nextInteger } from '../../src/raft/index.ts';
import { Sum } from '../replica/replica-cluster.ts';

/** Counts the commands that it applies. */
class CountingSum extends Sum {
  applied = 0;

  override apply(command: number): number {
    this.applied++;
    return super.apply(command);
  }
}

/** A state machine that applies every second command asynchronously. */
class SteppingSum extends CountingSum {
  applyInSteps(command: number): number | Promise<number> {
    const result = this.apply(command);
    return this.applied % 2 === 0 ? result : Promise.resolve(result);
  }
}

const results = {
  encode: (result: number): Uint8Array => new TextEncoder().encode(String(result)),
  decode: (data: Uint8Array): number => Number(new TextDecoder().decode(data)),
};

class SumSessions extends SessionMachine<number, 'sum', number> {
  readonly sum: CountingSum;

  constructor(limits: Partial<SessionLimits> = {}, sum: CountingSum = new CountingSum()) {
    super(sum, { sizeOf: () => 36, results, limits });
    this.sum = sum;
  }

  open(node: string, incarnation = 1): number {
    const result = this.apply({ kind: 'openSession', owner: { node, life: incarnation } });
    assert.ok(result.kind === 'opened');
    return result.session;
  }

  add(session: number, sequence: number, firstOpen = 1, command = 1): SessionResult<number> {
    return this.apply({ kind: 'command', session, sequence, firstOpen, command });
  }
}

const applied = (result: number) => ({ kind: 'applied', result }) as const;
const forgotten = { kind: 'forgotten' } as const;
const expired = { kind: 'sessionExpired' } as const;

test('a duplicate session command takes effect once and returns the first result', () => {
  const machine = new SumSessions();
  const session = machine.open('n1');
  assert.deepEqual(machine.add(session, 1, 1, 5), applied(5));
  assert.deepEqual(machine.add(session, 2, 1, 7), applied(12));
  assert.deepEqual(machine.add(session, 1, 1, 5), applied(5));
  assert.deepEqual(machine.query('sum'), { kind: 'answered', result: 12 });
  assert.equal(machine.repeatedCommands, 1);
});

test('a session accepts commands in any sequence order', () => {
  const machine = new SumSessions();
  const session = machine.open('n1');
  assert.deepEqual(machine.add(session, 3), applied(1));
  assert.deepEqual(machine.add(session, 1), applied(2));
  assert.deepEqual(machine.add(session, 3), applied(1));
  assert.equal(machine.sum.total, 2);
});

test('equal sequence numbers in different sessions are distinct commands, even from one node', () => {
  const machine = new SumSessions();
  const [first, other, second] = [machine.open('n1'), machine.open('n2'), machine.open('n1', 2)];
  for (const session of [first, other, second]) machine.add(session, 1);
  assert.equal(machine.sum.total, 3);
});

test('a cached result is dropped only when the session owner no longer waits for it', () => {
  const machine = new SumSessions();
  const session = machine.open('n1');
  for (const sequence of [1, 2, 3]) machine.add(session, sequence);
  machine.add(session, 4, 3);
  assert.deepEqual(machine.add(session, 3, 3), applied(3));
  assert.deepEqual(
    machine.add(session, 2, 1),
    forgotten,
    'a late duplicate does not lower firstOpen',
  );
  assert.deepEqual(machine.add(session, 1, 1), forgotten);
  assert.equal(machine.sum.applied, 4);
});

test('a session rejects an unused sequence number that is below its low-water mark (firstOpen)', () => {
  const machine = new SumSessions();
  const session = machine.open('n1');
  machine.add(session, 5, 5);
  assert.deepEqual(machine.add(session, 4, 1), forgotten);
  // A large jump in the sequence number takes no extra time.
  assert.deepEqual(machine.add(session, 2 ** 52, 2 ** 52), applied(2));
});

test('a command in an unknown or evicted session returns sessionExpired', () => {
  const machine = new SumSessions();
  assert.deepEqual(machine.add(1, 1), expired);
  assert.equal(machine.open('n1'), 1);
  assert.deepEqual(machine.add(2, 1), expired);
  assert.deepEqual(machine.add(1, 1), applied(1));
});

test('each node keeps two sessions, so a delayed openSession does not evict the active one', () => {
  const machine = new SumSessions();
  const [first, used] = [machine.open('n1', 1), machine.open('n1', 2)];
  machine.add(used, 1);
  const late = machine.open('n1', 1);
  assert.deepEqual(machine.add(first, 1), expired);
  assert.deepEqual(machine.add(used, 2), applied(2));
  const later = machine.open('n1', 1);
  assert.deepEqual(machine.add(used, 3), applied(3));
  assert.deepEqual(machine.add(late, 1), expired);
  assert.deepEqual(machine.add(later, 1), applied(4));
  assert.equal(machine.sessionCount, 2);
});

test('exceeding maxSessions evicts the least recently used session', () => {
  const machine = new SumSessions({ maxSessions: 3 });
  const [a, b, c] = ['n1', 'n2', 'n3'].map((node) => machine.open(node));
  assert.ok(a !== undefined && b !== undefined && c !== undefined);
  machine.add(a, 1);
  machine.add(c, 1);
  machine.add(a, 1);
  const d = machine.open('n4');
  assert.deepEqual(machine.add(b, 1), expired);
  machine.open('n5');
  assert.deepEqual(machine.add(c, 1), expired);
  assert.deepEqual(machine.add(a, 1), applied(1));
  assert.deepEqual(machine.add(d, 1), applied(3));
  assert.equal(machine.sessionCount, 3);
});

test('exceeding maxResults drops the oldest results, and their commands are not applied again', () => {
  const machine = new SumSessions({ maxResults: 2 });
  const session = machine.open('n1');
  for (const sequence of [1, 2, 3]) machine.add(session, sequence);
  assert.deepEqual(machine.add(session, 1), forgotten);
  assert.deepEqual(machine.add(session, 2), applied(2));
  assert.deepEqual(machine.add(session, 3), applied(3));
  assert.equal(machine.sum.applied, 3);
});

test('exceeding maxResultBytes drops the oldest results across all sessions', () => {
  // Each result counts as 100 bytes, including the overhead.
  const machine = new SumSessions({ maxResultBytes: 300 });
  const [a, b] = [machine.open('n1'), machine.open('n2')];
  machine.add(b, 1);
  machine.add(a, 1);
  machine.add(b, 2);
  machine.add(a, 2);
  assert.deepEqual(machine.add(b, 1), forgotten);
  assert.deepEqual(machine.add(a, 1), applied(2));
  machine.add(a, 3, 3);
  machine.add(b, 3);
  machine.add(b, 4);
  assert.deepEqual(machine.add(b, 2), forgotten, 'the oldest remaining result is dropped next');
  assert.deepEqual(machine.add(a, 3), applied(5));
});

test("an evicted session's cached results no longer count towards maxResultBytes", () => {
  const machine = new SumSessions({ maxResultBytes: 300, maxSessions: 1 });
  const a = machine.open('n1');
  for (const sequence of [1, 2, 3]) machine.add(a, sequence);
  const b = machine.open('n2');
  for (const sequence of [1, 2, 3]) machine.add(b, sequence);
  assert.deepEqual(machine.add(b, 1), applied(4));
});

test('a snapshot preserves sessions, sequence numbers and cached results', () => {
  const machine = new SumSessions();
  const [a, b] = [machine.open('n1'), machine.open('\u{FEFF}nü')];
  for (const sequence of [1, 2, 3, 300]) machine.add(a, sequence, Math.min(sequence, 2));
  machine.add(b, 1, 1, 2 ** 40);
  const copy = new SumSessions();
  copy.open('gone');
  copy.restore(machine.snapshot());
  assert.deepEqual(copy.snapshot(), machine.snapshot());
  assert.deepEqual(copy.add(a, 1), forgotten);
  assert.deepEqual(copy.add(a, 2), applied(2));
  assert.deepEqual(copy.add(b, 1), applied(4 + 2 ** 40));
  assert.equal(copy.sum.applied, 0);
  assert.equal(copy.open('n3'), 3, 'session IDs are not reused');
});

test('a SessionMachine snapshot is unaffected by later commands', () => {
  const machine = new SumSessions();
  const session = machine.open('n1');
  machine.add(session, 1);
  const snapshot = machine.snapshot();
  const before = Uint8Array.from(snapshot);
  machine.add(session, 2);
  machine.snapshot();
  assert.deepEqual(snapshot, before);
});

test('SessionMachine rejects a truncated snapshot, and a snapshot of a state machine without sessions', () => {
  const machine = new SumSessions();
  machine.add(machine.open('n1'), 1);
  const snapshot = machine.snapshot();
  const copy = new SumSessions();
  assert.throws(() => copy.restore(new TextEncoder().encode('["k","v"]')), /without sessions/);
  assert.throws(() => copy.restore(new Uint8Array()), /without sessions/);
  assert.throws(() => copy.restore(snapshot.subarray(0, 12)), /is truncated/);
  const tooLong = Uint8Array.from([...snapshot.subarray(0, 9), ...new Array(10).fill(255)]);
  assert.throws(() => copy.restore(tooLong), /too long/);
  assert.deepEqual(
    copy.snapshot(),
    new SumSessions().snapshot(),
    'a failed restore changes nothing',
  );
});

test('the size of a key-value result reflects the value that it contains', () => {
  const sizeOf = (result: KeyValueResult): number => sizeOfKeyValueResult(result);
  assert.equal(sizeOf({ kind: 'written' }), 0);
  assert.ok(sizeOf({ kind: 'mismatch', actual: 'x'.repeat(1000) }) >= 1000);
  assert.ok(sizeOf({ kind: 'value', value: ['x'.repeat(1000)] }) >= 1000);
});

interface CachedResult {
  readonly session: number;
  readonly sequence: number;
  readonly result: number;
}

/** A simple, inefficient reference model of sessions. */
class ReferenceSessions {
  readonly #limits: SessionLimits;
  #sessions: { id: number; node: string; usedAt: number; floor: number }[] = [];
  #cachedResults: CachedResult[] = [];
  #opened = 0;
  #now = 0;
  #total = 0;

  constructor(limits: SessionLimits) {
    this.#limits = limits;
  }

  apply(command: SessionCommand<number>): SessionResult<number> {
    const usedAt = ++this.#now;
    if (command.kind === 'openSession') {
      const { node } = command.owner;
      const nodeSessions = this.#sessions.filter((session) => session.node === node);
      if (nodeSessions.length === 2) this.#evictLeastRecentlyUsed(nodeSessions);
      else if (this.#sessions.length === this.#limits.maxSessions)
        this.#evictLeastRecentlyUsed(this.#sessions);
      const id = ++this.#opened;
      this.#sessions.push({ id, node, usedAt, floor: 1 });
      return { kind: 'opened', session: id };
    }
    const session = this.#sessions.find(({ id }) => id === command.session);
    if (session === undefined) return expired;
    session.usedAt = usedAt;
    session.floor = Math.max(session.floor, command.firstOpen);
    const known = this.#cachedResultsOf(session.id).find((it) => it.sequence === command.sequence);
    this.#dropObsoleteResults();
    if (command.sequence < session.floor) return forgotten;
    if (known !== undefined) return applied(known.result);
    this.#total += command.command;
    const result = this.#total;
    this.#cachedResults.push({ session: session.id, sequence: command.sequence, result });
    if (this.#cachedResultsOf(session.id).length > this.#limits.maxResults)
      this.#dropOldest(session.id);
    while (100 * this.#cachedResults.length > this.#limits.maxResultBytes) {
      this.#dropOldest(this.#cachedResults[0]?.session ?? 0);
    }
    return applied(result);
  }

  #cachedResultsOf(session: number): CachedResult[] {
    return this.#cachedResults.filter((it) => it.session === session);
  }

  #dropOldest(id: number): void {
    const session = this.#sessions.find((it) => it.id === id);
    const [oldest] = this.#cachedResultsOf(id);
    assert.ok(session !== undefined && oldest !== undefined);
    session.floor = oldest.sequence + 1;
    this.#dropObsoleteResults();
  }

  #evictLeastRecentlyUsed(sessions: readonly { id: number; usedAt: number }[]): void {
    const [least] = sessions.toSorted((a, b) => a.usedAt - b.usedAt);
    this.#sessions = this.#sessions.filter(({ id }) => id !== least?.id);
    this.#dropObsoleteResults();
  }

  #dropObsoleteResults(): void {
    this.#cachedResults = this.#cachedResults.filter(({ session, sequence }) => {
      const found = this.#sessions.find(({ id }) => id === session);
      return found !== undefined && sequence >= found.floor;
    });
  }
}

test('SessionMachine matches a reference model under random commands and snapshot restores', async () => {
  const seen = new Map<string, number>();
  for (let seed = 1; seed <= 300; seed++) {
    const random = createRandom(seed);
    const integer = (max: number): number => nextInteger(random, 0, max);
    const limits = { maxSessions: 3, maxResults: 2 + integer(4), maxResultBytes: 600 };
    const model = new ReferenceSessions(limits);
    const machine = new SumSessions(limits);
    let copy = new SumSessions(limits, new SteppingSum());
    let sequence = 1;
    for (let step = 0; step < 120; step++) {
      if (nextFraction(random) < 0.5) sequence++;
      const recentSequence = Math.max(1, sequence - integer(6));
      const command: SessionCommand<number> =
        nextFraction(random) < 0.1
          ? { kind: 'openSession', owner: { node: `n${integer(3)}`, life: integer(9) } }
          : {
              kind: 'command',
              session: Math.max(1, machine.sessionCount + integer(8) - 3),
              sequence: recentSequence,
              firstOpen: Math.max(1, recentSequence - integer(5)),
              command: 1 + integer(9),
            };
      const result = model.apply(command);
      assert.deepEqual(machine.apply(command), result, `seed ${seed}, step ${step}`);
      const inSteps = await copy.applyInSteps?.(command);
      assert.deepEqual(inSteps, result, `seed ${seed}, step ${step}, restored, in steps`);
      seen.set(result.kind, (seen.get(result.kind) ?? 0) + 1);
      if (nextFraction(random) < 0.9) continue;
      const snapshot = machine.snapshot();
      assert.deepEqual(
        copy.snapshot(),
        snapshot,
        `seed ${seed}, step ${step}: snapshots are equal`,
      );
      // The restored machine has earlier state, which the restore must replace completely.
      if (nextFraction(random) < 0.5) copy = new SumSessions(limits, new SteppingSum());
      for (let more = integer(12); more > 0; more--) {
        if (nextFraction(random) < 0.3) copy.open(`n${integer(9)}`);
        else copy.add(1 + integer(9), 200 + more, 1, integer(99));
      }
      copy.restore(snapshot);
    }
  }
  for (const kind of ['opened', 'applied', 'sessionExpired', 'forgotten']) {
    assert.ok((seen.get(kind) ?? 0) > 500, `${kind}: ${seen.get(kind)}`);
  }
});
