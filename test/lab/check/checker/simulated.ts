/**
 * Generates realistic register histories. Each client runs operations sequentially. An operation has a random duration,
 * and takes effect at a random point within it. Durations have a long tail, so operations overlap in many ways.
 */

import { seeded } from './random.ts';

export interface SimulatedHistoryOptions {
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

interface SimulatedOperation {
  readonly process: number;
  readonly key: number;
  readonly f: 'read' | 'write' | 'cas';
  readonly client: number;
  readonly invoked: number;
  readonly completed: number;
  readonly info: boolean;
  argument: unknown;
  response: { readonly type: 'ok' | 'fail' | 'info'; readonly value?: unknown; error?: unknown };
}

interface ScheduledEvent {
  readonly time: number;
  readonly it: SimulatedOperation;
  readonly act: 'invoke' | 'happen' | 'complete';
}

/** A past value of a key, and the operations that wrote and overwrote it. */
interface Version {
  readonly value: number;
  readonly writer: SimulatedOperation | undefined;
  overwriter: SimulatedOperation | undefined;
}

/** Returns the lines of a history, or undefined if the requested anomaly could not be injected. */
export function simulatedHistory(options: SimulatedHistoryOptions): readonly string[] | undefined {
  const events = scheduleEvents(options);
  const simulation = new Simulation(options, events.at(-1)?.time ?? 0);
  for (const { it, act, time } of events) simulation[act](it, time);
  return simulation.isDone ? simulation.lines : undefined;
}

/** Schedules the events of all operations. */
function scheduleEvents({
  seed,
  operations,
  clients,
  keys = 1,
  ...options
}: SimulatedHistoryOptions): ScheduledEvent[] {
  const { reads = 1 / 3, cas = 1 / 3, info = 0 } = options;
  const random = seeded(seed);
  const events: ScheduledEvent[] = [];
  const free = Array.from({ length: clients }, () => random());
  const processes = free.map((_, client) => client);
  let nextProcess = clients;
  for (let i = 0; i < operations; i += 1) {
    const client = i % clients;
    const invoked = free[client] ?? 0;
    const duration = random() < 0.05 ? 1 + random() * 10 : 0.5 + random();
    const completed = invoked + duration;
    const kind = random();
    const isInfo = random() < info;
    const it: SimulatedOperation = {
      process: processes[client] ?? 0,
      client,
      key: Math.floor(random() * keys),
      f: kind < reads ? 'read' : kind < reads + cas ? 'cas' : 'write',
      invoked,
      completed,
      info: isInfo,
      argument: null,
      response: { type: 'info' },
    };
    events.push({ time: invoked, it, act: 'invoke' }, { time: completed, it, act: 'complete' });
    const late = isInfo && random() < 0.5;
    const never = isInfo && !late && random() < 0.5;
    const effectTime = invoked + duration * random() * (late ? 20 : 1);
    if (!never) events.push({ time: effectTime, it, act: 'happen' });
    free[client] = completed + random() * 0.1;
    if (!isInfo) continue;
    processes[client] = nextProcess;
    nextProcess += 1;
  }
  return events.sort((a, b) => a.time - b.time);
}

class Simulation {
  readonly lines: string[] = [];
  readonly #options: SimulatedHistoryOptions;
  readonly #random: () => number;
  readonly #injectFrom: number;
  readonly #versions = new Map<number, Version[]>();
  readonly #seen = new Map<string, unknown>();
  #nextValue = 0;
  #hasInjected = false;

  constructor(options: SimulatedHistoryOptions, end: number) {
    this.#options = options;
    this.#random = seeded(options.seed + 1);
    this.#injectFrom = end / 4;
  }

  get isDone(): boolean {
    return this.#hasInjected || this.#options.anomaly === undefined;
  }

  invoke(it: SimulatedOperation): void {
    const last = this.#seen.get(`${it.client} ${it.key}`) ?? null;
    const unique = this.#options.values === 'unique';
    if (it.f === 'write') it.argument = this.#generateValue();
    if (it.f === 'cas')
      it.argument = [unique ? last : this.#generateValue(), this.#generateValue()];
    this.#emit(it, 'invoke', it.argument);
  }

  happen(it: SimulatedOperation, time: number): void {
    const history = this.#historyOf(it.key);
    const now = history.at(-1)?.value ?? null;
    if (!this.isDone && time > this.#injectFrom && !it.info) {
      this.#hasInjected = this.#injectAnomaly(it, history);
      if (this.#hasInjected) return;
    }
    it.response = { type: 'ok', value: it.f === 'read' ? now : it.argument };
    if (it.f === 'write') this.#set(it, Number(it.argument));
    else if (it.f === 'cas' && Array.isArray(it.argument)) {
      const [from, to] = it.argument;
      if (now === from) this.#set(it, to);
      else it.response = { type: 'fail', error: now === null ? 20 : 22 };
    }
  }

  complete(it: SimulatedOperation): void {
    const { response, info } = it;
    const type = info ? 'info' : response.type;
    const value = type === 'ok' ? response.value : it.argument;
    this.#emit(it, type, value, response.error);
    if (type !== 'ok') return this.#recordSeen(it, null);
    this.#recordSeen(it, Array.isArray(value) ? value[1] : value);
  }

  #injectAnomaly(it: SimulatedOperation, history: readonly Version[]): boolean {
    const { anomaly, values } = this.#options;
    const stale = (version: Version): boolean => isOverwrittenBefore(version, it);
    const taken = ({ value, overwriter }: Version): boolean =>
      Array.isArray(it.argument) &&
      it.argument[0] === value &&
      overwriter?.f === 'cas' &&
      !overwriter.info &&
      (values === 'unique' || overwriter === history.at(-1)?.writer);
    switch (it.f) {
      case 'read': {
        const version = anomaly === 'stale read' ? history.findLast(stale) : undefined;
        if (version !== undefined) it.response = { type: 'ok', value: version.value };
        return version !== undefined;
      }
      case 'cas':
        if (anomaly !== 'double cas' || history.findLast(taken) === undefined) return false;
        it.response = { type: 'ok', value: it.argument };
        if (Array.isArray(it.argument)) this.#set(it, it.argument[1]);
        return true;
      case 'write':
        return false;
    }
  }

  #set(it: SimulatedOperation, value: number): void {
    const history = this.#historyOf(it.key);
    const last = history.at(-1);
    if (last !== undefined) last.overwriter = it;
    history.push({ value, writer: it, overwriter: undefined });
  }

  #historyOf(key: number): Version[] {
    let history = this.#versions.get(key);
    if (history === undefined) {
      history = [];
      this.#versions.set(key, history);
    }
    return history;
  }

  #recordSeen(it: SimulatedOperation, value: unknown): void {
    this.#seen.set(`${it.client} ${it.key}`, value);
  }

  #generateValue(): number {
    const { values } = this.#options;
    if (values !== 'unique') return Math.floor(this.#random() * values);
    this.#nextValue += 1;
    return this.#nextValue;
  }

  #emit(
    { process, f, key }: SimulatedOperation,
    type: string,
    value: unknown,
    error?: unknown,
  ): void {
    const time = this.lines.length * 1000;
    this.lines.push(JSON.stringify({ process, type, f, key, value, time, error }));
  }
}

/** Whether the operations' intervals prove that a value was overwritten before `it` began. */
function isOverwrittenBefore({ writer, overwriter }: Version, it: SimulatedOperation): boolean {
  if (writer === undefined || overwriter === undefined || writer.info || overwriter.info)
    return false;
  return writer.completed < overwriter.invoked && overwriter.completed < it.invoked;
}
