#!/usr/bin/env node
/** Your Raft. Print with console.error, because stdout is for messages. */

import { run } from './wire.mjs';

class Raft {
  /** @param {import('./wire.mjs').Wire} wire */
  constructor(wire) {
    this.wire = wire;
    this.now = 0;
  }

  /** Called with each message: an object with `src`, `dest` and `body`. */
  onMessage(message) {
    console.error(`${this.wire.id} does not handle ${message.body.type} yet`);
  }

  /** Called every 10 ms, with the milliseconds since the node was created. */
  onTick(now) {
    this.now = now;
  }
}

run((wire) => new Raft(wire));
