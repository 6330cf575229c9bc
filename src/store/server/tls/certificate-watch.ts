/** Loads a member's certificates when their files change, and reports what is wrong with them. */

import { statSync } from 'node:fs';
import { messageOf } from '../../../common/message-of.ts';
import { systemRemedy } from '../../../common/system-remedy.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import type { Clock } from '../../../replica/index.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Log } from '../log/logger.ts';
import type { Problem, Problems } from '../log/problems.ts';
import {
  type CertificateUse,
  certificateProblems,
  chainOf,
  validUntil,
} from './certificate-problems.ts';
import { type CertificateFiles, type Certificates, readCertificates } from './certificates.ts';

export interface CertificateWatchOptions {
  readonly flags: Pick<
    MemberFlags,
    'peerTls' | 'clientTls' | 'advertisePeerUrls' | 'advertiseClientUrls'
  >;
  /** The certificates that are in use. */
  readonly peerTls: Certificates | null;
  readonly clientTls: Certificates | null;
  readonly renewPeerTls: (renewed: Certificates) => void;
  readonly renewClientTls: (renewed: Certificates) => void;
  readonly clock: Clock;
  readonly log: Log;
  readonly problems: Problems;
}

/** How often to look at the files and the dates, in milliseconds. */
const lookMs = 5000;

export function watchCertificates(options: CertificateWatchOptions): void {
  const { flags, peerTls, clientTls, clock, log, problems } = options;
  const sides: Side[] = [];
  if (flags.peerTls !== null && peerTls !== null) {
    const place = { side: 'peer', files: flags.peerTls, urls: flags.advertisePeerUrls } as const;
    sides.push(new Side(place, peerTls, options.renewPeerTls, log));
  }
  if (flags.clientTls !== null && clientTls !== null) {
    const place = {
      side: 'client',
      files: flags.clientTls,
      urls: flags.advertiseClientUrls,
    } as const;
    sides.push(new Side(place, clientTls, options.renewClientTls, log));
  }
  let reported = new Map<string, Problem>();
  const look = (): void => {
    const unusable = sides.map((side) => [side.use.files.cert, side.load()] as const);
    const found = certificateProblems(
      sides.map(({ use }) => use),
      timeOfDayMs(),
    );
    for (const [file, problem] of unusable) if (problem !== null) found.set(file, problem);
    for (const file of new Set([...reported.keys(), ...found.keys()])) {
      problems.set(`certificate:${file}`, found.get(file) ?? null);
    }
    reported = found;
  };
  look();
  clock.every(lookMs, look);
}

/** The certificates for members, or those for clients. */
class Side {
  use: CertificateUse;
  #certificates: Certificates;
  readonly #renew: (renewed: Certificates) => void;
  readonly #log: Log;
  /** The state of the files when they were last loaded. */
  #seen = '';
  #hasFailed = false;

  constructor(
    place: Pick<CertificateUse, 'side' | 'files' | 'urls'>,
    certificates: Certificates,
    renew: (renewed: Certificates) => void,
    log: Log,
  ) {
    this.use = { chain: chainOf(certificates), isRenewed: false, ...place };
    this.#certificates = certificates;
    this.#renew = renew;
    this.#log = log;
  }

  /** Uses the files if they have changed. Returns why that is impossible, or null. */
  load(): Problem | null {
    const { files } = this.use;
    const old = this.#certificates;
    const hadFailed = this.#hasFailed;
    try {
      const now = stateOf(files);
      this.#hasFailed = false;
      if (now === this.#seen) return null;
      const certificates = readCertificates(files);
      if (JSON.stringify(certificates) !== JSON.stringify(old)) {
        this.#renew(certificates);
        const isRenewed = this.use.isRenewed || certificates.cert !== old.cert;
        this.use = { ...this.use, chain: chainOf(certificates), isRenewed };
        this.#certificates = certificates;
        const fields = { file: files.cert, validUntil: validUntil(certificates) };
        this.#log('info', 'new certificate', fields);
      }
      this.#seen = now;
      return null;
    } catch (error) {
      this.#hasFailed = true;
      // A certificate and its key are not replaced at the same moment.
      if (!hadFailed) return null;
      const cause = messageOf(error);
      const remedy =
        systemRemedy(cause) ??
        'put complete PEM files there, and the key that fits the certificate';
      return { what: 'the earlier certificate stays in use', cause, remedy };
    }
  }
}

/** @throws Error of the file system */
const stateOf = ({ cert, key, ca }: CertificateFiles): string =>
  [cert, key, ca ?? cert]
    .map((file) => statSync(file))
    .map(({ ino, mtimeMs, size }) => [ino, mtimeMs, size].join())
    .join(' ');
