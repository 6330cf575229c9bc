/** A single-node lin-kv cluster in a child process, and a client that tracks sent and acknowledged writes. */

import { Child, longTimeoutFlags, repositoryFile } from '../../support/process.ts';

export class KeyValueClient {
  /** By key: the greatest value that was sent, and the greatest that was acknowledged. */
  readonly sent: Map<number, number> = new Map();
  readonly acknowledged: Map<number, number> = new Map();
  acknowledgements = 0;
  #nextValue = 1;

  nextWrite(key: number): number {
    const value = this.#nextValue++;
    this.sent.set(key, value);
    return value;
  }

  recordAcknowledged(key: number, value: number): void {
    this.acknowledgements++;
    this.acknowledged.set(key, Math.max(value, this.acknowledged.get(key) ?? 0));
  }

  /** Checks a key's final value against the writes that were sent and acknowledged. Returns the problem, or null. */
  checkValue(key: number, found: number): string | null {
    const min = this.acknowledged.get(key) ?? 0;
    const max = this.sent.get(key) ?? 0;
    if (found >= min && found <= max) return null;
    return `key ${key} is ${found}; ${min} was acknowledged, and ${max} was sent last`;
  }
}

interface Reply {
  readonly type: string;
  readonly in_reply_to: number;
  readonly value?: number;
  readonly code?: number;
  readonly text?: string;
}

export class LinKvProcess {
  readonly child: Child;
  readonly #client: KeyValueClient;
  #nextId = 1;
  #seen = 0;
  readonly #waiting = new Map<number, (reply: Reply) => void>();

  constructor(directory: string, client: KeyValueClient, env: Record<string, string> = {}) {
    this.#client = client;
    const args = [...longTimeoutFlags, '--data-dir', directory];
    this.child = new Child(repositoryFile('bin/lin-kv'), args, env);
    this.child.process.stdout.on('data', () => this.#readReplies());
  }

  #readReplies(): void {
    const { lines } = this.child;
    for (const line of lines.slice(this.#seen)) {
      const { body } = JSON.parse(line) as { readonly body: Reply };
      this.#waiting.get(body.in_reply_to)?.(body);
      this.#waiting.delete(body.in_reply_to);
    }
    this.#seen = lines.length;
  }

  /** The reply; null when the process ends without one. */
  request(type: string, fields: object): Promise<Reply | null> {
    const id = this.#nextId++;
    const body = { ...fields, type, msg_id: id };
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      void this.child.ended.then(() => resolve(null));
      this.child.write(`${JSON.stringify({ src: 'c1', dest: 'n1', body })}\n`);
    });
  }

  init(): Promise<Reply | null> {
    return this.request('init', { node_id: 'n1', node_ids: ['n1'] });
  }

  /** Writes the next value; false when it was not acknowledged. */
  async write(key: number): Promise<boolean> {
    const value = this.#client.nextWrite(key);
    const reply = await this.request('write', { key, value });
    if (reply?.type !== 'write_ok') return false;
    this.#client.recordAcknowledged(key, value);
    return true;
  }

  /** Checks the node's data. Returns the first problem, or null. */
  async checkKeys(keys: readonly number[]): Promise<string | null> {
    for (const key of keys) {
      const reply = await this.request('read', { key });
      if (reply?.type !== 'read_ok' && reply?.code !== 20) {
        return `key ${key} cannot be read: ${JSON.stringify(reply)} ${this.child.stderr}`;
      }
      const fault = this.#client.checkValue(key, reply.value ?? 0);
      if (fault !== null) return fault;
    }
    return null;
  }

  kill(): Promise<unknown> {
    this.child.process.kill('SIGKILL');
    return this.child.ended;
  }
}
