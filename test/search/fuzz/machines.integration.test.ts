/**
 * External input to state machines and workloads is either rejected with a clear error, or accepted by every later
 * stage.
 */

import assert from 'node:assert/strict';
import { type Json, parseJson } from '../../../src/machine/json.ts';
import { RpcError } from '../../../src/maelstrom/errors.ts';
import type { Body } from '../../../src/maelstrom/message.ts';
import { nextFraction, type Random } from '../../../src/raft/index.ts';
import {
  type AnyKit,
  type MachineFixture,
  machineFixtures,
} from '../../machine/random-operations.ts';
import { workloads } from '../../maelstrom/workloads/all.ts';
import { jsonText, pick, withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateAnywhere, mutateBytes } from './mutators.ts';

function fixtureNamed(name: string): MachineFixture {
  const found = machineFixtures.find((fixture) => fixture.name === name);
  assert.ok(found !== undefined, name);
  return found;
}

function commandsOf(random: Random, { randomOperation }: MachineFixture, count: number): unknown[] {
  const operations = Array.from({ length: count }, () =>
    randomOperation(() => nextFraction(random)),
  );
  return operations.flatMap((each) => (each.kind === 'command' ? [each.command] : []));
}

/** Returns the value after a round trip through serialization. */
function roundTrip(value: unknown): Json {
  return parseJson(JSON.stringify(value) ?? 'null');
}

/** Returns the result of `parse`, or null if it throws a TypeError with a message. */
function tryParse<T>(parse: () => T): T | null {
  try {
    return parse();
  } catch (error) {
    assert.ok(error instanceof TypeError || error instanceof SyntaxError, String(error));
    assert.match(error.message, /\w/);
    return null;
  }
}

interface MachineInput {
  readonly machine: string;
  readonly value: unknown;
}

const names = machineFixtures.map(({ name }) => name);

fuzz<MachineInput>({
  name: 'a mutated command is rejected, or the state machine can apply it',
  file: import.meta.url,
  seeds: 1000,
  generate(random) {
    const machine = pick(random, ...names);
    const [command = null] = commandsOf(random, fixtureNamed(machine), 3);
    return { machine, value: mutateAnywhere(random, command) };
  },
  check({ machine: name, value }) {
    const { kit } = fixtureNamed(name);
    const command = tryParse(() => kit.parseCommand(roundTrip(value)));
    if (command === null) return;
    assert.deepEqual(kit.parseCommand(roundTrip(command)), command, 'the command must round-trip');
    const machine = kit.create();
    const result = machine.apply(command);
    assert.deepEqual(kit.parseResult(roundTrip(result)), result, 'the result must round-trip');
    const bytes = kit.snapshots.encode(machine.snapshot());
    const copy = kit.snapshots.encode(restored(kit, bytes).snapshot());
    assert.deepEqual(Buffer.from(copy), Buffer.from(bytes), 'the snapshot must round-trip');
    const weight = kit.sizeOfResult(result);
    assert.ok(Number.isFinite(weight) && weight >= 0, `invalid result size ${weight}`);
  },
});

fuzz<MachineInput>({
  name: 'a mutated state machine result is either rejected or valid',
  file: import.meta.url,
  seeds: 750,
  generate(random) {
    const machine = pick(random, ...names);
    const { kit } = fixtureNamed(machine);
    const commands = commandsOf(random, fixtureNamed(machine), 5);
    const results = commands.map((command) => kit.create().apply(command));
    return { machine, value: mutateAnywhere(random, roundTrip(results.at(-1) ?? null)) };
  },
  check({ machine, value }) {
    const { kit } = fixtureNamed(machine);
    const result = tryParse(() => kit.parseResult(roundTrip(value)));
    if (result === null) return;
    assert.deepEqual(kit.parseResult(roundTrip(result)), result, 'the result must round-trip');
    assert.ok(Number.isFinite(kit.sizeOfResult(result)), 'the result size must be finite');
  },
});

interface CorruptedSnapshot {
  readonly machine: string;
  readonly bytes: Uint8Array;
}

function snapshotOf(random: Random, fixture: MachineFixture): Uint8Array {
  const machine = fixture.kit.create();
  for (const command of commandsOf(random, fixture, 8)) machine.apply(command);
  return fixture.kit.snapshots.encode(machine.snapshot());
}

