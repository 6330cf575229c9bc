/** Input and output of a node, as docs/learn/course/wire.md describes them. Contains no Raft logic. */

/** Your node's interface to the network, the disk and randomness. */
export class Wire {
  #hasDisk;
  #counter;
  #lastId;

  constructor(init) {
    /** The name of this node, such as `n1`. */
    this.id = init.node_id;
    /** The names of the other nodes. */
    this.peers = init.node_ids.filter((name) => name !== this.id);
    /** The state saved before the last restart; `{}` at first. */
    this.saved = init.saved ?? {};
    this.#hasDisk = init.virtual_time;
    this.#counter = (init.seed ?? Math.random() * 2 ** 31) | 0;
    // A late answer to a request from before a restart must not match a new request.
    this.#lastId = Math.floor(this.random() * 1000) * 1_000_000;
  }

  /** A number from 0 up to 1. Under the grader, each run gets the same numbers. */
  random() {
    // A counter, scrambled by the finalizer of MurmurHash3.
    this.#counter = (this.#counter + 0x9e3779b9) | 0;
    let bits = Math.imul(this.#counter ^ (this.#counter >>> 16), 0x85ebca6b);
    bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
    return ((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32;
  }

  /** Sends a request, and returns the `msg_id` that it was given. */
  send(dest, body) {
    this.#emit(dest, { ...body, msg_id: ++this.#lastId });
    return this.#lastId;
  }

  /** Sends the answer to a request. `request` is the whole message. */
  reply(request, body) {
    this.#emit(request.src, { ...body, in_reply_to: request.body.msg_id });
  }

  /** Persists the fields of this object atomically. Other saved fields are unchanged. */
  save(state) {
    if (this.#hasDisk) this.#emit('disk', { type: 'save', state });
  }

  #emit(dest, body) {
    process.stdout.write(`${JSON.stringify({ src: this.id, dest, body })}\n`);
  }
}

/** Runs the node that `create(wire)` returns, until stdin ends. Only one call runs at a time. */
export function run(create) {
  let wire = null;
  let node = null;
  /** The wall-clock start time, or null if ticks arrive as messages. */
  let start = null;
  let lastTick = 0;
  const catchUp = () => {
    if (start === null) return;
    const now = Math.floor((performance.now() - start) / 10) * 10;
    if (now > lastTick) node.onTick(now);
    lastTick = now;
  };
  setInterval(catchUp, 10).unref();
  const receive = (line) => {
    catchUp();
    const message = JSON.parse(line);
    const { body } = message;
    if (body.type === 'init') {
      wire = new Wire(body);
      wire.reply(message, { type: 'init_ok' });
      node = create(wire);
      if (!body.virtual_time) start = performance.now();
    } else if (body.type === 'sync') wire.reply(message, { type: 'sync_ok' });
    else if (body.type === 'tick') node.onTick(body.now);
    // A message before `init` is dropped, as a network may do.
    else node?.onMessage(message);
  };
  // Only a newline ends a message. node:readline would also split at U+2028, which a string may contain.
  let rest = '';
  process.stdin.setEncoding('utf8').on('data', (chunk) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop();
    for (const line of lines) receive(line);
  });
}
