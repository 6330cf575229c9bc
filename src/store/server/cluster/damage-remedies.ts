/** Advice for the operator of a damaged member. */

import { join } from 'node:path';
import { phrase, raftwright, rejoinSetting, type Text } from '../../../common/phrase.ts';
import { shellWord } from '../../../common/shell-word.ts';
import { damagedFolder, healingsPerDay } from '../../../startup/damaged-files.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Problem } from '../log/problems.ts';
import { replacement } from './remedies.ts';

/** Whether a damaged member heals itself, or why not. */
export type Prospect = 'heals' | 'noFlag' | 'tooOften' | 'alone' | 'noMajority' | 'unknown';

export function remedyOf(prospect: Prospect, flags: MemberFlags): Text {
  const { dataDir } = flags;
  const verify = phrase`"${raftwright} wal verify ${shellWord(dataDir)}" says what can be read`;
  switch (prospect) {
    case 'heals':
      return 'check its disk ("dmesg"). It heals itself as soon as an intact majority consents';
    case 'noFlag':
      return phrase`start it with ${rejoinSetting}, so that it gets a new copy from the others. Check its disk ("dmesg"). ${verify}`;
    case 'tooOften':
      return (
        `replace its disk, because it has healed ${healingsPerDay} times within 24 hours. ` +
        `To let it heal again sooner, delete ${shellWord(join(dataDir, damagedFolder))}`
      );
    case 'alone':
      return phrase`restore a backup, because no other member has a copy. ${verify}, and what a repair would lose`;
    case 'noMajority':
      return phrase`${rejoinSetting} needs three voters. If another member is rejoining, wait for it. Otherwise ${replacement(flags)}`;
    case 'unknown':
      return phrase`move ${shellWord(dataDir)} away, and start it with ${rejoinSetting}: too little is left to recognise its cluster. ${verify}`;
  }
}

export const damaged = (damage: string, prospect: Prospect, flags: MemberFlags): Problem => ({
  what: 'this member is damaged, and is not ready',
  cause: damage,
  remedy: remedyOf(prospect, flags),
});

export const withoutConsent = (obstacle: string): Problem => ({
  what: 'this member waits for the consent of an intact majority to heal',
  cause: obstacle,
  remedy:
    'start the other members. If no majority is intact, keep all files, and see docs/store/damage.md#when-no-majority-is-intact',
});
