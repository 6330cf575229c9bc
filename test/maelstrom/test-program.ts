/**
 * A test program that starts, stops and restarts a lin-kv cluster. Its argument is a `Setup`. For each `Step` on stdin,
 * it prints an `Outcome`. It is a process of its own so that it can pose as Maelstrom.
 */

import { createInterface } from 'node:readline';
import type { Body, MaelstromMessage } from '../../src/maelstrom/message.ts';
import { Child } from '../support/process.ts';

export interface Setup {
  readonly command: readonly string[];
  readonly size: number;
  /** The command line that the process table shows for this program. */
  readonly title?: string;
  /** The client that sends `init` after a restart. The first `init` comes from c0. */
  readonly restartClient: string;
}

export type Stop = 'kill' | 'closed input';

export type Step =
  /** Stops the nodes of the previous test, starts all nodes, reads the key, and writes `value`. */
  | {
      readonly kind: 'begin';
      readonly stop: Stop;
      readonly env: Record<string, string>;
      readonly value: number;
    }
  /** Stops and restarts one node or all, and reads the key through the first of them. */
  | { readonly kind: 'restart'; readonly stop: Stop; readonly nodes: 'one' | 'all' };

/** The value that was read, `missing`, or the errors with which the started nodes answered `init`. */
export type Outcome = number | 'missing' | string[];

const { command, size, title, restartClient }: Setup = JSON.parse(process.argv[2] ?? '');
if (title !== undefined) process.title = title;
const [program = '', ...args] = command;
const ids = Array.from({ length: size }, (_, at) => `n${at}`);
const running = new Map<string, Child>();
const waiting = new Map<number, (reply: Body) => void>();
const read = { type: 'read', key: 1 };
let env: Record<string, string> = {};

function ask(dest: string, body: object, src = 'c5'): Promise<Body> {
  const msgId = waiting.size;
  running.get(dest)?.write(`${JSON.stringify({ src, dest, body: { ...body, msg_id: msgId } })}\n`);
  return new Promise((resolve) => waiting.set(msgId, resolve));
}

function start(id: string, client: string): Promise<Body> {
  const node = new Child(program, args, env);
  running.set(id, node);
  createInterface({ input: node.process.stdout }).on('line', (line) => {
    // A kill may tear the last line.
    if (running.get(id) !== node) return;
    const { dest, body }: MaelstromMessage = JSON.parse(line);
    if (ids.includes(dest)) running.get(dest)?.write(`${line}\n`);
    else waiting.get(body.in_reply_to ?? -1)?.(body);
  });
  return ask(id, { type: 'init', node_id: id, node_ids: ids }, client);
}

async function stop(id: string, how: Stop): Promise<void> {
  const node = running.get(id);
  running.delete(id);
  if (how === 'kill') node?.process.kill('SIGKILL');
  else node?.process.stdin.end();
  await node?.ended;
}

async function restartAndRead(nodes: string[], how: Stop, client: string): Promise<Outcome> {
  await Promise.all(nodes.map((id) => stop(id, how)));
  const replies = await Promise.all(nodes.map((id) => start(id, client)));
  if (replies.some(({ type }) => type === 'error')) return replies.map(({ text }) => `${text}`);
  const { value, code } = await ask('n0', read);
  return code === 20 ? 'missing' : Number(value);
}

async function perform(step: Step): Promise<Outcome> {
  if (step.kind === 'restart')
    return await restartAndRead(step.nodes === 'one' ? ['n0'] : ids, step.stop, restartClient);
  env = step.env;
  const outcome = await restartAndRead(ids, step.stop, 'c0');
  if (Array.isArray(outcome)) return outcome;
  await ask('n0', { type: 'write', key: 1, value: step.value });
  // A node that has answered a read has the write in its log.
  await Promise.all(ids.map((id) => ask(id, read)));
  return outcome;
}

for await (const line of createInterface({ input: process.stdin }))
  console.log(JSON.stringify(await perform(JSON.parse(line))));
await Promise.all(ids.map((id) => stop(id, 'kill')));
