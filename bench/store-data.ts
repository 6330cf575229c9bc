/** The keys and values of the store's workloads. The same seed gives the same ones. */

import { createRandom, nextFraction, nextInteger, type Random } from '../src/raft/index.ts';

/** All keys begin with it. */
export const prefix = '/registry/pods/';

export const namespaces: readonly string[] = Array.from(
  { length: 40 },
  (_, at) => `${prefix}space-${String(at).padStart(2, '0')}/`,
);

/** The range of the sizes of values, in bytes. Sizes are uniform on a logarithmic scale. */
export type Sizes = readonly [least: number, most: number];

const fieldNames = [
  ...['annotations', 'spec', 'ownerReferences', 'uid', 'Ready', 'volumes'],
  ...['kubernetes.io/hostname', 'ports', 'f:name'],
];

/** Values are cut from one text. It is long, so that neighbouring values rarely overlap. */
const textBytes = 2 ** 23;

export class StoreData {
  readonly #random: Random;
  readonly #text: string;

  constructor(seed: number) {
    this.#random = createRandom(seed);
    // Recurring field names between random ids compress about as Kubernetes' objects do.
    const text = Buffer.alloc(textBytes);
    const name = (): string => this.oneOf(fieldNames);
    for (let at = 0; at < textBytes; ) {
      at += text.write(`${name()}.${name()}.${name()} ${this.#id()}\n`, at, 'latin1');
    }
    this.#text = text.toString('latin1');
  }

  /** @throws RangeError when there are no items */
  oneOf<Item>(items: readonly Item[]): Item {
    const item = items[nextInteger(this.#random, 0, items.length)];
    if (item === undefined) throw new RangeError('there are too few keys; raise SCALE');
    return item;
  }

  /** Keys in no order, in all namespaces. */
  keys(count: number): readonly string[] {
    return Array.from(
      { length: count },
      () => `${this.oneOf(namespaces)}pod-${this.#id()}-${this.#id()}`,
    );
  }

  value([least, most]: Sizes): string {
    const length = Math.floor(least * (most / least) ** nextFraction(this.#random));
    const start = nextInteger(this.#random, 0, textBytes - length);
    return this.#text.slice(start, start + length);
  }

  #id(): string {
    return nextInteger(this.#random, 0, 2 ** 32)
      .toString(16)
      .padStart(8, '0');
  }
}
