/**
 * All messages that were ever sent. A network may lose, repeat, delay and reorder messages, but
 * not invent or change them. In the published TLA+ specification this is the bag `messages`.
 */

import { fingerprintOfMessage } from './fingerprint.ts';
import type { MessageView } from './message-view.ts';
import { assertRule } from './violation.ts';

export class SentMessages {
  readonly #generationSize: number;
  #recent = new Set<number>();
  #recentTerm = -1;
  #older = new Set<number>();
  #olderTerm = -1;
  /**
   * The highest term of any evicted message record. Messages up to this term cannot be verified, and are assumed to
   * have been sent.
   */
  #forgottenTerm = -1;

  /** @param generationSize the minimum number of sent messages to remember; at most twice as many are kept */
  constructor(generationSize: number = 1 << 19) {
    this.#generationSize = generationSize;
  }

  send(message: MessageView): void {
    this.#recent.add(fingerprintOfMessage(message));
    if (message.term > this.#recentTerm) this.#recentTerm = message.term;
    if (this.#recent.size < this.#generationSize) return;
    this.#forgottenTerm = Math.max(this.#forgottenTerm, this.#olderTerm);
    this.#older = this.#recent;
    this.#olderTerm = this.#recentTerm;
    this.#recent = new Set();
    this.#recentTerm = -1;
  }

  receive(node: string, message: MessageView): void {
    assertRule(message.to === node, node, 'a message reaches the node it was sent to', message.to);
    const fingerprint = fingerprintOfMessage(message);
    if (this.#recent.has(fingerprint) || this.#older.has(fingerprint)) return;
    const rule = 'the network delivers only what was sent, as it was sent';
    assertRule(message.term <= this.#forgottenTerm, node, rule, message.kind, message.from);
  }
}
