/** One step of a node's recovery from damage. */
export interface DamageEvent {
  /**
   * - `found`: a file is damaged. The message says whether the node heals itself, or what a person must do.
   * - `waiting`: the node waits for the consent of an intact majority. The message says what is missing.
   * - `setAside`: the node has moved its files, and gets a new copy from the others.
   * - `unreadable`: the disk fails to read a file. That is no damage: the node tries again, and moves nothing.
   * - `healed`: the damage, or the failure, is over.
   * - `repaired`: the node has written a small damaged file again from memory. Nothing else follows.
   *
   * Later versions may add kinds.
   */
  readonly kind: 'found' | 'waiting' | 'setAside' | 'unreadable' | 'healed' | 'repaired';
  /** The damaged file, with the position in it if that is known. From `setAside` on, the folder with the old files. */
  readonly where: string;
  /** A description for the program's log. */
  readonly message: string;
}
