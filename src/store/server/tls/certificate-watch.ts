/** Loads a member's certificates when their files change, and reports what is wrong with them. */

import { readFile, stat } from 'node:fs/promises';
import { AuxiliaryVolume, VolumeTimeoutError } from '../../../common/auxiliary-volume.ts';
import { messageOf } from '../../../common/message-of.ts';
import { systemRemedy } from '../../../common/system-remedy.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';
import type { Problem, Problems } from '../log/problems.ts';
import { certificateProblems, unusableCrlProblem, validUntil } from './certificate-problems.ts';
import { type CertificateUse, usesOf } from './certificate-uses.ts';
import { type CertificateFiles, type Certificates, readCertificates } from './certificates.ts';
import { sharedCaProblem } from './shared-ca.ts';

type SideConfig = Pick<CertificateUse, 'side' | 'files' | 'urls'>;

/** The TLS configuration of either the peer port or the client port. */
export interface WatchedSide extends SideConfig {
  /** The certificates that are in use. */
  readonly certificates: Certificates;
  readonly renew: (renewed: Certificates) => void;
}

export interface CertificateWatchOptions {
  readonly sides: readonly WatchedSide[];
  readonly clock: Pick<Clock, 'every'>;
  readonly log: Log;
  readonly problems: Problems;
  readonly isAuthEnabled: () => boolean;
}

/** The interval at which the files and expiry dates are polled. */
const pollMs = 5000;

export function watchCertificates(options: CertificateWatchOptions): void {
  const { clock, log, problems, isAuthEnabled } = options;
  const sides = options.sides.map((side) => new PortCertificates(side, log));
  let reported = new Map<string, Problem>();
  const report = (): void => {
    const unusable = sides.flatMap((side) => side.unusable());
    const uses = sides.flatMap((side) => side.uses);
    const nowMs = timeOfDayMs();
    problems.set('shared-ca', isAuthEnabled() ? sharedCaProblem(uses, nowMs) : null);
    const found = certificateProblems(uses, nowMs);
    for (const [file, problem] of unusable) {
      // Report a failed reload in addition to any problem of the certificate that stays in use.
      found.set(found.has(file) ? `${file}:new` : file, problem);
    }
    for (const file of new Set([...reported.keys(), ...found.keys()])) {
      problems.set(`certificate:${file}`, found.get(file) ?? null);
    }
    reported = found;
  };
  report();
  clock.every(pollMs, () => Promise.all(sides.map((side) => side.poll())).then(report));
}

class PortCertificates {
  uses: readonly CertificateUse[];
  #certificates: Certificates;
  readonly #config: SideConfig;
  readonly #renew: (renewed: Certificates) => void;
  readonly #log: Log;
  readonly #volumes: readonly AuxiliaryVolume[];
  #problem: Problem | null = null;
  /** The files' metadata when they were last loaded, used to detect changes. */
  #loadedStats = '';
  #hasFailed = false;
  #isRenewed = false;

  constructor({ certificates, renew, ...config }: WatchedSide, log: Log) {
    this.uses = usesOf({ isRenewed: false, ...config }, certificates);
    this.#certificates = certificates;
    this.#config = config;
    this.#renew = renew;
    this.#log = log;
    this.#volumes = namesOf(config.files).map((file) => new AuxiliaryVolume(file));
  }

  /** The files that cannot be used, each with its problem. */
  unusable(): (readonly [file: string, problem: Problem])[] {
    const { files } = this.#config;
    const [first = ''] = namesOf(files);
    const problem = this.#problem;
    const serials = this.#certificates.revocations?.serials;
    return [
      ...(problem === null ? [] : [[first, problem] as const]),
      ...(files.crl && serials instanceof Error
        ? [[files.crl, unusableCrlProblem(serials)] as const]
        : []),
    ];
  }

  /** Reloads the files if they have changed. */
  async poll(): Promise<void> {
    try {
      const hanging = await this.#certificates.revocations?.refresh();
      await this.#load();
      if (hanging) throw hanging;
      this.#hasFailed = false;
      this.#problem = null;
    } catch (error) {
      const remedy =
        error instanceof VolumeTimeoutError
          ? 'check that disk or file server'
          : (systemRemedy(error) ??
            'provide complete PEM files, including the key that matches the certificate');
      // Report only a repeated failure, because a certificate and its key are not replaced atomically.
      if (this.#hasFailed)
        this.#problem = {
          what: 'the previous certificate remains in use',
          cause: messageOf(error),
          remedy,
        };
      this.#hasFailed = true;
    }
  }

  async #load(): Promise<void> {
    const stats = await Promise.all(this.#volumes.map((it) => it.call(() => stat(it.path))));
    const currentStats = stats.map(({ ino, mtimeMs, size }) => [ino, mtimeMs, size]).join();
    if (currentStats === this.#loadedStats) return;
    const texts = new Map<string, string>();
    for (const volume of this.#volumes)
      texts.set(volume.path, await volume.call(() => readFile(volume.path, 'utf8')));
    const { revocations } = this.#certificates;
    const certificates = readCertificates(this.#config.files, { texts, revocations });
    if (JSON.stringify(certificates) !== JSON.stringify(this.#certificates))
      this.#use(certificates);
    this.#loadedStats = currentStats;
  }

  #use(certificates: Certificates): void {
    const { cert, asCaller } = this.#certificates;
    this.#renew(certificates);
    this.#isRenewed ||=
      certificates.cert !== cert || certificates.asCaller?.cert !== asCaller?.cert;
    this.uses = usesOf({ isRenewed: this.#isRenewed, ...this.#config }, certificates);
    this.#certificates = certificates;
    for (const { cert: file, chain } of this.uses) {
      this.#log('info', 'new certificate', { file, validUntil: validUntil(chain[0]) });
    }
  }
}

const namesOf = ({ pair, clientPair, ca }: CertificateFiles): string[] =>
  [pair?.cert, pair?.key, clientPair?.cert, clientPair?.key, ca].flatMap((file) => file ?? []);
