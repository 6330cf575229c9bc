/**
 * Generates realistic register histories. Each client runs operations sequentially. An operation has a random duration,
 * and takes effect at a random point within it. Durations have a long tail, so operations overlap in many ways.
 */

import { seeded } from './random.ts';

export interface Simulated {
  readonly seed: number;
  readonly operations: number;
  readonly clients: number;
  readonly keys?: number;
  /**
   * The number of distinct values. With unique values, each write and cas uses a new one, and a cas expects the value
   * that its client last saw.
   */
  readonly values: number | 'unique';
  /** The fractions of reads and cas operations; the rest are writes. Default: one third each. */
  readonly reads?: number;
  readonly cas?: number;
  /** The probability that an operation ends with `info`. It may then take effect at any later time, or never. */
  readonly info?: number;
  readonly anomaly?: InjectedAnomaly;
}

/**
 * An anomaly injected once, halfway through: a read of a value that was overwritten before its invocation, or a cas
 * that succeeds on a value that another cas has just replaced. With unique values, neither is linearizable.
 */
export type InjectedAnomaly = 'stale read' | 'double cas';

interface Running {
  readonly process: number;
  readonly key: number;
  readonly f: 'read' | 'write' | 'cas';
  readonly client: number;
  readonly invoked: number;
  readonly completed: number;
  readonly info: boolean;
  argument: unknown;
  answer: { readonly type: 'ok' | 'fail' | 'info'; readonly value?: unknown; error?: unknown };
}

interface Moment {
  readonly time: number;
  readonly it: Running;
  readonly act: 'invoke' | 'happen' | 'complete';
}

/** A past value of a key, and the operations that wrote and overwrote it. */
interface Held {
  readonly value: number;
  readonly by: Running | undefined;
  until: Running | undefined;
}

/** Returns the lines of a history, or undefined if the requested anomaly could not be injected. */
export function simulatedHistory(options: Simulated): readonly string[] | undefined {
  const moments = momentsOf(options);
  const simulation = new Simulation(options, moments.at(-1)?.time ?? 0);
  for (const { it, act, time } of moments) simulation[act](it, time);
  return simulation.isDone ? simulation.lines : undefined;
}

/** Schedules the events of all operations. */
function momentsOf({ seed, operations, clients, keys = 1, ...options }: Simulated): Moment[] {
  const { reads = 1 / 3, cas = 1 / 3, info = 0 } = options;
  const random = seeded(seed);
  const moments: Moment[] = [];
  const free = Array.from({ length: clients }, () => random());
  const processes = free.map((_, client) => client);
  let nextProcess = clients;
  for (let i = 0; i < operations; i += 1) {
    const client = i % clients;
    const invoked = free[client] ?? 0;
    const takes = random() < 0.05 ? 1 + random() * 10 : 0.5 + random();
    const completed = invoked + takes;
    const kind = random();
    const isInfo = random() < info;
    const it: Running = {
      process: processes[client] ?? 0,
      client,
      key: Math.floor(random() * keys),
      f: kind < reads ? 'read' : kind < reads + cas ? 'cas' : 'write',
      invoked,
      completed,
      info: isInfo,
      argument: null,
      answer: { type: 'info' },
    };
    moments.push({ time: invoked, it, act: 'invoke' }, { time: completed, it, act: 'complete' });
    const late = isInfo && random() < 0.5;
    const never = isInfo && !late && random() < 0.5;
    const happens = invoked + takes * random() * (late ? 20 : 1);
    if (!never) moments.push({ time: happens, it, act: 'happen' });
    free[client] = completed + random() * 0.1;
    if (!isInfo) continue;
    processes[client] = nextProcess;
    nextProcess += 1;
  }
  return moments.sort((a, b) => a.time - b.time);
}

class Simulation {
  readonly lines: string[] = [];
  readonly #options: Simulated;
  readonly #random: () => number;
  readonly #injectFrom: number;
  readonly #held = new Map<number, Held[]>();
  readonly #seen = new Map<string, unknown>();
  #nextValue = 0;
  #hasInjected = false;

