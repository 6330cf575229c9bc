/** Encodes blocks of header fields (HPACK, RFC 7541), without the Huffman code. */

import { defaultTableBytes, fieldOf, type Headers, HeaderTable } from './header-table.ts';

/** Headers whose values vary too much to be worth adding to the dynamic table. */
const changing: ReadonlySet<string> = new Set([
  'content-length',
  'grpc-message',
  'grpc-timeout',
  'token',
]);

export class HeaderEncoder {
  readonly #table = new HeaderTable();
  /** Caches encoded blocks that consist only of table indices. They are valid until the table changes. */
  #known = new WeakMap<Headers, Uint8Array>();
  /** The smallest size of the table since the last block; null if it has not changed. */
  #smallest: number | null = null;
  #bytes: number[] = [];

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. */
  resize(maxBytes: number): void {
    const size = Math.min(maxBytes, defaultTableBytes);
    if (size === this.#table.maxBytes) return;
    this.#table.resize(size);
    this.#known = new WeakMap();
    this.#smallest = Math.min(this.#smallest ?? size, size);
  }

  encode(headers: Headers): Uint8Array {
    const known = this.#known.get(headers);
    if (known !== undefined) return known;
    const smallest = this.#smallest;
    const { maxBytes } = this.#table;
    this.#bytes = [];
    // Signal the smallest size and the final size, so that the peer evicts the same entries. (RFC 7541, section 4.2)
    if (smallest !== null && smallest < maxBytes) this.#integer(0x20, 5, smallest);
    if (smallest !== null) this.#integer(0x20, 5, maxBytes);
    this.#smallest = null;
    for (let at = 0; at < headers.length; at += 2) {
      this.#field(headers[at] as string, headers[at + 1] as string);
    }
    const block = Uint8Array.from(this.#bytes);
    if (smallest === null && 2 * block.length === headers.length) this.#known.set(headers, block);
    return block;
  }

  #field(name: string, value: string): void {
    const index = this.#table.find(name, value);
    if (index > 0) return this.#integer(0x80, 7, index);
    const isAdded = !changing.has(name) && value.length < 256;
    const nameIndex = this.#table.findName(name);
    if (isAdded) this.#integer(0x40, 6, nameIndex);
    else this.#integer(0, 4, nameIndex);
    if (nameIndex === 0) this.#text(name);
    this.#text(value);
    if (!isAdded) return;
    this.#table.add(fieldOf(name, value));
    this.#known = new WeakMap();
  }

  #integer(mark: number, bits: number, value: number): void {
    const most = (1 << bits) - 1;
    if (value < most) return void this.#bytes.push(mark | value);
    this.#bytes.push(mark | most);
    let rest = value - most;
    for (; rest > 127; rest >>>= 7) this.#bytes.push((rest & 127) | 128);
    this.#bytes.push(rest);
  }

  #text(text: string): void {
    this.#integer(0, 7, text.length);
    for (let at = 0; at < text.length; at++) this.#bytes.push(text.charCodeAt(at) & 255);
  }
}
