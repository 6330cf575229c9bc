/** Creates a node's state machine, and validates it before it applies any command. */

import { isAsyncFunction } from 'node:util/types';
import { closestName, describeValue, memberNames } from '../../common/options.ts';
import { EncodedSnapshots } from '../../machine/encoded-snapshots.ts';
import type { StateMachine } from '../../machine/machine.ts';
import { summaryOf } from '../divergence/fingerprint.ts';
import type { NodeFormats } from '../formats.ts';

/** The state machine instances that have been given to a node. They hold state, so no other node may use them. */
const usedMachines = new WeakSet<object>();

/**
 * @param create returns a machine in its initial state
 * @throws TypeError when the machine cannot work: it is not new, initial states differ, or a
 * snapshot cannot be encoded or does not restore the same state
 */
export function newMachine<Command, Query, Result, Snapshot>(
  create: () => StateMachine<Command, Query, Result, Snapshot>,
  formats: NodeFormats<Command, Result, Snapshot>,
): {
  readonly machine: StateMachine<Command, Query, Result, Snapshot>;
  readonly firstSnapshot: Uint8Array;
} {
  const isClass = typeof create?.prototype?.apply === 'function';
  if (typeof create !== 'function' || isClass) {
    throw new TypeError(
      'machine must be a function that creates a state machine: () => new Counter()',
    );
  }
  if (isAsyncFunction(create)) {
    throw new TypeError('machine must not be async: it must return a state machine, not a promise');
  }
  const machine = create();
  checkMethods(machine);
  const other = create();
  if (usedMachines.has(machine) || other === machine) {
    throw new TypeError(
      'machine must return a new instance on each call: this one has already been used, ' +
        'so it is no longer in its initial state',
    );
  }
  const first = formats.snapshot.encode(machine.snapshot());
  const fingerprint = (bytes: Uint8Array): string =>
    String(summaryOf(formats.snapshot.decode(Buffer.from(bytes)))?.fingerprint);
  // Equal states may have different bytes, for example in an encrypted format.
  const matchesInitialState = (bytes: Uint8Array): boolean =>
    isSame(first, bytes) || fingerprint(first) === fingerprint(bytes);
  if (!matchesInitialState(formats.snapshot.encode(other.snapshot()))) {
    throw new TypeError(
      "two new machines' snapshots differ: the initial state must be the same on every node",
    );
  }
  other.restore(formats.snapshot.decode(first));
  if (!matchesInitialState(formats.snapshot.encode(other.snapshot()))) {
    throw new TypeError('restore does not reproduce the state from which the snapshot was taken');
  }
  const encoded = new EncodedSnapshots(other, formats.snapshot);
  const hasStableBytes = isSame(first, encoded.snapshot());
  if (hasStableBytes) checkParts(encoded, first);
  usedMachines.add(machine);
  return { machine, firstSnapshot: Uint8Array.from(first) };
}

const methods = ['apply', 'query', 'snapshot', 'restore'] as const;

/** @throws TypeError when a method is missing or returns a promise */
function checkMethods(machine: object): void {
  const isObject = typeof machine === 'object' && machine !== null;
  if (!isObject)
    throw new TypeError(`machine must return a state machine, got ${describeValue(machine)}`);
  const names = memberNames(machine);
  for (const method of methods) {
    const member: unknown = Reflect.get(machine, method);
    if (typeof member !== 'function') {
      const others = names.filter((name) => !methods.some((known) => known === name));
      const suggestion = others.find((name) => closestName(name, [method]) !== null);
      const hint =
        suggestion === undefined ? 'see StateMachine' : `did you misspell it as ${suggestion}?`;
      throw new TypeError(`the machine has no method ${method}: ${hint}`);
    }
    if (isAsyncFunction(member)) {
      throw new TypeError(
        `the machine's ${method} method is async, but must be synchronous, because otherwise the nodes' ` +
          'states would differ. Do slow work before the command, and put its result into the command',
      );
    }
  }
}

/**
 * Checks that `snapshotParts` and `restoreParts` are consistent with `whole`, the output of `snapshot`.
 *
 * @throws TypeError if they are not
 */
function checkParts(
  machine: Required<
    Pick<StateMachine<never, never, never, Uint8Array>, 'snapshotParts' | 'restoreParts'>
  >,
  whole: Uint8Array,
): void {
  const partsMatchSnapshot = (): boolean =>
    isSame(whole, Buffer.concat([...machine.snapshotParts()]));
  if (!partsMatchSnapshot()) {
    throw new TypeError(
      'the concatenated output of snapshotParts differs from the output of snapshot',
    );
  }
  const assembler = machine.restoreParts(whole.length);
  if (whole.length > 0) assembler.add(whole);
  assembler.finish();
  if (!partsMatchSnapshot())
    throw new TypeError('restoreParts and restore produce different states');
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}
