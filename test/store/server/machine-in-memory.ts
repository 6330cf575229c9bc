import { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import type { EmitEvent } from '../../../src/store/server/machine/events.ts';
import { StoreMachine } from '../../../src/store/server/machine/store-machine.ts';
import { copyVersions } from '../mvcc/copy-versions.ts';
import { versionsInMemory } from '../mvcc/in-memory.ts';

/** An in-memory state machine that can be restored from a snapshot. */
export class MachineInMemory extends StoreMachine {
  readonly #tables: { versions: Keyspace['versions'] };

  constructor(emitEvent?: EmitEvent) {
    const tables = { versions: versionsInMemory() };
    super(() => new Keyspace(tables.versions), null, emitEvent);
    this.#tables = tables;
  }

  /** Restores this state machine from a snapshot of `from`, which may be itself. */
  install(from: StoreMachine, partBytes: number = Number.POSITIVE_INFINITY): void {
    const bytes = from.snapshot();
    this.#tables.versions = copyVersions(from.keyspace.versions);
    const restoring = this.restoreParts();
    for (let at = 0; at < bytes.length; at += partBytes)
      restoring.add(bytes.subarray(at, at + partBytes));
    restoring.finish();
  }
}
