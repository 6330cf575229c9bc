/**
 * A busy node sends each peer its greeting four times a second, and only a few numbers change. Among five nodes, that
 * would fill most of a shared link of 1 Mbit/s. So a greeting is sent as a delta: deflated (RFC 1951), with the
 * previous greeting of its connection as the dictionary.
 */

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { maxHelloBytes } from './tcp/hello.ts';

/** One end of one connection. It either encodes or decodes. */
export class GreetingChanges {
  #previous: { readonly dictionary?: Buffer } = {};

  encode(greeting: string): Uint8Array {
    const text = Buffer.from(greeting);
    const change = deflateRawSync(text, this.#previous);
    this.#previous = { dictionary: text };
    return change;
  }

  /** @throws Error when the change is malformed, or gives a greeting that no hello could hold */
  decode(change: Uint8Array): string {
    const text = inflateRawSync(change, { ...this.#previous, maxOutputLength: maxHelloBytes });
    this.#previous = { dictionary: text };
    return text.toString();
  }
}
