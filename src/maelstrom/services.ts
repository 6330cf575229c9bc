/**
 * Clients for the services that Maelstrom runs in addition to the nodes (its documentation,
 * "Services").
 */

import { checkOptionalOptions } from '../common/options.ts';
import type { Json } from '../machine/json.ts';
import { errorCodes, RpcError } from './errors.ts';
import type { MaelstromNode } from './node.ts';
import { type RpcOptions, rpcOptionKinds } from './rpcs.ts';

/**
 * A key-value service. `lin-kv` is linearizable. `seq-kv` is sequentially consistent: a read may
 * be stale, but each client sees a consistent order. `lww-kv` is eventually consistent: the last
 * write wins.
 */
export class KeyValueService {
  readonly #node: MaelstromNode;
  readonly #name: 'lin-kv' | 'seq-kv' | 'lww-kv';

  constructor(node: MaelstromNode, name: 'lin-kv' | 'seq-kv' | 'lww-kv') {
    this.#node = node;
    this.#name = name;
  }

  /** Reads a key. Rejects with error code 20 if the key does not exist. */
  async read(key: Json, options?: RpcOptions): Promise<Json> {
    const reply = await this.#node.rpc(this.#name, { type: 'read', key }, options);
    return reply['value'] ?? null;
  }

  /** Sets a key. Rejects as `MaelstromNode.rpc` does. */
  async write(key: Json, value: Json, options?: RpcOptions): Promise<void> {
    await this.#node.rpc(this.#name, { type: 'write', key, value }, options);
  }

  /**
   * Compares and sets a key. Rejects with error code 20 if the key does not exist, or 22 if its value is not `from`.
   */
  async cas(
    key: Json,
    from: Json,
    to: Json,
    options: RpcOptions & { readonly createIfNotExists?: boolean } = {},
  ): Promise<void> {
    checkOptionalOptions('cas', options, { createIfNotExists: 'boolean', ...rpcOptionKinds });
    const { createIfNotExists = false, ...rpcOptions } = options;
    const body = { type: 'cas', key, from, to, create_if_not_exists: createIfNotExists };
    await this.#node.rpc(this.#name, body, rpcOptions);
  }
}

/** The timestamp oracle `lin-tso`. Each timestamp is greater than all earlier ones. */
export class TimestampService {
  readonly #node: MaelstromNode;

  constructor(node: MaelstromNode) {
    this.#node = node;
  }

  /**
   * Returns the next timestamp.
   *
   * @throws RpcError as `MaelstromNode.rpc` does, and with code 13 when the reply has no timestamp
   */
  async next(options?: RpcOptions): Promise<number> {
    const { ts } = await this.#node.rpc('lin-tso', { type: 'ts' }, options);
    if (typeof ts !== 'number')
      throw new RpcError(errorCodes.crash, 'the reply from lin-tso has no timestamp');
    return ts;
  }
}
