/** Loads a member's certificates when their files change, and reports what is wrong with them. */

import { statSync } from 'node:fs';
import { messageOf } from '../../../common/message-of.ts';
import { systemRemedy } from '../../../common/system-remedy.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';
import type { Problem, Problems } from '../log/problems.ts';
import { certificateProblems, unlisted, validUntil } from './certificate-problems.ts';
import { type CertificateUse, usesOf } from './certificate-uses.ts';
import { type CertificateFiles, type Certificates, readCertificates } from './certificates.ts';

type Place = Pick<CertificateUse, 'side' | 'files' | 'urls'>;

/** The certificates for members, or those for clients. */
export interface WatchedSide extends Place {
  /** The certificates that are in use. */
  readonly certificates: Certificates;
  readonly renew: (renewed: Certificates) => void;
}

export interface CertificateWatchOptions {
  readonly sides: readonly WatchedSide[];
  readonly clock: Clock;
  readonly log: Log;
  readonly problems: Problems;
}

/** How often to look at the files and the dates, in milliseconds. */
const lookMs = 5000;

export function watchCertificates(options: CertificateWatchOptions): void {
  const { clock, log, problems } = options;
  const sides = options.sides.map((side) => new Side(side, log));
  let reported = new Map<string, Problem>();
  const look = (): void => {
    const unusable = sides.flatMap((side) => side.look());
    const found = certificateProblems(
      sides.flatMap(({ uses }) => uses),
      timeOfDayMs(),
    );
    for (const [file, problem] of unusable) {
      // The certificate that stays in use keeps its own problem.
      found.set(found.has(file) ? `${file}:new` : file, problem);
    }
    for (const file of new Set([...reported.keys(), ...found.keys()])) {
      problems.set(`certificate:${file}`, found.get(file) ?? null);
    }
    reported = found;
  };
  look();
  clock.every(lookMs, look);
}

class Side {
  uses: readonly CertificateUse[];
  #certificates: Certificates;
  readonly #place: Place;
  readonly #renew: (renewed: Certificates) => void;
  readonly #log: Log;
  /** The state of the files when they were last loaded. */
  #seen = '';
  #hasFailed = false;
  #isRenewed = false;

  constructor({ certificates, renew, ...place }: WatchedSide, log: Log) {
    this.uses = usesOf({ isRenewed: false, ...place }, certificates);
    this.#certificates = certificates;
    this.#place = place;
    this.#renew = renew;
    this.#log = log;
  }

  /** Uses the files if they have changed. Returns those that cannot be used, each with its problem. */
  look(): (readonly [file: string, problem: Problem])[] {
    const { files } = this.#place;
    const [first = ''] = namesOf(files);
    const problem = this.#load();
    const serials = this.#certificates.revocations?.serials;
    return [
      ...(problem === null ? [] : [[first, problem] as const]),
      ...(files.crl && serials instanceof Error ? [[files.crl, unlisted(serials)] as const] : []),
    ];
  }

  #load(): Problem | null {
    const { files } = this.#place;
    const hadFailed = this.#hasFailed;
    try {
      const now = stateOf(files);
      this.#hasFailed = false;
      if (now === this.#seen) return null;
      const certificates = readCertificates(files, true);
      if (JSON.stringify(certificates) !== JSON.stringify(this.#certificates)) {
        this.#use(certificates);
      }
      this.#seen = now;
      return null;
    } catch (error) {
      this.#hasFailed = true;
      // A certificate and its key are not replaced at the same moment.
      if (!hadFailed) return null;
      const cause = messageOf(error);
      const remedy =
        systemRemedy(error) ??
        'put complete PEM files there, and the key that matches the certificate';
      return { what: 'the earlier certificate stays in use', cause, remedy };
    }
  }

  #use(certificates: Certificates): void {
    const { cert, asCaller } = this.#certificates;
    this.#renew(certificates);
    this.#isRenewed ||=
      certificates.cert !== cert || certificates.asCaller?.cert !== asCaller?.cert;
    this.uses = usesOf({ isRenewed: this.#isRenewed, ...this.#place }, certificates);
    this.#certificates = certificates;
    for (const { cert: file, chain } of this.uses) {
      this.#log('info', 'new certificate', { file, validUntil: validUntil(chain[0]) });
    }
  }
}

const namesOf = ({ pair, callerPair, ca }: CertificateFiles): string[] =>
  [pair?.cert, pair?.key, callerPair?.cert, callerPair?.key, ca].flatMap((file) => file ?? []);

/** @throws Error of the file system */
const stateOf = (files: CertificateFiles): string =>
  namesOf(files)
    .map((file) => statSync(file))
    .map(({ ino, mtimeMs, size }) => [ino, mtimeMs, size].join())
    .join(' ');
