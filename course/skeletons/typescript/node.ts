#!/usr/bin/env node
/** Your Raft. Print with console.error, because stdout is for messages. */

import { type Message, type Node, run, type Wire } from './wire.ts';

class Raft implements Node {
  readonly wire: Wire;
  now = 0;

  constructor(wire: Wire) {
    this.wire = wire;
  }

  onMessage(message: Message): void {
    console.error(`${this.wire.id} does not handle ${message.body.type} yet`);
  }

  onTick(now: number): void {
    this.now = now;
  }
}

run((wire) => new Raft(wire));
