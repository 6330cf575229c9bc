/** The petition of a node that is too damaged to run: see src/identity/consent.ts. */

import { randomBytes } from 'node:crypto';
import { type Consent, Petition, type Remains, readRemains } from '../identity/index.ts';
import type { Clock } from '../replica/index.ts';
import { damageText, type FileDamage } from '../storage/file-damage.ts';
import { TcpNetwork } from '../transport/index.ts';
import type { Prospect } from './damage-remedies.ts';
import type { DamageReports } from './damage-reports.ts';
import { quietMs } from './damage-watch.ts';
import type { NodeDirectory } from './node-directory.ts';
import { type CommonOptions, clusterOf, clusterOnNetwork } from './node-options.ts';

export interface PetitioningOptions {
  readonly node: CommonOptions;
  readonly directory: NodeDirectory;
  readonly reports: DamageReports;
  readonly clock: Clock;
  /** Called regularly while the network is open, and there is no consent. */
  readonly onWaiting: () => void;
}

export type PetitionResult =
  | { readonly kind: 'consent'; readonly consent: Consent }
  /** No consent has come for a while, or it was stopped. */
  | { readonly kind: 'none' }
  | { readonly kind: 'hopeless'; readonly prospect: Prospect };

export class Petitioning {
  readonly #options: PetitioningOptions;
  #petition: Petition | null = null;
  #isStopped = false;

  constructor(options: PetitioningOptions) {
    this.#options = options;
  }

  /** @throws Error when the node's address is in use */
  async run(damage: FileDamage): Promise<PetitionResult> {
    const { node, directory, reports, clock, onWaiting } = this.#options;
    const remains = await readRemains(directory.disk);
    const prospect = await this.#prospectOf(remains);
    const { id, network } = node;
    reports.found(damage, directory.describe(damage, prospect));
    if (prospect !== 'heals' || network === undefined) return { kind: 'hopeless', prospect };
    if (this.#isStopped) return { kind: 'none' };
    const sinceMs = clock.now();
    this.#petition = new Petition({
      node: id,
      name: clusterOnNetwork(node),
      remains,
      damage: damageText(damage),
      isPetitioning: true,
      network,
      clock,
      run: randomBytes(16).toString('hex'),
      onWaiting(obstacle) {
        if (clock.now() - sinceMs >= quietMs) reports.waiting(damage, obstacle);
        onWaiting();
      },
    });
    const consent = await this.#petition.run();
    return consent === null ? { kind: 'none' } : { kind: 'consent', consent };
  }

  stop(): void {
    this.#isStopped = true;
    this.#petition?.stop();
  }

  /** The membership is in the log, which cannot be read. So the cluster's record counts, or else the addresses. */
  async #prospectOf({ identity, cluster }: Remains): Promise<Prospect> {
    const { node, directory } = this.#options;
    const { id, nodes, network, rejoinAs } = node;
    const isTcp = network instanceof TcpNetwork;
    const holders = cluster?.bindings.flatMap((it) => (it.directory === null ? [] : it.node));
    const members = network === undefined ? [] : (holders ?? (isTcp ? network.nodes : nodes));
    const others = members.filter((member) => member !== id).length;
    const voters = rejoinAs === 'learner' ? others : others + 1;
    const hasGate = isTcp || cluster !== null;
    const prospect = await directory.prospect({ others, voters, hasGate });
    if (prospect !== 'heals' && prospect !== 'noOption') return prospect;
    const isOwn =
      identity === null
        ? cluster !== null
        : identity.node === id && identity.cluster === clusterOf(node);
    return isOwn ? prospect : 'unknown';
  }
}
