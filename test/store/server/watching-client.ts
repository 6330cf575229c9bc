/** A fake watch client that can resume its watch on another member. */

import assert from 'node:assert/strict';
import { realLoop } from '../../../src/replica/event-loop.ts';
import type { KeyEvent } from '../../../src/store/mvcc/history.ts';
import { runSync } from '../../../src/store/mvcc/steps.ts';
import type { Log } from '../../../src/store/server/log/logger.ts';
import type { MachineEvent } from '../../../src/store/server/machine/events.ts';
import type { StoreMachine } from '../../../src/store/server/machine/store-machine.ts';
import { type Watch, WatchHub } from '../../../src/store/server/watches/watch-hub.ts';

export const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Creates a watch hub for a state machine, with a fake clock. */
export function createHub(machine: StoreMachine, log: Log = () => {}): WatchHub {
  return new WatchHub({
    keyspace: () => machine.keyspace,
    clock: {
      defer: queueMicrotask,
      // Timers below one second fire on the next event loop turn, and longer ones never fire.
      after: (ms, action) => {
        if (ms < 1000) setImmediate(action);
        return () => {};
      },
    },
    log,
    loop: realLoop,
  });
}

/** Forwards a state machine event to the watch hub, and runs garbage collection. */
export function notifyHub(hub: WatchHub, machine: StoreMachine, { kind }: MachineEvent): void {
  if (kind === 'changed') hub.changed();
  if (kind === 'compacting') hub.beforeCompaction();
  if (kind !== 'garbage') return;
  setImmediate(() => {
    while (runSync(machine.keyspace.collect()));
  });
}

/** A client that must receive each event for its keys exactly once, in order. */
export class WatchingClient {
  readonly from: string;
  readonly to: string | null;
  /** The end of the revisions that this client missed, because they were compacted before it read them. */
  missedUntil = 0;
  isSlow = false;
  hub: WatchHub | null = null;
  watch: Watch | null = null;
  readonly seen: KeyEvent[] = [];

  constructor(from: string, to: string | null) {
    this.from = from;
    this.to = to;
  }

  /** Resumes the watch on another member, after the last event received. */
  moveTo(hub: WatchHub): void {
    if (this.watch !== null) this.hub?.delete(this.watch);
    this.hub = hub;
    const last = this.seen.at(-1)?.kv.modRevision ?? 1;
    const watch: Watch = {
      from: this.from,
      to: this.to,
      next: Math.max(last + 1, this.missedUntil),
      wants: () => 'previous',
      groupKey: `${this.from} ${this.to}`,
      isWanted: () => true,
      isFull: () => this.isSlow,
      deliver: (revision, events) => {
        assert.equal(this.watch, watch, 'a cancelled watch must receive no events');
        assert.ok(!this.isSlow, 'a watch with a full buffer must receive no events');
        assert.ok(events.every(({ kv }) => kv.modRevision <= revision));
        this.seen.push(...events);
      },
      compacted: (compactRevision) => {
        this.missedUntil = compactRevision;
        this.watch = null;
      },
    };
    this.watch = watch;
    hub.add(watch);
  }

  wants({ kv }: KeyEvent): boolean {
    return this.from <= kv.key && (this.to === null || kv.key < this.to);
  }
}
