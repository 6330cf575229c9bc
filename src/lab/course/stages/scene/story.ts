/** Records a check, and picks the few happenings that explain a mistake. */

import type { Message } from '../../program.ts';
import type { Happening } from '../../stage.ts';

/** How many messages a long story keeps of its beginning, and of its end. */
const firstMessages = 4;
const lastMessages = 10;
const maxLines = 4000;

interface Line {
  readonly happening: Happening;
  /** A request that repeats the last one on its link, or the answer to such a request. */
  readonly isRoutine: boolean;
}

export class Story {
  readonly #lines: Line[] = [];
  readonly #lastOnLink = new Map<string, { readonly text: string; readonly isRepeated: boolean }>();

  /** A place to `rewind` to. */
  get length(): number {
    return this.#lines.length;
  }

  /** Forgets what has happened since the story had this length. */
  rewind(length: number): void {
    this.#lines.splice(length);
    this.#lastOnLink.clear();
  }

  add(happening: Happening): void {
    const isRoutine = happening.kind === 'message' && this.#repeats(happening.message);
    this.#lines.push({ happening, isRoutine });
    // News repeats nothing: after a remark, the next message on each link is told.
    if (happening.kind !== 'message') this.#lastOnLink.clear();
    if (this.#lines.length > maxLines) this.#lines.splice(maxLines / 4, maxLines / 2);
  }

  #repeats({ src, dest, body }: Message): boolean {
    if (!/^(AppendEntries|RequestVote|PreVote)/.test(body.type)) return false;
    const link = `${src} ${dest} ${body.type}`;
    const text = JSON.stringify({ ...body, msg_id: 0, in_reply_to: 0 });
    const request = this.#lastOnLink.get(`${dest} ${src} ${body.type.replace('Result', '')}`);
    const isRepeated =
      this.#lastOnLink.get(link)?.text === text &&
      (!body.type.endsWith('Result') || request?.isRepeated === true);
    this.#lastOnLink.set(link, { text, isRepeated });
    return isRepeated;
  }

  /**
   * The story without routine, in which each message takes a millisecond.
   *
   * @param others peers whose messages do not matter
   */
  tell(others: readonly string[]): Happening[] {
    const matters = ({ src, dest }: Message): boolean =>
      !others.includes(src) && !others.includes(dest);
    // The end is told even if it is routine: a request, and its answer.
    const kept = this.#lines
      .filter(({ isRoutine }, at) => !isRoutine || at >= this.#lines.length - 2)
      .map(({ happening }) => happening)
      .filter((happening) => happening.kind !== 'message' || matters(happening.message));
    const messages = kept.filter(({ kind }) => kind === 'message');
    const cut =
      messages.length > firstMessages + lastMessages + 2
        ? messages.slice(firstMessages, -lastMessages)
        : [];
    let atMs = 0;
    return kept.flatMap((happening): Happening[] => {
      const startMs = Math.max(atMs, happening.atMs);
      if (happening === cut[0]) {
        return [{ kind: 'remark', atMs: startMs, text: `${cut.length} messages are left out.` }];
      }
      if (cut.includes(happening)) return [];
      atMs = startMs;
      if (happening.kind !== 'message') return [{ ...happening, atMs }];
      atMs += 1;
      return [
        { ...happening, atMs: startMs, arrivesMs: happening.arrivesMs === null ? null : atMs },
      ];
    });
  }
}
