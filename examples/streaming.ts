/** A state machine that writes and restores its snapshot in parts, while the node keeps applying commands. */

import { type Assembler, bytesFormat } from 'raftwright';
import { simulate } from 'raftwright/simulator';

const pageBytes = 64;
const pageCount = 4;

/** One-byte counters in pages. A command increments the counter at an address. */
class Counters {
  #pages = Array.from({ length: pageCount }, () => new Uint8Array(pageBytes));

  apply(address: number): number {
    // Copy on write, because an open snapshot may still need the old page.
    const number = Math.floor(address / pageBytes);
    const page = Uint8Array.from(this.#pages[number] ?? []);
    page[address % pageBytes] = this.query(address) + 1;
    this.#pages[number] = page;
    return this.query(address);
  }

  query(address: number): number {
    return this.#pages[Math.floor(address / pageBytes)]?.[address % pageBytes] ?? 0;
  }

  *snapshotParts(): Iterable<Uint8Array> {
    // Capture the state before the first yield. `yield* this.#pages` would include later commands.
    const pages = [...this.#pages];
    yield* pages;
  }

  restoreParts(): Assembler<Uint8Array, void> {
    const pages = Array.from({ length: pageCount }, () => new Uint8Array(pageBytes));
    this.#pages = pages;
    let address = 0;
    const write = (byte: number): void => {
      pages[Math.floor(address / pageBytes)]?.set([byte], address % pageBytes);
      address++;
    };
    return { add: (part) => part.forEach(write), finish() {} };
  }

  snapshot(): Uint8Array {
    return Buffer.concat(this.#pages);
  }

  restore(bytes: Uint8Array): void {
    this.restoreParts().add(bytes);
  }
}

const { violation } = await simulate({
  seed: 1,
  machine: () => new Counters(),
  snapshotFormat: bytesFormat,
  workload: (random) => ({
    kind: 'command',
    command: Math.floor(random() * pageCount * pageBytes),
  }),
  plan: { faultyMs: 2000 },
});
console.log(violation?.rule ?? 'the parts of every snapshot add up to one state');
