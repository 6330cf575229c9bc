/** Whether a damaged node heals itself, and what helps if it does not. */

import { basename, join } from 'node:path';
import { stateFile } from '../identity/index.ts';
import { damagedFolder, healingsPerDay } from '../startup/damaged-files.ts';
import type { FileDamage } from '../storage/file-damage.ts';

export type Prospect =
  | 'heals'
  | 'noOption'
  | 'tooOften'
  | 'alone'
  | 'noMajority'
  /** Its network or the files of its machine do not support it. */
  | 'unsupported'
  /** Its files do not say who it is. */
  | 'unknown';

/** What decides a prospect, besides the node's own files and options. */
export interface Company {
  /** The number of other nodes that may consent. */
  readonly others: number;
  /** The number of nodes of which these must be a majority. */
  readonly voters: number;
  /** Whether the network exchanges greetings. */
  readonly hasGate: boolean;
}

/** Null if the others can consent. */
export function lackOf({ others, voters, hasGate }: Company): Prospect | null {
  if (others === 0) return 'alone';
  if (!hasGate) return 'unsupported';
  return 2 * others > voters ? null : 'noMajority';
}

export function remedyOf({ where }: FileDamage, prospect: Prospect, directory: string): string {
  if (basename(where) === stateFile && (prospect === 'alone' || prospect === 'noMajority')) {
    return `Delete ${stateFile}, and start this node again. It loses no command by that`;
  }
  switch (prospect) {
    case 'heals':
      return 'This node heals itself as soon as an intact majority consents. Check its disk';
    case 'noOption':
      return 'Start this node with the option rejoinAs, so that it gets a new copy from the others. Check its disk';
    case 'tooOften':
      return (
        `Replace the disk of this node, because it has healed ${healingsPerDay} times within 24 hours. ` +
        `To let it heal again sooner, delete ${join(directory, damagedFolder)}`
      );
    case 'alone':
      return 'No other voter has a copy, so it needs a backup or a repair: see docs/library/damage.md#when-a-node-cannot-heal';
    case 'noMajority':
      return 'A node heals itself only among three voters or more: see docs/library/damage.md#when-a-node-cannot-heal';
    case 'unsupported':
      return 'Replace this node. It could heal itself only with TcpNetwork, and if the files of its machine support that';
    case 'unknown':
      return `The files do not show that they are this node's. If they are, move ${directory} away, and start it with the option rejoinAs`;
  }
}
