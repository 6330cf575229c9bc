/** Writes a node's metric samples to a file. Writes are unbuffered, because tests stop their nodes with SIGKILL. */

import { appendFileSync, closeSync, fstatSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import { messageOf } from '../../common/message-of.ts';
import { makeDirectories } from '../../persistence/disk/make-directories.ts';
import type { MaelstromNode } from '../node.ts';

type Writer = Pick<MaelstromNode, 'id' | 'log'>;

type State =
  | { readonly kind: 'waiting'; readonly lines: string[] }
  | { readonly kind: 'open'; readonly descriptor: number; readonly node: Writer }
  | { readonly kind: 'discarding' };

export function samplePath(folder: string, node: string, suffix = '.jsonl'): string {
  return join(folder, fileName(node) + suffix);
}

/** Appends samples to a file, and never throws. The first failure is logged, and the node continues without samples. */
export class SampleFile {
  #state: State = { kind: 'waiting', lines: [] };
  readonly #suffix: string | undefined;

  /** @param suffix what follows the node's ID in the file name */
  constructor(suffix?: string) {
    this.#suffix = suffix;
  }

  /** Appends a line to the file. Lines are buffered in memory until `open` or `discard` is called. */
  append(line: string): void {
    const state = this.#state;
    if (state.kind === 'waiting') state.lines.push(line);
    if (state.kind !== 'open') return;
    this.#attempt(state.node, () => appendFileSync(state.descriptor, line));
  }

  /** Opens the file for appending, so that a restarted node keeps its earlier samples. */
  open(folder: string, node: Writer): void {
    const waiting = this.#state.kind === 'waiting' ? this.#state.lines : [];
    this.#attempt(node, () => {
      const path = samplePath(folder, node.id, this.#suffix);
      makeDirectories(folder);
      const descriptor = openSync(path, 'a');
      this.#state = { kind: 'open', descriptor, node };
      // Start on a new line, because the node's previous process may have been killed in the middle of a line.
      if (fstatSync(descriptor).size > 0) waiting.unshift('\n');
      appendFileSync(descriptor, waiting.join(''));
      if (this.#suffix === undefined) node.log(`samples in ${path}`);
    });
  }

  discard(): void {
    const state = this.#state;
    this.#state = { kind: 'discarding' };
    if (state.kind === 'open') this.#attempt(state.node, () => closeSync(state.descriptor));
  }

  #attempt(node: Writer, action: () => void): void {
    try {
      action();
    } catch (error) {
      node.log(`cannot write metric samples: ${messageOf(error)}`);
      this.discard();
    }
  }
}
