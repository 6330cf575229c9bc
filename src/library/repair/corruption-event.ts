/** One step of a node's recovery from file corruption. */
export interface CorruptionEvent {
  /**
   * - `found`: a file is corrupt. The message says whether the node heals itself, or what an operator must do.
   * - `waiting`: the node is waiting for an intact majority to approve the repair. The message says what is missing.
   * - `setAside`: the node has quarantined its files, and is fetching a new copy from its peers.
   * - `unreadable`: reading a file failed. This is not treated as corruption: the node retries, and moves no files.
   * - `healed`: the corruption or read failure is resolved.
   * - `repaired`: the node has rewritten a small corrupt file from memory. No further events follow.
   *
   * Later versions may add kinds.
   */
  readonly kind: 'found' | 'waiting' | 'setAside' | 'unreadable' | 'healed' | 'repaired';
  /** The corrupt file, with the offset if it is known. In a `setAside` event and later ones, the quarantine folder. */
  readonly where: string;
  /** A description for the program's log. */
  readonly message: string;
}
