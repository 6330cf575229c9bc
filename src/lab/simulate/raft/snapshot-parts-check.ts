/**
 * Checks that a streamed snapshot has the state of the moment when it began, although commands are applied between its
 * parts. Simulated nodes encode their snapshots at once, so this check replays the log, and does not depend on timing.
 */

import { messageOf } from '../../../common/message-of.ts';
import { concatBytes } from '../../../machine/snapshot-parts.ts';
import { copyOf, type IsolatedMachine } from './isolated-machine.ts';
import type { HistoryVerdict } from './system.ts';

type Machine<Command> = IsolatedMachine<Command, never, unknown, unknown>;

/** The log is replayed in this many batches at most. A snapshot is open during each of them. */
const maxBatches = 32;

const mistakes = {
  snapshotParts:
    'snapshotParts reads live state: a node applies commands between two parts, and they changed the remaining ' +
    'parts. Capture the state before the first yield, and let apply replace values instead of mutating them',
  encodeParts:
    'snapshot returns live state: a node applies commands while encodeParts reads that value, and they changed ' +
    'it. Return a copy, and let apply replace the values that it shares with the state instead of mutating them',
};

/** @param commands the commands that have taken effect, in log order */
export function checkSnapshotParts<Command>(
  createMachine: () => Machine<Command>,
  commands: readonly Command[],
): HistoryVerdict {
  const machine = createMachine();
  const { partsMethod } = machine;
  if (partsMethod === null) return { verdict: 'valid' };
  const batchSize = Math.ceil(commands.length / maxBatches);
  for (let applied = 0; applied < commands.length; applied += batchSize) {
    const batch = commands.slice(applied, applied + batchSize);
    const whole = machine.snapshot();
    const undisturbed = findDifference(createMachine, whole, machine.snapshotParts());
    if (undisturbed !== null) {
      const detail = `after ${applied} commands, the output of ${partsMethod} ${undisturbed}`;
      return { verdict: 'invalid', rule: 'snapshot parts add up to the whole snapshot', detail };
    }
    const parts = machine.snapshotParts();
    for (const command of batch) machine.apply(command);
    const disturbed = findDifference(createMachine, whole, parts);
    if (disturbed !== null) {
      const detail = `${mistakes[partsMethod]}. The snapshot that began after ${applied} commands ${disturbed}`;
      return { verdict: 'invalid', rule: 'later commands do not change a snapshot', detail };
    }
  }
  return { verdict: 'valid' };
}

/** Reads the parts. Returns how their state differs from that of the whole snapshot, or null if it is the same. */
function findDifference<Command>(
  createMachine: () => Machine<Command>,
  whole: Uint8Array,
  parts: Iterable<Uint8Array>,
): string | null {
  const restored = (bytes: Uint8Array): Uint8Array => {
    const machine = createMachine();
    const restoring = machine.restoreParts(bytes.length);
    if (bytes.length > 0) restoring.add(bytes);
    restoring.finish();
    return machine.snapshot();
  };
  try {
    // Copy each part, because the source may reuse its buffer.
    const streamed = concatBytes(Array.from(parts, copyOf));
    if (Buffer.compare(streamed, whole) === 0) return null;
    // Different bytes may have the same state, for example if a copy-on-write machine lists changed items last.
    if (Buffer.compare(restored(streamed), restored(whole)) === 0) return null;
    return 'restores a different state than the output of snapshot';
  } catch (error) {
    return `cannot be read or restored: ${messageOf(error)}`;
  }
}
