/** Snapshots that are taken and restored in parts, by nodes with their own directories. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { bytesFormat, type RaftNode, startNode } from '../../src/library/index.ts';
import type { Assembler, StateMachine } from '../../src/machine/machine.ts';

/** A state machine that stores its state in parts, and never concatenates them. */
class StreamingMachine implements StateMachine<number, null, number, Uint8Array> {
  parts: Uint8Array[] = [];

  apply(bytes: number): number {
    // The boundaries between parts are not part of the state.
    const before = this.parts.reduce((sum, part) => sum + part.length, 0);
    this.parts.push(new Uint8Array(bytes).fill(before / bytes + 1));
    return before + bytes;
  }

  query(): number {
    return Buffer.concat(this.parts).reduce((sum, byte, at) => (sum + byte * at) % 1_000_003, 0);
  }

  snapshot(): Uint8Array {
    assert.equal(this.parts.length, 0, 'snapshot() is called only for the initial state');
    return new Uint8Array(0);
  }

  snapshotParts(): Iterable<Uint8Array> {
    return [...this.parts];
  }

  /** Only ever called with the initial state. */
  restore(): void {}

  restoreParts(): Assembler<Uint8Array, void> {
    this.parts = [];
    return { add: (part) => void this.parts.push(part), finish() {} };
  }
}

for (const machineVersion of [undefined, 1]) {
  const title = machineVersion === undefined ? 'without a version' : 'with a version';
  test(`a state machine ${title} is restored with restoreParts when its node restarts`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-parts-'));
    t.after(() => rmSync(directory, { recursive: true, force: true }));
    let onTaken = (): void => {};
    const taken = new Promise<void>((resolve) => {
      onTaken = resolve;
    });
    const start = async (): Promise<RaftNode<number, unknown, number>> => {
      const node = await startNode({
        id: 'a',
        nodes: ['a'],
        machine: () => new StreamingMachine(),
        storage: { directory },
        formats: { snapshot: bytesFormat },
        settings: { snapshotEntries: 8, trailingEntries: 1 },
        compareStates: false,
        timeoutMs: 60_000,
        observer: { onSnapshotTaken: () => onTaken() },
        ...(machineVersion === undefined ? {} : { machineVersion }),
      });
      t.after(() => node.stop());
      return node;
    };
    const first = await start();
    for (let command = 0; command < 10; command++) await first.command(300_000);
    await taken;
    const state = await first.query(null);
    await first.stop();
    const second = await start();
    assert.equal(await second.query(null), state);
    await second.stop();
  });
}
