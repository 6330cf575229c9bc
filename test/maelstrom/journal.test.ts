import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Journal } from '../../src/maelstrom/journal.ts';
import { storeConformance } from '../../src/persistence/index.ts';
import { asLogIndex, asNodeId, asTerm, membershipOf } from '../../src/raft/index.ts';

const firstSnapshot = {
  index: asLogIndex(1),
  term: asTerm(1),
  membership: { index: asLogIndex(0), membership: membershipOf([asNodeId('n1')]) },
};

function tempFile(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-journal-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return join(directory, 'journal');
}

function open(t: TestContext, file: string, owner = 'n1'): Journal<string> {
  const journal = new Journal({ file, owner, parseCommand: String });
  t.after(() => journal.close());
  return journal;
}

function append(journal: Journal<string>, index: number, command: string): void {
  const entry = {
    kind: 'command',
    index: asLogIndex(index),
    term: asTerm(1),
    command,
    bytes: 1,
  } as const;
  const write = { hardState: null, snapshotChunk: null, truncateFrom: null, entries: [entry] };
  journal.write(write, (failure) => assert.equal(failure, null));
}

async function commandsIn(journal: Journal<string>): Promise<unknown[]> {
  const { entries } = await journal.load();
  return entries.map((entry) => entry.kind === 'command' && entry.command);
}

for (const { rule, run } of storeConformance) {
  test(`Journal: ${rule}`, (t) => {
    const file = tempFile(t);
    const nothing = async (): Promise<void> => {};
    return run({
      open: async () => open(t, file),
      close: nothing,
      crash: nothing,
      destroy: nothing,
    });
  });
}

test('a write that was torn at any byte is dropped, and later writes are recovered', async (t) => {
  const file = tempFile(t);
  const journal = open(t, file);
  append(journal, 1, 'kept');
  const keptBytes = statSync(file).size;
  append(journal, 2, 'torn\né');
  const whole = readFileSync(file);
  for (let bytes = keptBytes; bytes < whole.length; bytes++) {
    writeFileSync(file, whole.subarray(0, bytes));
    append(open(t, file), 2, 'later');
    assert.deepEqual(await commandsIn(open(t, file)), ['kept', 'later']);
  }
});

test('a journal with a corrupt line, or of another owner, is refused and left unchanged', (t) => {
  const file = tempFile(t);
  append(open(t, file), 1, 'first');
  assert.throws(() => open(t, file, 'n2'), /belongs to n1, not n2/);
  const corrupt = readFileSync(file, 'utf8').replace('"first"', 'first');
  writeFileSync(file, corrupt);
  assert.throws(() => open(t, file), /cannot read .*journal: /);
  assert.equal(readFileSync(file, 'utf8'), corrupt);
});

test('a journal that ends within its snapshot is refused', (t) => {
  const file = tempFile(t);
  open(t, file).saveSnapshot(firstSnapshot, new Uint8Array(1000), (failure) =>
    assert.equal(failure, null),
  );
  truncateSync(file, 500);
  assert.throws(() => open(t, file), /the snapshot is truncated/);
});

test('a snapshot that cannot be saved leaves the log intact and writable', async (t) => {
  const file = tempFile(t);
  const journal = open(t, file);
  append(journal, 1, 'first');
  mkdirSync(`${file}.tmp`);
  const failures: (Error | null)[] = [];
  journal.saveSnapshot(firstSnapshot, Uint8Array.of(1), (failure) => failures.push(failure));
  assert.match(String(failures), /EISDIR/);
  append(journal, 2, 'second');
  rmSync(`${file}.tmp`, { recursive: true });
  assert.deepEqual(await commandsIn(open(t, file)), ['first', 'second']);
});

test('only its owner can read a journal', (t) => {
  const file = tempFile(t);
  open(t, file);
  assert.equal(statSync(file).mode & 0o777, 0o600);
});
