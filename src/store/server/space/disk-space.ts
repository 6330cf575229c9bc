/** Keeps the member's own work from filling its disk: docs/store/disk-space.md. This file connects the parts. */

import type { Clock } from '../../../replica/index.ts';
import type { Problem, Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';
import { SpaceGate } from './gate.ts';
import type { Intake } from './intake.ts';
import { type KeeperOptions, SpaceKeeper } from './keeper.ts';
import { SpaceReports } from './reports.ts';
import { refusedPuts, SpaceProblems } from './space-problems.ts';
import { Stragglers, type StragglersOptions } from './stragglers.ts';

export interface DiskSpaceOptions extends Omit<KeeperOptions, 'member' | 'lacksRoom'> {
  readonly member: Member;
  readonly state: KeeperOptions['state'] & StragglersOptions['state'];
  readonly intake: Intake;
  readonly tell: (member: string, bytes: Uint8Array) => void;
  readonly problems: Problems;
  readonly clock: Clock;
}

const reportMs = 1000;

export class DiskSpace {
  readonly gate: SpaceGate;
  readonly keeper: SpaceKeeper;
  readonly reports: SpaceReports;
  readonly #options: DiskSpaceOptions;
  readonly #problems: SpaceProblems;

  constructor(options: DiskSpaceOptions) {
    const { member, space, intake, tell, clock } = options;
    this.#options = options;
    this.#problems = new SpaceProblems(options.problems);
    const keeper = new SpaceKeeper({ ...options, lacksRoom: () => intake.lack !== null });
    const isFreeing = (): boolean => keeper.isFreeing;
    this.keeper = keeper;
    this.reports = new SpaceReports({ member, space, intake, isFreeing, tell, clock });
    const stragglers = new Stragglers(options);
    this.reports.onRoom = (peer, roomBytes) => stragglers.noteRoom(peer, roomBytes);
    this.gate = new SpaceGate(member, this.reports, clock);
    space.unappliedBytes = () => member.replica.unappliedBytes;
    space.onSnapshot = () => keeper.noteSnapshot();
    member.machine.holdBackground = () => keeper.holdCollector();
    for (const account of space.accounts) {
      account.onLook = () => {
        keeper.check();
        this.reports.renew();
        this.gate.check();
      };
      account.begin();
    }
    clock.every(reportMs, () => this.#report());
  }

  /** Why puts are refused, or null. */
  get refusal(): Problem | null {
    const { node, machine } = this.#options.member;
    const short = this.gate.shortMembers;
    const shortPeers = short.filter((other) => other !== node);
    return refusedPuts({
      accounts: this.#options.space.accounts,
      shortPeers: shortPeers.map((other) => machine.roster.get(other)?.name || other),
      isShort: short.includes(node),
    });
  }

  #report(): void {
    const { member, space, intake } = this.#options;
    const { node, replica } = member;
    const shortPeers = this.gate.shortMembers.filter((other) => other !== node);
    const lack = intake.lastingLack;
    this.#problems.report(space.accounts, lack);
    const { leader } = replica;
    if (lack === null || leader === null) return;
    if (leader !== node) this.reports.tellRoom(leader, intake.tableRoomBytes);
    // The others could go on without this member.
    else if (lack.kind === 'commands' && shortPeers.length === 0) void replica.transferLeadership();
  }
}
