/**
 * A lease-based lock with fencing tokens.
 *
 * A state machine must not read a clock, because two nodes would then reach different states. So the client
 * puts a timestamp into each command, and the machine uses the latest one as its time. That time is monotonic,
 * and is the same on every node.
 *
 * A holder that was paused may continue after its lock has expired. So each holder gets a token that
 * is higher than all before it, and sends it with each request to the resource. The resource refuses
 * a token that is lower than one it has seen. (M. Kleppmann, "How to do distributed locking", 2016)
 */

import { LocalNetwork, type RaftNode, type StateMachine, startNode } from 'raftwright';

type Command =
  | {
      readonly kind: 'acquire';
      readonly client: string;
      readonly nowMs: number;
      readonly forMs: number;
    }
  | { readonly kind: 'release'; readonly token: number };

type LockResult =
  | { readonly kind: 'acquired'; readonly token: number }
  | { readonly kind: 'heldBy'; readonly client: string; readonly untilMs: number }
  | { readonly kind: 'free' };

interface Lease {
  readonly client: string;
  readonly token: number;
  readonly untilMs: number;
}

interface State {
  readonly nowMs: number;
  readonly lastToken: number;
  readonly hold: Lease | null;
}

class LockMachine implements StateMachine<Command, void, LockResult, State> {
  /** The state is immutable, so `snapshot` can return it without copying. */
  #state: State = { nowMs: 0, lastToken: 0, hold: null };

  apply(command: Command): LockResult {
    if (command.kind === 'release') {
      const isHolder = this.#state.hold?.token === command.token;
      if (isHolder) this.#state = { ...this.#state, hold: null };
      return this.query();
    }
    const nowMs = Math.max(this.#state.nowMs, command.nowMs);
    this.#state = { ...this.#state, nowMs };
    const { hold, lastToken } = this.#state;
    if (hold !== null && nowMs < hold.untilMs) return this.query();
    const token = lastToken + 1;
    const next = { client: command.client, token, untilMs: nowMs + command.forMs };
    this.#state = { nowMs, lastToken: token, hold: next };
    return { kind: 'acquired', token };
  }

  query(): LockResult {
    const { hold } = this.#state;
    if (hold === null) return { kind: 'free' };
    return { kind: 'heldBy', client: hold.client, untilMs: hold.untilMs };
  }

  snapshot(): State {
    return this.#state;
  }

  restore(state: State): void {
    this.#state = state;
  }
}

/** The resource that the lock protects. It is outside the cluster, and remembers the highest token seen. */
class Resource {
  #highestToken = 0;
  #content = '';

  write(content: string, token: number): string {
    if (token < this.#highestToken)
      return `refused: token ${token} is older than ${this.#highestToken}`;
    this.#highestToken = token;
    this.#content = content;
    return `written: "${this.#content}"`;
  }
}

/** The simulated clock of all clients. A real program would use Date.now(). */
let nowMs = 1000;

async function acquire(
  node: RaftNode<Command, void, LockResult>,
  client: string,
): Promise<number | null> {
  const result = await node.command({ kind: 'acquire', client, nowMs, forMs: 500 });
  if (result.kind !== 'acquired') {
    console.log(`${client} must wait: ${JSON.stringify(result)}`);
    return null;
  }
  console.log(`${client} has the lock, with token ${result.token}`);
  return result.token;
}

const nodes = ['a', 'b', 'c'];
const network = new LocalNetwork();
const start = (id: string) =>
  startNode({ id, nodes, machine: () => new LockMachine(), storage: 'memory', network });
const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')]);
const resource = new Resource();

const annasToken = await acquire(a, 'anna');
await acquire(b, 'ben');

console.log('anna is paused');
nowMs += 800;
const bensToken = await acquire(b, 'ben');
if (bensToken !== null) console.log(`ben: ${resource.write('by ben', bensToken)}`);
// Anna resumes, unaware that her lease has expired.
if (annasToken !== null) console.log(`anna: ${resource.write('by anna', annasToken)}`);

if (bensToken !== null) await b.command({ kind: 'release', token: bensToken });
console.log(`the lock is ${(await c.query()).kind}`);
await Promise.all([a.stop(), b.stop(), c.stop()]);
