/** A consumer program that uses only the entry points without I/O, and must compile without the Node.js types. */

import { checkHistory, describeResult, readHistory } from 'raftwright/checker';
import { type Json, KeyValueMachine, type StateMachine } from 'raftwright/machine';
import {
  asLogIndex,
  asNodeId,
  asRequestId,
  type Effect,
  type Entry,
  type LogIndex,
  membershipOf,
  Raft,
} from 'raftwright/raft';

/** Commits a command in a single-node cluster whose writes are durable immediately. */
export function commitOne(command: string): readonly string[] {
  const id = asNodeId('n1');
  const core = Raft.create<string>({ id, membership: membershipOf([id]), seed: 1 });
  const applied: string[] = [];
  const settle = (): void => {
    let effects: readonly Effect<string>[] = core.drain();
    while (effects.length > 0) {
      for (const effect of effects) runEffect(core, effect, applied);
      effects = core.drain();
    }
  };
  for (let tick = 0; tick < 100 && core.status().role !== 'leader'; tick++) {
    core.step({ kind: 'tick' });
    settle();
  }
  const requestId = asRequestId(1);
  core.step({ kind: 'propose', requestId, command, bytes: command.length });
  settle();
  return applied;
}

function runEffect(core: Raft<string>, effect: Effect<string>, applied: string[]): void {
  if (effect.kind === 'persist') core.step({ kind: 'persisted', token: effect.token });
  if (effect.kind !== 'apply') return;
  let last: LogIndex = asLogIndex(0);
  effect.entries.forEach((entry: Entry<string>) => {
    if (entry.kind === 'command') applied.push(entry.command);
    last = entry.index;
  });
  core.step({ kind: 'applied', index: last });
}

export class Counter implements StateMachine<number, 'total', number, number> {
  #total = 0;
  apply(amount: number): number {
    this.#total += amount;
    return this.#total;
  }
  query(): number {
    return this.#total;
  }
  snapshot(): number {
    return this.#total;
  }
  restore(snapshot: number): void {
    this.#total = snapshot;
  }
}

export function keepValue(): Json {
  const machine = new KeyValueMachine();
  machine.apply({ kind: 'write', key: 'a', value: 7 });
  const result = machine.query({ kind: 'read', key: 'a' });
  return result.kind === 'value' ? result.value : result.kind;
}

export function checkSampleHistory(): string {
  const events = [
    '{"process":0,"type":"invoke","f":"write","key":"x","value":1}',
    '{"process":0,"type":"ok","f":"write","key":"x","value":1}',
  ];
  return describeResult(checkHistory(readHistory(events.join('\n'))));
}
