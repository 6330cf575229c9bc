/** Input and output of a node, as docs/learn/course/wire.md describes them. Contains no Raft logic. */

/** The fields common to all message bodies. Describe your own bodies as a union of types that extend it. */
export interface Body {
  readonly type: string;
  readonly msg_id?: number;
  readonly in_reply_to?: number;
}

export interface Message<B extends Body = Body> {
  readonly src: string;
  readonly dest: string;
  readonly body: B;
}

/** Your node's interface to the network, the disk and randomness. */
export interface Wire {
  /** The name of this node, such as `n1`. */
  readonly id: string;
  /** The names of the other nodes. */
  readonly peers: readonly string[];
  /** The state saved before the last restart; `{}` at first. */
  readonly saved: { readonly [field: string]: unknown };
  /** A number from 0 up to 1. Under the grader, each run gets the same numbers. */
  random(): number;
  /** Sends a request, and returns the `msg_id` that it was given. */
  send<B extends Body>(dest: string, body: B): number;
  /** Sends the answer to a request. */
  reply<B extends Body>(request: Message, body: B): void;
  /** Persists these fields atomically. Other saved fields are unchanged. */
  save(state: object): void;
}

/** Your node. Only one call runs at a time. */
export interface Node {
  onMessage(message: Message): void;
  /** Called every 10 ms, with the milliseconds since the node was created. */
  onTick(now: number): void;
}

interface Init extends Body {
  readonly node_id: string;
  readonly node_ids: readonly string[];
  readonly virtual_time?: boolean;
  readonly seed?: number;
  readonly saved?: Wire['saved'];
}

/** Runs a node on stdin and stdout, until stdin ends. */
export function run(create: (wire: Wire) => Node): void {
  let catchUp = (): void => {};
  const receive = connect(
    create,
    (line) => process.stdout.write(`${line}\n`),
    (node) => {
      const start = performance.now();
      let last = 0;
      catchUp = () => {
        const now = Math.floor((performance.now() - start) / 10) * 10;
        if (now > last) node.onTick(now);
        last = now;
      };
      setInterval(catchUp, 10).unref();
    },
  );
  // Only a newline ends a message. node:readline would also split at U+2028, which a string may contain.
  let rest = '';
  process.stdin.setEncoding('utf8').on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      catchUp();
      receive(line);
    }
  });
}

/**
 * Connects a node to any input and output, for example those of a test.
 *
 * @param write takes each line of output
 * @param startClock is called if no ticks will come as messages
 * @returns the function that takes each line of input
 */
export function connect(
  create: (wire: Wire) => Node,
  write: (line: string) => void,
  startClock: (node: Node) => void = () => {},
): (line: string) => void {
  let running: { readonly wire: Wire; readonly node: Node } | null = null;
  return (line) => {
    const message: Message<Init & { readonly now: number }> = JSON.parse(line);
    const { body } = message;
    if (body.type === 'init') {
      const wire = wireOf(body, write);
      wire.reply(message, { type: 'init_ok' });
      running = { wire, node: create(wire) };
      if (!body.virtual_time) startClock(running.node);
    } else if (body.type === 'sync') running?.wire.reply(message, { type: 'sync_ok' });
    else if (body.type === 'tick') running?.node.onTick(body.now);
    // A message before `init` is dropped, as a network may do.
    else running?.node.onMessage(message);
  };
}

function wireOf(init: Init, write: (line: string) => void): Wire {
  const id = init.node_id;
  const emit = (dest: string, body: object): void => write(JSON.stringify({ src: id, dest, body }));
  const random = randomFrom(init.seed ?? Math.random() * 2 ** 31);
  // A late answer to a request from before a restart must not match a new request.
  let lastId = Math.floor(random() * 1000) * 1_000_000;
  return {
    id,
    peers: init.node_ids.filter((name) => name !== id),
    saved: init.saved ?? {},
    random,
    send(dest, body) {
      emit(dest, { ...body, msg_id: ++lastId });
      return lastId;
    },
    reply(request, body) {
      emit(request.src, { ...body, in_reply_to: request.body.msg_id });
    },
    save(state) {
      if (init.virtual_time) emit('disk', { type: 'save', state });
    },
  };
}

/** A counter, scrambled by the finalizer of MurmurHash3. */
function randomFrom(seed: number): () => number {
  let counter = seed | 0;
  return () => {
    counter = (counter + 0x9e3779b9) | 0;
    let bits = Math.imul(counter ^ (counter >>> 16), 0x85ebca6b);
    bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
    return ((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32;
  };
}
