/** Fuzzes the encoding and decoding of the key-value state machine's snapshots. */

import assert from 'node:assert/strict';
import { TransientMap } from '../../../src/common/transient-map.ts';
import { isJsonObject, type Json, parseJson } from '../../../src/machine/json.ts';
import {
  KeyValueMachine,
  type KeyValueResult,
  type KeyValueSnapshot,
} from '../../../src/machine/key-value.ts';
import {
  keyValueSnapshotFormat,
  parseKeyValueCommand,
} from '../../../src/machine/key-value-wire.ts';
import {
  decodeSessions,
  encodeSessions,
  type Session,
  type SessionState,
} from '../../../src/machine/session-snapshot.ts';
import { nextInteger, type Random } from '../../../src/raft/index.ts';
import { keyValueResultFormat } from '../../maelstrom/lin-kv-formats.ts';
import { jsonText, randomArray, withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateBytes, mutateText } from './mutators.ts';

const { encode, decode } = keyValueSnapshotFormat;

/** Creates a key-value state machine that holds the given keys and values, which are JSON strings. */
function machineWith(items: readonly (readonly string[])[]): KeyValueMachine {
  const machine = new KeyValueMachine();
  for (const [key = 'null', value = 'null'] of items) {
    const command = `{"kind":"write","key":${key},"value":${value}}`;
    machine.apply(parseKeyValueCommand(parseJson(command)));
  }
  return machine;
}

fuzz<string[][]>({
  name: 'a key-value snapshot round-trips',
  file: import.meta.url,
  seeds: 250,
  generate: (random) => randomArray(random, 6, () => [jsonText(random, 3), jsonText(random, 3)]),
  check(items) {
    const isParsable = items.flat().every((text) => isJson(text));
    if (!isParsable) return;
    const machine = machineWith(items);
    const snapshot = machine.snapshot();
    const bytes = encode(snapshot);
    const decoded = decode(bytes);
    assert.deepEqual(decoded, snapshot, 'the snapshot must round-trip');
    assert.deepEqual(encode(decoded), bytes, 're-encoding must produce the same bytes');
    const restored = new KeyValueMachine();
    restored.restore(decoded);
    assert.deepEqual(restored.snapshot(), snapshot, 'the restored state must match');
    for (const [key] of snapshot) {
      const query = { kind: 'read', key } as const;
      assert.deepEqual(
        restored.query(query),
        machine.query(query),
        'the restored value must match',
      );
    }
  },
});

function isJson(text: string): boolean {
  try {
    return parseJson(text) !== undefined;
  } catch {
    return false;
  }
}

fuzz<Uint8Array>({
  name: 'a corrupted key-value snapshot is either rejected or valid',
  file: import.meta.url,
  seeds: 375,
  generate(random) {
    const items = randomArray(random, 4, () => `[${jsonText(random, 2)},${jsonText(random, 2)}]`);
    const text = items.join('\n');
    const bytes = Buffer.from(withProbability(random, 0.5) ? mutateText(random, text) : text);
    return mutateBytes(random, bytes);
  },
  check(bytes) {
    let snapshot: KeyValueSnapshot;
    try {
      snapshot = decode(bytes);
    } catch (error) {
      const isDocumented = error instanceof SyntaxError || error instanceof TypeError;
      assert.ok(isDocumented, `unexpected error: ${String(error)}`);
      return;
    }
    // No data is dropped: there is one item per line.
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    assert.equal(
      snapshot.length,
      text === '' ? 0 : text.split('\n').length,
      'expected one item per line',
    );
    for (const item of snapshot) {
      assert.equal(item.length, 2, 'each item must be a key-value pair');
      assert.ok(item.every(isJsonValue), 'keys and values must be JSON');
    }
    assert.deepEqual(decode(encode(snapshot)), snapshot, 'an accepted snapshot must round-trip');
    new KeyValueMachine().restore(snapshot);
  },
});

function isJsonValue(value: Json): boolean {
  return isJsonObject(value) || JSON.stringify(value) !== undefined;
}

/** Generates a snapshot with random sessions, cached results and inner state. */
function randomSessionSnapshot(random: Random): Uint8Array {
  const number = (): number => nextInteger(random, 0, withProbability(random, 0.1) ? 2 ** 52 : 300);
  const results = randomArray(random, 4, () => {
    const result: KeyValueResult = withProbability(random, 0.5)
      ? { kind: 'written' }
      : { kind: 'mismatch', actual: 'ü'.repeat(nextInteger(random, 0, 90)) };
    return [number(), { result, appliedAt: number() }] as const;
  });
  const sessions = randomArray(random, 4, (): Session<KeyValueResult> => {
    const [id, usedAt, floor] = [number(), number(), number()];
    const node = `n${'ö'.repeat(nextInteger(random, 0, 70))}`;
    return { id, node, usedAt, floor, results: new TransientMap(results) };
  });
  const state: SessionState<KeyValueResult> = {
    nextSession: number(),
    now: number(),
    sessions: new Map(sessions.map((session) => [session.id, session])),
  };
  return encodeSessions(state, Buffer.from('["k","v"]'), keyValueResultFormat);
}

fuzz<Uint8Array>({
  name: 'a session snapshot round-trips, and a corrupted one is either rejected or valid',
  file: import.meta.url,
  seeds: 375,
  generate(random) {
    const bytes = randomSessionSnapshot(random);
    return withProbability(random, 0.3)
      ? Buffer.from(bytes)
      : mutateBytes(random, Buffer.from(bytes));
  },
  check(bytes) {
    let decoded: ReturnType<typeof decodeSessions<KeyValueResult>>;
    try {
      decoded = decodeSessions(bytes, keyValueResultFormat);
    } catch (error) {
      const isDocumented = error instanceof SyntaxError || error instanceof TypeError;
      assert.ok(isDocumented, `unexpected error: ${String(error)}`);
      return;
    }
    const { state, machine } = decoded;
    const again = decodeSessions(
      encodeSessions(state, machine, keyValueResultFormat),
      keyValueResultFormat,
    );
    assert.deepEqual(again.state, state, 'accepted sessions must round-trip');
    assert.deepEqual(
      Buffer.from(again.machine),
      Buffer.from(machine),
      "the state machine's bytes must round-trip",
    );
  },
});
