/**
 * Keeps a member running in one process although its files are replaced: when it has bootstrapped into the wrong
 * cluster, and when it heals itself after damage.
 */

import type { Consent } from '../../../identity/index.ts';
import { damageOf, damageText, type FileDamage } from '../../../storage/file-damage.ts';
import type { Bootstrap } from '../cluster/bootstrap.ts';
import { intactBootstrap, Petitioning, type PetitioningOptions } from '../cluster/petitioning.ts';
import { membersFile } from '../directory/files.ts';
import type { Running } from './running.ts';

export interface IncarnationsOptions extends PetitioningOptions {
  /** @param callers more addresses at which to ask for the cluster, besides those in the flags */
  readonly start: (callers: readonly string[]) => Promise<Running>;
  /** Deletes the files of a member that holds nothing of value. @param next replaces its bootstrap */
  readonly discard: (next?: Bootstrap) => void;
}

export interface Incarnations {
  /** The one that runs, or the last one. */
  readonly running: Running;
  /**
   * Resolves when the member has ended for good, with the reason if it was a failure that is logged.
   * Rejects when it cannot start again.
   */
  readonly ended: Promise<string | null>;
  stop(waitMs?: number): Promise<void>;
}

/** Resolves when the member has started, which may need a healing first. */
export async function startIncarnations(options: IncarnationsOptions): Promise<Incarnations> {
  const { flags, host, log } = options;
  let callers: readonly string[] = [];
  let petitioning: Petitioning | null = null;
  let isStopped = false;

  const setAside = async (consent: Consent): Promise<void> => {
    const kept = intactBootstrap(flags, host) === null ? [] : ([membersFile] as const);
    const folder = await host.damagedFiles(flags).setAside(consent, kept);
    log(
      'warn',
      'this member has set its damaged files aside, and gets a new copy from the others',
      {
        cause: consent.damage,
        folder,
      },
    );
  };

  const petition = async (damage: FileDamage): Promise<void> => {
    petitioning = new Petitioning(options);
    const consent = await petitioning.run(damageText(damage));
    callers = [...petitioning.urls.values()].filter(
      (url) => !flags.advertisePeerUrls.includes(url),
    );
    if (consent !== null) await setAside(consent);
  };

  /** Null if the member was stopped meanwhile. */
  const start = async (): Promise<Running | null> => {
    while (!isStopped) {
      try {
        return await options.start(callers);
      } catch (error) {
        const damage = damageOf(error);
        if (damage === null) throw error;
        if (!isStopped) await petition(damage);
      }
    }
    return null;
  };

  // Nobody can stop it before this returns.
  let running = (await start()) as Running;

  const run = async (): Promise<string | null> => {
    for (;;) {
      const failure = await running.ended;
      const { consent, damage, wrongCluster } = running;
      if (isStopped) return failure;
      if (consent !== null) await setAside(consent);
      else if (failure !== null && damage !== null) await petition(damage);
      else if (failure !== null || wrongCluster === null) return failure;
      else {
        options.discard(wrongCluster.next);
        callers = wrongCluster.callers;
      }
      const next = await start();
      if (next === null) return null;
      running = next;
      if (isStopped) await running.stop();
    }
  };

  const ended = run();
  return {
    ended,
    get running() {
      return running;
    },
    async stop(waitMs) {
      isStopped = true;
      petitioning?.stop();
      await running.stop(waitMs);
      await ended.catch(() => {});
    },
  };
}
