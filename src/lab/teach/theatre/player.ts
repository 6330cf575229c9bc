/** Autoplay: runs the remaining steps of a script, and then lets the cluster run by itself. */

/** Autoplay timing: the duration of a message animation, the pause per step, and the reading time per character. */
export interface Pace {
  readonly waveMs: number;
  readonly stepMs: number;
  readonly letterMs: number;
}

export const paces: { readonly slow: Pace; readonly normal: Pace; readonly fast: Pace } = {
  slow: { waveMs: 1000, stepMs: 2600, letterMs: 50 },
  normal: { waveMs: 650, stepMs: 1300, letterMs: 30 },
  fast: { waveMs: 280, stepMs: 350, letterMs: 0 },
};

export class Player {
  readonly #next: () => Promise<string | null>;
  readonly #onChange: () => void;
  #isPlaying = false;
  #timer = 0;
  pace: Pace = paces.normal;

  /** @param next plays one step and resolves to its narration text, or to null if there are no more steps */
  constructor(next: () => Promise<string | null>, onChange: () => void) {
    this.#next = next;
    this.#onChange = onChange;
  }

  get isPlaying(): boolean {
    return this.#isPlaying;
  }

  toggle(): void {
    if (this.#isPlaying) this.stop();
    else this.#start();
  }

  #start(): void {
    this.#isPlaying = true;
    this.#onChange();
    void this.#playStep();
  }

  stop(): void {
    if (!this.#isPlaying) return;
    this.#isPlaying = false;
    clearTimeout(this.#timer);
    this.#onChange();
  }

  async #playStep(): Promise<void> {
    const narration = await this.#next();
    if (!this.#isPlaying) return;
    if (narration === null) return this.stop();
    const { stepMs, letterMs } = this.pace;
    this.#timer = setTimeout(() => void this.#playStep(), stepMs + letterMs * narration.length);
  }
}
