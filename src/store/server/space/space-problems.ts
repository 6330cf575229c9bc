/** The problems that a lack of disk space causes, with their remedies. */

import { ctl, either, phrase, rejoinSetting, type Text } from '../../../common/phrase.ts';
import { sizeText } from '../../../common/size-text.ts';
import type { Problem, Problems } from '../log/problems.ts';
import type { SpaceAccount } from './account.ts';
import type { Lack } from './intake.ts';

/** A file system is nearly full with less than a tenth of it, and less than this, available. In bytes. */
const enoughBytes = 1024 ** 3;

/** Merges and snapshots take space for a moment. So the warning ends only after this many reports without a cause. */
const steadyReports = 5;

const addSpace = (place: string): string =>
  `enlarge ${place}, or move files of other programs away from it`;

export const compactCommand: Text = either({
  operator: 'etcdctl compact REVISION',
  programmer: phrase`${ctl} compaction REVISION`,
});

/** Only etcdctl has this command. The member also tries again by itself. */
const orDefragment = either({
  operator: ', or run "etcdctl defrag" at this member',
  programmer: '',
});

const shrinkState = phrase`compact the history ("${compactCommand}"), or delete keys and then compact the history`;

export interface Shortage {
  readonly accounts: readonly SpaceAccount[];
  /** The names of the other members for whose sake puts are refused. */
  readonly shortPeers: readonly string[];
  /** Whether they are refused for the sake of this member. */
  readonly isShort: boolean;
}

const fullestOf = (accounts: readonly SpaceAccount[]): SpaceAccount =>
  accounts.reduce((a, b) => (b.spareBytes < a.spareBytes ? b : a));

export class SpaceProblems {
  readonly #problems: Problems;
  /** For each account, how many reports in a row have found enough space. */
  readonly #roomyReports = new Map<SpaceAccount, number>();

  constructor(problems: Problems) {
    this.#problems = problems;
  }

  report(accounts: readonly SpaceAccount[], lack: Lack | null): void {
    const fullest = fullestOf(accounts);
    this.#problems.set('space:reserve', lostReserve(fullest));
    this.#problems.set('space:intake', lack && noIntake(fullest, lack));
    for (const account of accounts) this.#reportFreeBytes(account);
  }

  #reportFreeBytes(account: SpaceAccount): void {
    const { path, totalBytes, freeBytes, isDistrusted } = account;
    const isLow = !isDistrusted && freeBytes < Math.min(enoughBytes, totalBytes / 10);
    const roomy = isLow ? 0 : (this.#roomyReports.get(account) ?? 0) + 1;
    this.#roomyReports.set(account, roomy);
    if (isLow) this.#problems.set(`space:${path}`, nearlyFull(account));
    else if (roomy >= steadyReports) this.#problems.set(`space:${path}`, null);
  }
}

function nearlyFull({ path, totalBytes, freeBytes }: SpaceAccount): Problem {
  return {
    what: 'the file system is nearly full',
    cause: `${sizeText(freeBytes)} of ${sizeText(totalBytes)} are left for ${path}. When it is full, puts are refused`,
    remedy: phrase`${addSpace('it')}, or ${shrinkState}`,
  };
}

const moreSpaceFor = ({ path, isDistrusted }: SpaceAccount): string =>
  isDistrusted
    ? `raise the disk quota for ${path}, or free inodes if "df -i" shows none`
    : addSpace(`the file system of ${path}`);

export function refusedPuts({ accounts, isShort, shortPeers }: Shortage): Problem | null {
  const what = 'alarm NOSPACE: a disk is full, and puts are refused';
  const end = 'The alarm then ends by itself';
  if (isShort) {
    const account = fullestOf(accounts);
    const { path, availableBytes, margins } = account;
    const left = sizeText(Math.max(0, availableBytes));
    return {
      what,
      cause: `${left} are left for ${path}, and the member keeps ${sizeText(margins.putFloorBytes)} for deletions and compactions`,
      remedy: phrase`${moreSpaceFor(account)}, or ${shrinkState}. ${end}`,
    };
  }
  if (shortPeers.length === 0) return null;
  const peer = shortPeers.join(', ');
  return {
    what,
    peer,
    cause: `there is no space at ${peer}, and each write goes to all members`,
    remedy: phrase`give ${peer} more space, or stop ${peer} if the others are a majority, or ${shrinkState}. ${end}`,
  };
}

function lostReserve(account: SpaceAccount): Problem | null {
  const { path, writableBytes, isAtFloor, rival } = account;
  const cause = `${sizeText(writableBytes)} are left for ${path}`;
  if (isAtFloor) {
    return {
      what: 'the reserve is used up, and deletions are refused, too',
      cause,
      remedy: `stop any program that fills the disk, and ${moreSpaceFor(account)}`,
    };
  }
  if (!rival.isThere) return null;
  return {
    what: 'another program takes each byte that this member frees',
    cause: `${cause}, all in its reserve. The member refuses puts, and frees no more space`,
    remedy: phrase`stop that program. Then ${moreSpaceFor(account)}${orDefragment}`,
  };
}

function noIntake(account: SpaceAccount, { kind, bytes }: Lack): Problem {
  const more = `needs at least ${sizeText(bytes)} more in ${account.path}`;
  if (kind === 'tables') {
    return {
      what: "this member has no room for the leader's tables, and stays behind",
      cause: `it keeps its own tables until it has all new ones, and ${more}`,
      remedy: phrase`${moreSpaceFor(account)}. If the leader's tables fit without its own, stop it, empty that directory, and start it with ${rejoinSetting}`,
    };
  }
  const what =
    kind === 'entries'
      ? "this member has no room for the leader's entries, and stays behind"
      : 'this member leads, and has no room for the writes of the others';
  return { what, cause: `it ${more}`, remedy: moreSpaceFor(account) };
}
