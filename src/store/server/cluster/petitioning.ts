/** The petition of a member that is too damaged to run: see src/identity/consent.ts. */

import { join } from 'node:path';
import { phrase } from '../../../common/phrase.ts';
import { version } from '../../../common/version.ts';
import { type Consent, Petition, type Remains, readRemains } from '../../../identity/index.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import type { Disk } from '../../../storage/index.ts';
import type { Network } from '../../../transport/index.ts';
import type { MemberFlags } from '../config/flags.ts';
import { dialled, listened } from '../config/urls.ts';
import { DataFault } from '../directory/data-fault.ts';
import { forcedMark } from '../directory/files.ts';
import { logStoreDisk } from '../directory/log-directory.ts';
import type { Host } from '../host.ts';
import type { Log } from '../log/logger.ts';
import { Problems } from '../log/problems.ts';
import type { Certificates } from '../tls/certificates.ts';
import { peerUrlsOf } from './address-book.ts';
import { type Bootstrap, readBootstrap } from './bootstrap.ts';
import { damaged, type Prospect, remedyOf, withoutConsent } from './damage-remedies.ts';
import { consentMs } from './damage-watch.ts';
import { Levels, urlIn } from './levels.ts';

export interface PetitioningOptions {
  readonly flags: MemberFlags;
  readonly host: Host;
  readonly log: Log;
  readonly readPeerTls: () => Promise<Certificates | null>;
  /** Awaited before each petition that may get a consent. */
  readonly onPetition?: () => Promise<void>;
  readonly wrapNetwork?: (network: Network) => Network;
}

/** Anyone who reaches the port can use another name. */
const maxPeers = 64;

export class Petitioning {
  readonly #options: PetitioningOptions;
  /** The URL of each member. */
  readonly urls: Map<string, string> = new Map();
  #petition: Petition | null = null;
  #isStopped = false;

  constructor(options: PetitioningOptions) {
    this.#options = options;
  }

  /**
   * Resolves to null if no consent has come for a while, or after `stop`.
   *
   * @throws DataFault with the remedy, when the member cannot heal itself
   */
  async run(damage: string): Promise<Consent | null> {
    const { flags, host } = this.#options;
    const remains = await readRemains(this.#disk());
    const bootstrap = intactBootstrap(flags, host);
    const { node, cluster: name } = remains.identity ?? bootstrap ?? {};
    const stated = [...flags.initialCluster].map(([member, [url = '']]) => [member, url] as const);
    for (const [member, url] of bootstrap ? peerUrlsOf(bootstrap, flags) : stated)
      this.urls.set(member, url);
    const prospect = await this.#prospectOf(node, remains);
    const refusal = new DataFault(
      phrase`${damage}. Nothing was changed. To go on, ${remedyOf(prospect, flags)}`,
      { code: 'DIRECTORY_DAMAGED' },
    );
    if (node === undefined || name === undefined || prospect === 'alone') throw refusal;
    const subject = { node, name, remains, damage };
    if (prospect === 'heals') {
      await this.#options.onPetition?.();
      return await this.#petitionAs(subject, true);
    }
    // The doctor can then name the file at the other members.
    await this.#petitionAs(subject, false).catch(() => {});
    throw refusal;
  }

  stop(): void {
    this.#isStopped = true;
    this.#petition?.stop();
  }

  #disk(): Disk {
    const { flags, host } = this.#options;
    const diskOf = (path: string): Disk => host.disk(path, undefined, false);
    try {
      return logStoreDisk(flags.dataDir, diskOf, host.files);
    } catch {
      return diskOf(flags.dataDir);
    }
  }

  async #prospectOf(node: string | undefined, { identity, cluster }: Remains): Promise<Prospect> {
    const { flags, host } = this.#options;
    const holders = cluster?.bindings.flatMap((it) => (it.directory === null ? [] : it.node));
    const members = new Set([...this.urls.keys(), ...(holders ?? []), node ?? flags.founder]);
    const isForced =
      flags.forcesNewCluster && host.files.read(join(flags.dataDir, forcedMark)) === null;
    if (members.size === 1 || isForced) return 'alone';
    if (node === undefined || (identity === null && cluster === null)) return 'unknown';
    if (!flags.isRejoining) return 'noFlag';
    return (await host.damagedFiles(flags).mayHeal()) ? 'heals' : 'tooOften';
  }

  async #petitionAs(
    subject: { node: string; name: string; remains: Remains; damage: string },
    isPetitioning: boolean,
  ): Promise<Consent | null> {
    const { flags, host, log } = this.#options;
    const network = await this.#network(subject.node);
    if (this.#isStopped) return null;
    const clock = new TimerScope(host.clock);
    const problems = new Problems(clock, log);
    if (isPetitioning) problems.set('damage', damaged(subject.damage, 'heals', flags));
    const sinceMs = clock.now();
    this.#petition = new Petition({
      ...subject,
      isPetitioning,
      network,
      clock: host.clock,
      run: host.randomBytes(16).toString('hex'),
      onWaiting(obstacle) {
        if (clock.now() - sinceMs >= consentMs) problems.set('consent', withoutConsent(obstacle));
      },
    });
    return await this.#petition.run().finally(() => clock.end());
  }

  async #network(node: string): Promise<Network> {
    const { flags, host, readPeerTls, wrapNetwork } = this.#options;
    const tls = await readPeerTls();
    const others = [...this.urls].filter(([member]) => member !== node);
    const network = host.network({
      addresses: Object.fromEntries(others.map(([member, url]) => [member, dialled(url)])),
      listen: listened(flags.listenPeerUrls),
      about: new Levels(version, () => 0, flags.advertisePeerUrls[0]).about,
      ...(tls && { tls }),
      // The damaged files may be those that had the addresses.
      admit: (peer, about) => {
        const url = urlIn(about);
        if (url === null || peer === node || this.urls.has(peer) || this.urls.size >= maxPeers)
          return;
        this.urls.set(peer, url);
        network.addNode(peer, dialled(url));
      },
    });
    return wrapNetwork?.(network) ?? network;
  }
}

/** Null if members.json is missing or damaged. */
export function intactBootstrap(flags: MemberFlags, host: Host): Bootstrap | null {
  try {
    return readBootstrap(flags, host.files);
  } catch {
    return null;
  }
}