fuzz<CorruptedSnapshot>({
  name: 'a corrupted snapshot is rejected, or restores a working state machine',
  file: import.meta.url,
  seeds: 750,
  generate(random) {
    const machine = pick(random, ...names);
    const bytes = Buffer.from(snapshotOf(random, fixtureNamed(machine)));
    return { machine, bytes: withProbability(random, 0.1) ? bytes : mutateBytes(random, bytes) };
  },
  check({ machine, bytes }) {
    const { kit, randomOperation } = fixtureNamed(machine);
    const isSnapshot = tryParse(() => kit.snapshots.decode(bytes) !== undefined) ?? false;
    if (!isSnapshot) return;
    const again = restored(kit, bytes);
    const written = kit.snapshots.encode(again.snapshot());
    const bytesOfCopy = kit.snapshots.encode(restored(kit, written).snapshot());
    assert.deepEqual(
      Buffer.from(bytesOfCopy),
      Buffer.from(written),
      'the snapshot must round-trip',
    );
    let chance = 0.03;
    for (let count = 0; count < 20; count++) {
      const operation = randomOperation(() => (chance = (chance * 7.3 + 0.11) % 1));
      if (operation.kind === 'query') again.query(operation.query);
      else again.apply(operation.command);
    }
  },
});

function restored(kit: AnyKit, bytes: Uint8Array): ReturnType<AnyKit['create']> {
  const machine = kit.create();
  machine.restore(kit.snapshots.decode(bytes));
  return machine;
}

/** Valid request bodies, at least one per type. */
const bodies: readonly (readonly [workload: string, body: Body])[] = [
  ['echo', { type: 'echo', echo: [1] }],
  ['unique-ids', { type: 'generate' }],
  ['g-set', { type: 'add', element: 5 }],
  ['g-set', { type: 'read' }],
  ['broadcast', { type: 'broadcast', message: 5 }],
  ['broadcast', { type: 'topology', topology: { n1: ['n2'], n2: [] } }],
  ['g-counter', { type: 'add', delta: 5 }],
  ['pn-counter', { type: 'add', delta: -5 }],
  ['kafka', { type: 'send', key: 'a', msg: 5 }],
  ['kafka', { type: 'poll', offsets: { a: 0, b: 7 } }],
  ['kafka', { type: 'commit_offsets', offsets: { a: 0 } }],
  ['kafka', { type: 'list_committed_offsets', keys: ['a', 'b'] }],
  ['lin-kv', { type: 'cas', key: 1, from: 2, to: 3, create_if_not_exists: true }],
  [
    'txn-list-append',
    {
      type: 'txn',
      txn: [
        ['r', 1, null],
        ['append', 1, 2],
      ],
    },
  ],
  [
    'txn-rw-register',
    {
      type: 'txn',
      txn: [
        ['r', 1, null],
        ['w', 'k', 2],
      ],
    },
  ],
];

interface Request {
  readonly workload: string;
  readonly type: string;
  /** The body's JSON. */
  readonly text: string;
}

fuzz<Request>({
  name: 'a mutated request is rejected with error 12, or yields an operation that every node can parse',
  file: import.meta.url,
  seeds: 1250,
  generate(random) {
    const [workload, body] = pick(random, ...bodies);
    const mutated = mutateAnywhere(random, body) as Body | null;
    const text = JSON.stringify(mutated) ?? 'null';
    const withValue = text.replace(/5|null/, () => jsonText(random, 3));
    return { workload, type: body.type, text: withProbability(random, 0.5) ? text : withValue };
  },
  check({ workload: name, type, text }) {
    const workload = workloads.find((each) => each.name === name);
    const request = workload?.requests[type];
    assert.ok(workload !== undefined && request !== undefined);
    const body = bodyOf(text, type);
    if (body === null) return;
    try {
      const operation = request.toOperation(body);
      if (operation.kind === 'nothing') return;
      const machine = workload.machine.create();
      if (operation.kind !== 'command') {
        return void JSON.stringify(request.toReply(machine.query(operation.query), body));
      }
      const command = workload.machine.parseCommand(roundTrip(operation.command));
      assert.deepEqual(command, operation.command, 'the command must round-trip');
      const reply = request.toReply(machine.apply(command), body);
      assert.ok(reply.type === `${type}_ok` || request.codes?.includes(Number(reply['code'])));
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      assert.equal(error.code, 12);
      assert.ok(error.message.length < 1000, 'the error message must not echo a long input');
    }
  },
});

/** Parses a request body. Returns null unless it has the given type, which a real node checks before dispatching. */
function bodyOf(text: string, type: string): Body | null {
  try {
    const body = parseJson(text);
    const isObject = typeof body === 'object' && body !== null && !Array.isArray(body);
    return isObject ? ({ ...body, type } as Body) : null;
  } catch {
    return null;
  }
}
