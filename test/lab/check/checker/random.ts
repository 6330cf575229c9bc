/** Seeded random numbers, and random histories. */

/** A seeded generator of numbers in [0, 1) (mulberry32). */
export function seeded(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

export interface RandomHistoryOptions {
  readonly operations: number;
  readonly processes: number;
  /** Values range from 0 to `values - 1`. */
  readonly values: number;
  /** The probability that an operation never completes, or completes with `info`. */
  readonly info: number;
  /** The probability that an operation is rejected and has no effect. */
  readonly refusal: number;
  /** The probability that a response is fabricated. */
  readonly lie: number;
  /** The fractions of reads and cas operations; the rest are writes. */
  readonly reads: number;
  readonly cas: number;
}

interface PendingOperation {
  readonly f: 'read' | 'write' | 'cas';
  readonly value: unknown;
  /** The response, set once the operation has taken effect or been rejected. */
  response: { type: 'ok' | 'fail'; value?: unknown; error?: unknown } | undefined;
}

/**
 * Simulates clients of an atomic register, and returns the lines of their history. Without fabricated responses, the
 * history is linearizable, even in strict mode.
 */
export function randomHistory(seed: number, load: RandomHistoryOptions): string[] {
  const random = seeded(seed);
  const below = (n: number): number => Math.floor(random() * n);
  const value = (): number | null => (load.lie > 0 && random() < 0.1 ? null : below(load.values));
  const lines: string[] = [];
  const running = new Map<number, PendingOperation>();
  const free = Array.from({ length: load.processes }, (_, process) => process);
  let nextProcess = load.processes;
  let register: unknown;
  let invoked = 0;

  const emit = (process: number, type: string, it: PendingOperation, more: object = {}): void => {
    const time = lines.length * 1_000_000;
    const event = { process, type, f: it.f, key: 'k', value: it.value, time, ...more };
    lines.push(JSON.stringify(event));
  };
  const invoke = (): void => {
    const process = free.splice(below(free.length), 1)[0] ?? 0;
    const kind = random();
    const f = kind < load.reads ? 'read' : kind < load.reads + load.cas ? 'cas' : 'write';
    const argument = f === 'read' ? null : f === 'cas' ? [value(), value()] : value();
    const it: PendingOperation = { f, value: argument, response: undefined };
    running.set(process, it);
    emit(process, 'invoke', it);
    invoked += 1;
  };
  const takeEffect = (it: PendingOperation): void => {
    if (random() < load.refusal) it.response = { type: 'fail', error: 11 };
    else if (it.f === 'write') {
      register = it.value;
      it.response = { type: 'ok' };
    } else if (it.f === 'read') {
      const absent = register === undefined;
      if (absent && random() < 0.5) it.response = { type: 'fail', error: [20, 'no such key'] };
      else it.response = { type: 'ok', value: register ?? null };
    } else {
      const [from, to] = Array.isArray(it.value) ? it.value : [];
      if ((register ?? null) === from) {
        register = to;
        it.response = { type: 'ok' };
      } else
        it.response = { type: 'fail', error: register === undefined ? 20 : 'precondition-failed' };
    }
    if (random() >= load.lie) return;
    const lie = random();
    if (it.f === 'read') it.response = { type: 'ok', value: value() };
    else if (lie < 0.5) it.response = { type: 'ok' };
    else it.response = { type: 'fail', error: lie < 0.75 ? 22 : { code: 20, text: 'gone' } };
  };
  const complete = (process: number, it: PendingOperation): void => {
    running.delete(process);
    if (it.response === undefined || random() < load.info) {
      if (random() < 0.5) emit(process, 'info', it);
      free.push(nextProcess);
      nextProcess += 1;
      return;
    }
    const { type, ...more } = it.response;
    emit(process, type, it, more);
    free.push(process);
  };

  while (invoked < load.operations || running.size > 0) {
    const choice = random();
    const [process, it] = [...running][below(running.size)] ?? [];
    if (it === undefined || process === undefined) invoke();
    else if (choice < 0.34 && invoked < load.operations && free.length > 0) invoke();
    else if (choice < 0.67 && it.response === undefined) takeEffect(it);
    else if (it.response !== undefined || random() < load.info) complete(process, it);
  }
  return lines;
}
