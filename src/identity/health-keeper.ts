/** Tracks file corruption on a running node and its peers, and handles repair requests: see repair-approval.ts. */

import { hasQuorum, type RaftView } from '../raft/index.ts';
import { type Consent, hasConsented } from './consent.ts';
import { type Health, type Heard, shortened } from './greeting.ts';
import type { Knowledge } from './knowledge.ts';
import { hasMember, membershipOf } from './positions.ts';
import { bindingOf } from './record.ts';

export interface HealthKeeperOptions {
  /** Verifies all files, and reports any corruption before it resolves. */
  readonly checkFiles: () => Promise<void>;
  readonly onChecked: () => void;
}

export class HealthKeeper {
  readonly #options: HealthKeeperOptions;
  /** The state of the file check for each repair request, by the requester's run ID. */
  readonly #checks = new Map<string, { isOver: boolean }>();
  /** The corruption that each member last reported. The member may have stopped since. */
  readonly damageOfPeers: Map<string, string> = new Map();
  damage: string | null = null;
  isUnreadable = false;
  /** Set while this node has a repair request pending. */
  onConsent: ((consent: Consent) => void) | null = null;

  constructor(options: HealthKeeperOptions) {
    this.#options = options;
  }

  /** Processes the peers' handshakes: their corruption reports, repair requests and approvals. */
  follow(heard: Heard, knowledge: Knowledge, core: RaftView | null): void {
    const { cluster } = knowledge.state;
    for (const [peer, greeting] of heard) {
      if (greeting?.damage) this.damageOfPeers.set(peer, greeting.damage);
      else this.damageOfPeers.delete(peer);
    }
    for (const peer of this.damageOfPeers.keys()) {
      if (!bindingOf(cluster, peer)?.directory) this.damageOfPeers.delete(peer);
    }
    const { damage, onConsent } = this;
    const isIntact =
      core !== null && damage === null && knowledge.standing(core).kind === 'admitted';
    this.#checkFor(isIntact ? petitionsIn(heard, core) : []);
    if (damage === null || cluster === null || !hasConsented(heard, knowledge.run)) return;
    this.onConsent = null;
    onConsent?.({ damage, cluster });
  }

  /** Starts a file check for each new repair request, and drops the checks of requests that have ended. */
  #checkFor(runs: readonly string[]): void {
    for (const run of this.#checks.keys()) if (!runs.includes(run)) this.#checks.delete(run);
    for (const run of runs) if (!this.#checks.has(run)) this.#beginCheck(run);
  }

  #beginCheck(run: string): void {
    const check = { isOver: false };
    this.#checks.set(run, check);
    this.#options.checkFiles().then(
      () => {
        check.isOver = true;
        this.#options.onChecked();
      },
      // A read failed. The next call of `update` restarts the check.
      () => this.#checks.delete(run),
    );
  }

  /** The health report for this node's handshake. */
  health(heard: Heard, knowledge: Knowledge, core: RaftView | null): Health {
    const checked = [...this.#checks].flatMap(([run, { isOver }]) => (isOver ? [run] : []));
    // The requester is never counted, because a corrupt node reports no completed checks.
    const hasChecked = (voter: string, run: string): boolean => {
      const greeting = heard.get(voter);
      return greeting?.checked?.includes(run) === true && knowledge.trusts(voter, greeting);
    };
    const isAgreed = (run: string): boolean =>
      core?.role.kind === 'leader' &&
      hasQuorum(membershipOf(core), (voter) => voter === core.id || hasChecked(voter, run));
    return {
      damage: this.damage && shortened(this.damage),
      isUnreadable: this.isUnreadable,
      voters: core !== null && this.damageOfPeers.size > 0 ? membershipOf(core).voters : [],
      isPetitioning: this.onConsent !== null,
      checked,
      consents: checked.filter(isAgreed),
    };
  }
}

/** The run IDs of members that request repair. Non-members are ignored, so a removed node cannot return this way. */
const petitionsIn = (heard: Heard, core: RaftView): string[] =>
  [...heard].flatMap(([node, greeting]) =>
    greeting?.isPetitioning && hasMember(node)(membershipOf(core)) ? [greeting.run] : [],
  );
