/**
 * The ports at which a member serves clients. A port that the system has chosen stays the same while the process runs,
 * so that clients find the member again after a repair.
 */

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { wildcardHost } from '../../../common/socket-address.ts';
import { type Binding, bindingsOf, hasEphemeralPort, withPort } from '../config/urls.ts';

export class ClientPorts {
  readonly #bindings: readonly Binding[];
  readonly #chosen = new Map<string, number>();

  constructor(urls: readonly string[]) {
    this.#bindings = bindingsOf(urls);
  }

  /** Where to listen. The chosen ports appear in the socket addresses, but not in the URLs. */
  get bindings(): Binding[] {
    return this.#bindings.map(({ url, address, ...rest }) => ({
      ...rest,
      url,
      address: { ...address, port: this.#chosen.get(url) ?? address.port },
    }));
  }

  /** The addresses for clients, with the chosen ports. */
  get urls(): string[] {
    return this.#bindings.map(({ url }) => withPort(url, this.#chosen.get(url) ?? 0));
  }

  record(url: string, port: number): void {
    if (hasEphemeralPort(url) && port > 0) this.#chosen.set(url, port);
  }

  /** Picks free ports now for URLs with port 0, although the member starts listening only later. */
  async choose(): Promise<void> {
    for (const { url, address } of this.#bindings) {
      if (!hasEphemeralPort(url) || this.#chosen.has(url)) continue;
      const server = createServer().listen(
        0,
        address.host === wildcardHost ? undefined : address.host,
      );
      await once(server, 'listening');
      this.record(url, (server.address() as AddressInfo).port);
      await once(server.close(), 'close');
    }
  }
}