  constructor(options: Simulated, end: number) {
    this.#options = options;
    this.#random = seeded(options.seed + 1);
    this.#injectFrom = end / 4;
  }

  get isDone(): boolean {
    return this.#hasInjected || this.#options.anomaly === undefined;
  }

  invoke(it: Running): void {
    const last = this.#seen.get(`${it.client} ${it.key}`) ?? null;
    const unique = this.#options.values === 'unique';
    if (it.f === 'write') it.argument = this.#value();
    if (it.f === 'cas') it.argument = [unique ? last : this.#value(), this.#value()];
    this.#emit(it, 'invoke', it.argument);
  }

  happen(it: Running, time: number): void {
    const history = this.#historyOf(it.key);
    const now = history.at(-1)?.value ?? null;
    if (!this.isDone && time > this.#injectFrom && !it.info) {
      this.#hasInjected = this.#injectAnomaly(it, history);
      if (this.#hasInjected) return;
    }
    it.answer = { type: 'ok', value: it.f === 'read' ? now : it.argument };
    if (it.f === 'write') this.#set(it, Number(it.argument));
    else if (it.f === 'cas' && Array.isArray(it.argument)) {
      const [from, to] = it.argument;
      if (now === from) this.#set(it, to);
      else it.answer = { type: 'fail', error: now === null ? 20 : 22 };
    }
  }

  complete(it: Running): void {
    const { answer, info } = it;
    const type = info ? 'info' : answer.type;
    const value = type === 'ok' ? answer.value : it.argument;
    this.#emit(it, type, value, answer.error);
    if (type !== 'ok') return this.#see(it, null);
    this.#see(it, Array.isArray(value) ? value[1] : value);
  }

  #injectAnomaly(it: Running, history: readonly Held[]): boolean {
    const { anomaly, values } = this.#options;
    const stale = (held: Held): boolean => isOver(held, it);
    const taken = ({ value, until }: Held): boolean =>
      Array.isArray(it.argument) &&
      it.argument[0] === value &&
      until?.f === 'cas' &&
      !until.info &&
      (values === 'unique' || until === history.at(-1)?.by);
    switch (it.f) {
      case 'read': {
        const held = anomaly === 'stale read' ? history.findLast(stale) : undefined;
        if (held !== undefined) it.answer = { type: 'ok', value: held.value };
        return held !== undefined;
      }
      case 'cas':
        if (anomaly !== 'double cas' || history.findLast(taken) === undefined) return false;
        it.answer = { type: 'ok', value: it.argument };
        if (Array.isArray(it.argument)) this.#set(it, it.argument[1]);
        return true;
      case 'write':
        return false;
    }
  }

  #set(it: Running, value: number): void {
    const history = this.#historyOf(it.key);
    const last = history.at(-1);
    if (last !== undefined) last.until = it;
    history.push({ value, by: it, until: undefined });
  }

  #historyOf(key: number): Held[] {
    let history = this.#held.get(key);
    if (history === undefined) {
      history = [];
      this.#held.set(key, history);
    }
    return history;
  }

  #see(it: Running, value: unknown): void {
    this.#seen.set(`${it.client} ${it.key}`, value);
  }

  #value(): number {
    const { values } = this.#options;
    if (values !== 'unique') return Math.floor(this.#random() * values);
    this.#nextValue += 1;
    return this.#nextValue;
  }

  #emit({ process, f, key }: Running, type: string, value: unknown, error?: unknown): void {
    const time = this.lines.length * 1000;
    this.lines.push(JSON.stringify({ process, type, f, key, value, time, error }));
  }
}

/** Whether the operations' intervals prove that a value was overwritten before `it` began. */
function isOver({ by, until }: Held, it: Running): boolean {
  if (by === undefined || until === undefined || by.info || until.info) return false;
  return by.completed < until.invoked && until.completed < it.invoked;
}
