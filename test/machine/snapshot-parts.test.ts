/** Chunked snapshots are equivalent to whole ones, for any chunk size. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EncodedSnapshots } from '../../src/machine/encoded-snapshots.ts';
import { exactlyOnce } from '../../src/machine/exactly-once.ts';
import { bytesFormat, jsonFormat } from '../../src/machine/json-format.ts';
import { KeyValueMachine } from '../../src/machine/key-value.ts';
import { keyValueSnapshotFormat } from '../../src/machine/key-value-wire.ts';
import type { Assembler, StateMachine } from '../../src/machine/machine.ts';
import type { SessionMachine } from '../../src/machine/sessions.ts';

/** Stores bytes, and records the calls that it receives. */
class Journal implements StateMachine<Uint8Array, null, number, Uint8Array> {
  bytes: Uint8Array = new Uint8Array(0);
  readonly calls: string[] = [];
  apply(bytes: Uint8Array): number {
    this.bytes = Buffer.concat([this.bytes, bytes]);
    return this.bytes.length;
  }
  query(): number {
    return this.bytes.length;
  }
  snapshot(): Uint8Array {
    return this.bytes;
  }
  restore(snapshot: Uint8Array): void {
    this.calls.push('restore');
    this.bytes = snapshot;
  }
}

class JournalInParts extends Journal {
  /** Yields the snapshot in chunks. Being a generator, it reads the state only when the first chunk is requested. */
  *snapshotParts(): Iterable<Uint8Array> {
    const { bytes } = this;
    for (let at = 0; at < bytes.length; at += 5) yield bytes.subarray(at, at + 5);
  }
  restoreParts(bytes: number): Assembler<Uint8Array, void> {
    this.calls.push(`restoreParts ${bytes}`);
    const parts: Uint8Array[] = [];
    return {
      add: (part) => void parts.push(part),
      finish: () => {
        this.bytes = Buffer.concat(parts);
      },
    };
  }
}

const numbers = jsonFormat(Number);
const withSessions = <Command, Snapshot>(
  machine: StateMachine<Command, never, unknown, Snapshot>,
  snapshots: typeof bytesFormat | typeof keyValueSnapshotFormat,
): SessionMachine<Command, never, number> =>
  exactlyOnce(machine as never, { snapshots, results: numbers, sizeOf: () => 8 } as never);

function write<Command>(machine: SessionMachine<Command, never, number>, command: Command): void {
  machine.apply({ kind: 'openSession', owner: { node: 'n1', life: 1 } } as never);
  for (let sequence = 1; sequence <= 20; sequence++) {
    machine.apply({ kind: 'command', session: 1, sequence, firstOpen: 1, command });
  }
}

/** Restores a snapshot in parts of `partBytes`. */
function restore(
  machine: { restoreParts(bytes: number): Assembler<Uint8Array, void> },
  snapshot: Uint8Array,
  partBytes: number,
): void {
  const restoring = machine.restoreParts(snapshot.length);
  for (let at = 0; at < snapshot.length; at += partBytes) {
    restoring.add(snapshot.subarray(at, at + partBytes));
  }
  restoring.finish();
}

const partSizes = [1, 2, 7, 9, 64, 1000, 1_000_000];

test('SessionMachine restores the wrapped state machine correctly for any chunk size', () => {
  for (const Machine of [Journal, JournalInParts]) {
    const machine = withSessions(new Machine(), bytesFormat);
    write(machine, Buffer.from('a line\n'));
    const snapshot = machine.snapshot();
    assert.deepEqual(Buffer.concat([...machine.snapshotParts()]), Buffer.from(snapshot));
    for (const partBytes of partSizes) {
      const inner = new Machine();
      const copy = withSessions(inner, bytesFormat);
      restore(copy, snapshot, partBytes);
      assert.equal(inner.bytes.length, 140);
      assert.deepEqual(inner.calls, [Machine === Journal ? 'restore' : 'restoreParts 140']);
      assert.deepEqual(copy.snapshot(), snapshot, `in parts of ${partBytes}`);
      assert.equal(copy.sessionCount, 1);
    }
  }
});

test('a chunked snapshot reflects the state at the time it was requested', () => {
  const machine = withSessions(new JournalInParts(), bytesFormat);
  write(machine, Buffer.from('before '));
  const snapshot = Buffer.from(machine.snapshot());
  const parts = machine.snapshotParts();
  machine.apply({ kind: 'command', session: 1, sequence: 21, firstOpen: 1, command: snapshot });
  assert.deepEqual(Buffer.concat([...parts]), snapshot);
});

test('linesFormat decodes chunks split anywhere, even inside a UTF-8 character', () => {
  const machine = new EncodedSnapshots(new KeyValueMachine(), keyValueSnapshotFormat);
  for (const key of ['ž', 'a\nb', '', '\ufeff', '😀'])
    machine.apply({ kind: 'write', key, value: key });
  const snapshot = machine.snapshot();
  for (const partBytes of partSizes) {
    const copy = new EncodedSnapshots(new KeyValueMachine(), keyValueSnapshotFormat);
    restore(copy, snapshot, partBytes);
    assert.deepEqual(copy.snapshot(), snapshot);
  }
  const empty = new EncodedSnapshots(new KeyValueMachine(), keyValueSnapshotFormat);
  restore(machine, empty.snapshot(), 1);
  assert.deepEqual(machine.snapshot(), empty.snapshot());
});

test('a chunked restore rejects invalid data, as a whole restore does', () => {
  const machine = (): SessionMachine<Uint8Array, never, number> =>
    withSessions(new JournalInParts(), bytesFormat);
  const used = machine();
  write(used, Buffer.from('x'));
  const cut = used.snapshot().subarray(0, 40);
  for (const partBytes of partSizes) {
    assert.throws(() => restore(machine(), Buffer.from('something else'), partBytes), /sessions1/);
    assert.throws(() => restore(machine(), cut, partBytes), /is truncated/);
    assert.throws(() => restore(machine(), new Uint8Array(0), partBytes), /sessions1/);
  }
});
