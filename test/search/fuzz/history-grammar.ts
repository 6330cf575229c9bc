/** Generates random histories of client operations, and formats them as JSON Lines or EDN. */

import { nextInteger, type Random } from '../../../src/raft/index.ts';
import { pick, randomArray, specialNames, withProbability } from './generators.ts';

export interface Event {
  readonly process: number | 'nemesis';
  readonly type: string;
  readonly f: string;
  readonly key: unknown;
  readonly value: unknown;
  readonly error?: number;
}

/** Generates a value that both JSON and EDN can represent, with the same equality semantics. */
function randomValue(random: Random, depth = 1): unknown {
  const kind = nextInteger(random, 0, depth > 0 ? 12 : 10);
  if (kind < 6) return nextInteger(random, -1, 3);
  if (kind === 6) return pick(random, 2 ** 53 - 1, -(2 ** 53) + 1, 2 ** 31);
  if (kind === 7) return pick(random, true, false);
  if (kind < 10) return pick(random, 'a', '1', ' "\\\n;,\u2028é😀', '', ...specialNames);
  const parts = randomArray(random, 3, () => randomValue(random, depth - 1));
  if (kind === 10) return parts;
  return Object.fromEntries(parts.map((part, at) => [specialNames[at] ?? '', part]));
}

interface PendingOperation {
  readonly f: 'read' | 'write' | 'cas';
  readonly key: unknown;
  readonly value: unknown;
}

/** Generates register events, some with wrong results. Each operation takes effect at its completion. */
export function randomEvents(random: Random): Event[] {
  const events: Event[] = [];
  const keys = [randomValue(random), ...randomArray(random, 2, () => randomValue(random))];
  const values = [null, randomValue(random), randomValue(random), 1];
  const registers = new Map<string, unknown>();
  const running = new Map<number, PendingOperation>();
  const value = (): unknown => pick(random, ...values);
  let nextProcess = 4;
  for (let at = 0; at < nextInteger(random, 1, 40); at++) {
    if (withProbability(random, 0.04)) {
      events.push({ process: 'nemesis', type: 'info', f: 'stop', key: null, value: value() });
    }
    const process = nextInteger(random, nextProcess - 4, nextProcess);
    const it = running.get(process);
    if (it === undefined) {
      const f = pick<PendingOperation['f']>(random, 'read', 'write', 'cas');
      const argument = f === 'read' ? null : f === 'cas' ? [value(), value()] : value();
      const invoked = { f, key: pick(random, ...keys), value: argument };
      running.set(process, invoked);
      events.push({ process, type: 'invoke', ...invoked });
      continue;
    }
    running.delete(process);
    if (withProbability(random, 0.1)) {
      events.push({ process, type: 'info', ...it });
      nextProcess += 1;
      continue;
    }
    events.push(completionOf(random, process, it, registers));
  }
  return events;
}

function completionOf(
  random: Random,
  process: number,
  it: PendingOperation,
  registers: Map<string, unknown>,
): Event {
  const name = JSON.stringify(it.key);
  const current = registers.get(name);
  const isWrong = withProbability(random, 0.03);
  if (it.f === 'read') {
    if (current === undefined) return { process, type: 'fail', ...it, error: 20 };
    return { process, type: 'ok', ...it, value: isWrong ? 1 : current };
  }
  if (it.f === 'write') {
    if (!isWrong) registers.set(name, it.value);
    return { process, type: 'ok', ...it };
  }
  const [from, to] = it.value as readonly unknown[];
  const isMatch = JSON.stringify(current) === JSON.stringify(from);
  if (!isMatch && !isWrong)
    return { process, type: 'fail', ...it, error: current === undefined ? 20 : 22 };
  registers.set(name, to);
  return { process, type: 'ok', ...it };
}

export function asJsonl(events: readonly Event[]): string {
  return events.map((event, at) => `${JSON.stringify({ ...event, time: at })}\n`).join('');
}

/** Formats events as Jepsen does. */
export function asEdn(events: readonly Event[]): string {
  return events
    .map(({ process, type, f, key, value, error }, at) => {
      const ednProcess = process === 'nemesis' ? ':nemesis' : process;
      const more = error === undefined ? '' : `, :error ${error}`;
      const tuple = `[${ednOf(key)} ${ednOf(value)}]`;
      return `{:process ${ednProcess}, :type :${type}, :f :${f}, :value ${tuple}, :time ${at}${more}}\n`;
    })
    .join('');
}

function ednOf(value: unknown): string {
  if (value === null) return 'nil';
  if (typeof value === 'string') {
    return `"${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
  }
  if (typeof value !== 'object') return String(value);
  if (Array.isArray(value)) return `[${value.map(ednOf).join(' ')}]`;
  const members = Object.entries(value).map(([name, part]) => `${ednOf(name)} ${ednOf(part)}`);
  return `{${members.join(', ')}}`;
}
