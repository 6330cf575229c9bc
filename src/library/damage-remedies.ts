/** Advice for the programmer of a damaged node. */

import { join } from 'node:path';
import { stateFile } from '../identity/index.ts';
import { damagedFolder, healingsPerDay } from '../startup/damaged-files.ts';
import type { Prospect } from '../startup/prospect.ts';

export function remedyOf(prospect: Prospect, directory: string): string {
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
    case 'dispensable':
      return `Delete ${stateFile}, and start this node again. It loses no command by that, if the other nodes have their data`;
    case 'unsupported':
      return 'Replace this node. It could heal itself only with TcpNetwork, and if the files of its machine support that';
    case 'unknown':
      return `The files do not show that they are this node's. If they are, move ${directory} away, and start it with the option rejoinAs`;
  }
}
