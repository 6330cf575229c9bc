import { messageOf } from './message-of.ts';

/** Tracks a node's shutdown: why it stopped, and when all its resources are closed. */
export class Shutdown {
  reason: string | null = null;
  hasBegun = false;
  readonly #end = Promise.withResolvers<string | null>();
  readonly ended: Promise<string | null> = this.#end.promise;

  /** Records why the replica has stopped. */
  note(reason: string): void {
    this.reason ??= reason;
  }

  /** Closes the resources in order. A failure is recorded, and the remaining ones are still closed. */
  async end(closers: readonly (() => Promise<void> | undefined)[]): Promise<string | null> {
    this.hasBegun = true;
    for (const close of closers) {
      try {
        await close();
      } catch (error) {
        this.note(messageOf(error));
      }
    }
    this.#end.resolve(this.reason);
    return this.reason;
  }
}
