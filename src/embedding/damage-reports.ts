/** What a node says about damage to its files. */

import { damageText, type FileDamage } from '../storage/file-damage.ts';

/** A step from the discovery of damage to its end. */
export interface DamageEvent {
  /**
   * - `found`: a file is damaged. The message says whether the node heals itself, or what a person must do.
   * - `waiting`: the node waits for the consent of an intact majority. The message says what is missing.
   * - `setAside`: the node has moved its files, and gets a new copy from the others.
   * - `healed`: the damage is over.
   * - `repaired`: the node has written a small damaged file again from memory. Nothing else follows.
   *
   * Later versions may add kinds.
   */
  readonly kind: 'found' | 'waiting' | 'setAside' | 'healed' | 'repaired';
  /** The damaged file, with the position in it if that is known. From `setAside` on, the folder with the old files. */
  readonly where: string;
  /** For a log. */
  readonly message: string;
}

/** Reports each step once. */
export class DamageReports {
  /** The last step; null while the node is intact. */
  current: DamageEvent | null = null;
  readonly #onEvent: (event: DamageEvent) => void;
  /** The message of the last `found`. A node finds the same damage again whenever it tries to start. */
  #found: string | null = null;

  constructor(onEvent: (event: DamageEvent) => void) {
    this.#onEvent = onEvent;
  }

  found({ where }: FileDamage, message: string): void {
    if (message === this.#found) return;
    this.#found = message;
    this.#report({ kind: 'found', where, message });
  }

  waiting(damage: FileDamage, obstacle: string): void {
    const message =
      `${damageText(damage)}. This node waits for the consent of an intact majority to heal: ${obstacle}. ` +
      'Start the other nodes. If no majority is intact, keep all files, and see docs/library/damage.md';
    if (message !== this.current?.message)
      this.#report({ kind: 'waiting', where: damage.where, message });
  }

  setAside(folder: string): void {
    this.#found = null;
    const message = `this node has moved its damaged files to ${folder}, and gets a new copy from the others`;
    this.#report({ kind: 'setAside', where: folder, message });
  }

  healed(): void {
    if (this.current === null) return;
    const { kind, where } = this.current;
    const how =
      kind === 'setAside' ? `The damaged files are in ${where}` : `${where} can be read again`;
    this.current = null;
    this.#found = null;
    this.#onEvent({ kind: 'healed', where, message: `this node is intact again. ${how}` });
  }

  repaired(damage: FileDamage): void {
    const message = `${damageText(damage)}. This node has written it again. Check its disk`;
    this.#onEvent({ kind: 'repaired', where: damage.where, message });
  }

  #report(event: DamageEvent): void {
    this.current = event;
    this.#onEvent(event);
  }
}
