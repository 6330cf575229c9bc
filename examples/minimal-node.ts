/**
 * A lin-kv node for Maelstrom in one file: a JSON loop, a hand-written driver of the real Raft core,
 * an injected state machine, and `/metrics`. docs/learn/guide/building-a-node.md walks through it.
 *
 * It is linearizable under partitions. Unlike bin/lin-kv, it leaves out:
 *
 * - A disk. A restarted node has forgotten its vote and log, so do not use `--nemesis kill`.
 * - Snapshots. The log grows without limit.
 * - Retries, sessions and deadlines. If a message is lost, the client times out. A duplicated
 *   request would be applied twice, but Maelstrom duplicates nothing.
 * - Validation. A malformed line crashes the node.
 * - Batching and relaying, which are not part of Raft.
 */

import { randomInt } from 'node:crypto';
import { createServer } from 'node:http';
import { parseArgs } from 'node:util';
import {
  type Json,
  type KeyValueCommand,
  KeyValueMachine,
  type KeyValueQuery,
  type KeyValueResult,
  type StateMachine,
} from 'raftwright/machine';
import {
  asRequestId,
  type Effect,
  type Input,
  type Message,
  membershipOf,
  type NodeId,
  Raft,
  type Refusal,
  type RequestId,
} from 'raftwright/raft';

type Outcome<Result> = { readonly result: Result } | { readonly refusal: Refusal };

/** Feeds inputs to the core and executes its effects. It knows nothing of Maelstrom or of keys. */
class Driver<Command, Query, Result> {
  readonly core: Raft<Command>;
  readonly #machine: StateMachine<Command, Query, Result, unknown>;
  readonly #send: (message: Message<Command>) => void;
  readonly #pending = new Map<RequestId, (outcome: Outcome<Result>) => void>();
  readonly #queries = new Map<RequestId, Query>();
  #nextRequestId = 1;

  constructor(
    core: Raft<Command>,
    machine: StateMachine<Command, Query, Result, unknown>,
    send: (message: Message<Command>) => void,
  ) {
    this.core = core;
    this.#machine = machine;
    this.#send = send;
    setInterval(() => this.step({ kind: 'tick' }), 10);
  }

  propose(command: Command, done: (outcome: Outcome<Result>) => void): void {
    const requestId = asRequestId(this.#nextRequestId++);
    this.#pending.set(requestId, done);
    this.step({ kind: 'propose', requestId, command, bytes: JSON.stringify(command).length });
  }

  read(query: Query, done: (outcome: Outcome<Result>) => void): void {
    const requestId = asRequestId(this.#nextRequestId++);
    this.#pending.set(requestId, done);
    this.#queries.set(requestId, query);
    this.step({ kind: 'read', requestId, consistency: 'linearizable' });
  }

  step(input: Input<Command>): void {
    this.core.step(input);
    // Inputs that arrive together are drained together, so their entries share a message.
    queueMicrotask(() => this.#drain());
  }

  #drain(): void {
    for (let effects = this.core.drain(); effects.length > 0; effects = this.core.drain()) {
      for (const effect of effects) this.#execute(effect);
    }
  }

  #execute(effect: Effect<Command>): void {
    switch (effect.kind) {
      case 'send':
        return this.#send(effect.message);
      case 'persist':
        // A real driver writes term, vote and entries here, and continues only after fsync.
        for (const message of effect.messages) this.#send(message);
        return this.core.step({ kind: 'persisted', token: effect.token });
      case 'apply':
        for (const [at, entry] of effect.entries.entries()) {
          if (entry.kind === 'command') {
            const result = this.#machine.apply(entry.command);
            // Only the node that has proposed an entry has a request for it.
            const requestId = effect.requestIds[at];
            if (requestId) this.#settle(requestId, { result });
          }
          this.core.step({ kind: 'applied', index: entry.index });
        }
        return;
      case 'readReady': {
        // Earlier effects have applied everything up to the read index.
        const query = this.#queries.get(effect.requestId) as Query;
        return this.#settle(effect.requestId, { result: this.#machine.query(query) });
      }
      case 'refuse':
        return this.#settle(effect.requestId, { refusal: effect.refusal });
      case 'takeSnapshot':
        // The core then keeps its whole log, so the other snapshot effects never occur.
        return this.core.step({ kind: 'snapshotFailed', index: effect.snapshot.index });
      case 'roleChange':
        return console.error(`${effect.role} in term ${effect.term}`);
    }
  }

  #settle(id: RequestId, outcome: Outcome<Result>): void {
    this.#pending.get(id)?.(outcome);
    this.#pending.delete(id);
    this.#queries.delete(id);
  }
}

type Request = { readonly msg_id: number; readonly key: Json } & (
  | { readonly type: 'read' }
  | { readonly type: 'write'; readonly value: Json }
  | { readonly type: 'cas'; readonly from: Json; readonly to: Json }
);

const { values: flags } = parseArgs({ options: { 'metrics-port': { type: 'string' } } });
let driver: Driver<KeyValueCommand, KeyValueQuery, KeyValueResult>;

function send(dest: string, body: object): void {
  console.log(JSON.stringify({ src: driver.core.view.id, dest, body }));
}

/** Connects the parts, once `init` has named the cluster. */
function start(id: NodeId, nodes: readonly NodeId[]): void {
  const options = { id, membership: membershipOf(nodes), seed: randomInt(2 ** 32) };
  driver = new Driver(Raft.create(options), new KeyValueMachine(), (message) =>
    send(message.to, { type: 'raft', message }),
  );
  if (flags['metrics-port']) serveMetrics(Number(flags['metrics-port']) + nodes.indexOf(id));
}

/** Parse, submit, reply. A follower forwards commands, and the leader replies to the client. */
function handle(client: string, request: Request, mayForward: boolean): void {
  const done = (outcome: Outcome<KeyValueResult>): void => {
    const refusal = 'refusal' in outcome ? outcome.refusal : null;
    if (mayForward && refusal?.kind === 'notLeader' && refusal.leader !== null) {
      return send(refusal.leader, { type: 'forward', client, request });
    }
    send(client, { ...toReply(request, outcome), in_reply_to: request.msg_id });
  };
  const { key } = request;
  switch (request.type) {
    case 'read':
      return driver.read({ kind: 'read', key }, done);
    case 'write':
      return driver.propose({ kind: 'write', key, value: request.value }, done);
    case 'cas': {
      const { from, to } = request;
      return driver.propose({ kind: 'cas', key, from, to, createIfNotExists: false }, done);
    }
  }
}

function toReply(request: Request, outcome: Outcome<KeyValueResult>): object {
  if ('refusal' in outcome) {
    // Error 11 promises that the operation never takes effect. Error 0 promises nothing.
    return { type: 'error', code: outcome.refusal.definite ? 11 : 0, text: outcome.refusal.kind };
  }
  switch (outcome.result.kind) {
    case 'value':
      return { type: 'read_ok', value: outcome.result.value };
    case 'written':
      return { type: `${request.type}_ok` };
    case 'absent':
      return { type: 'error', code: 20, text: 'key does not exist' };
    case 'mismatch':
      return { type: 'error', code: 22, text: 'key has another value' };
  }
}

/** Serves three gauges in the text format of Prometheus. */
function serveMetrics(port: number): void {
  const server = createServer((request, response) => {
    if (request.url !== '/metrics') return response.writeHead(404).end();
    const { currentTerm, role, commitIndex } = driver.core.status();
    response.setHeader('Content-Type', 'text/plain; version=0.0.4');
    response.write(`raft_term ${currentTerm}\n`);
    response.write(`raft_is_leader ${role === 'leader' ? 1 : 0}\n`);
    return response.end(`raft_commit_index ${commitIndex}\n`);
  });
  server.on('error', (error) => console.error(`no metrics: ${error.message}`));
  server.listen(port, '127.0.0.1', () => console.error('metrics on %j', server.address()));
}

/** The JSON loop: each line of stdin is a message from a client or a peer. */
function onLine(line: string): void {
  const { src, body } = JSON.parse(line);
  if (body.type === 'init') {
    start(body.node_id, body.node_ids);
    return send(src, { type: 'init_ok', in_reply_to: body.msg_id });
  }
  // A peer may campaign before this node has received `init`.
  if (driver === undefined) return;
  if (body.type === 'raft') driver.step({ kind: 'receive', message: body.message });
  else if (body.type === 'forward') handle(body.client, body.request, false);
  else handle(src, body, true);
}

// Only a newline ends a message. node:readline would also split at U+2028, which a string may contain.
let rest = '';
process.stdin.setEncoding('utf8').on('end', process.exit);
process.stdin.on('data', (chunk: string) => {
  const lines = (rest + chunk).split('\n');
  rest = lines.pop() ?? '';
  for (const line of lines) onLine(line);
});
