/** The host of one life of a member, on virtual time. */

import { dirname } from 'node:path';
import { addressText } from '../../common/socket-address.ts';
import type { Clock } from '../../replica/index.ts';
import { dialled } from '../../store/server/config/urls.ts';
import type { Host } from '../../store/server/host.ts';
import type { Hosts } from '../simulation/hosts.ts';
import { mountDisk } from '../simulation/mounted-disk.ts';
import type { SimulatedDisk } from '../simulation/simulated-disk.ts';
import type { Dice } from './dice.ts';
import { mountTableDisk, type ReadFaults } from './table-disk.ts';

/** What outlives a process. */
export interface Directory {
  readonly path: string;
  readonly log: SimulatedDisk;
  readonly tables: SimulatedDisk;
  readonly reads: ReadFaults;
  /** The small files, by their paths. */
  readonly texts: Map<string, string>;
}

export interface HostOptions {
  readonly address: string;
  readonly directory: Directory;
  readonly hosts: Hosts;
  /** Of the process. */
  readonly clock: Clock;
  readonly dice: Dice;
  /** False once the faults have ended. */
  readonly isBusy: () => boolean;
}

export function simulatedHost({
  address,
  directory,
  hosts,
  clock,
  dice,
  isBusy,
}: HostOptions): Host {
  const { log, tables, reads, texts } = directory;
  const later = <Value>(value: Value): Promise<Value> =>
    new Promise((resolve) => void clock.after(dice.below(50), () => resolve(value)));
  // Work takes no virtual time, so long work would never pause. Each look at this clock finds that some has passed.
  const lookMs = dice.one([0.05, 0.5, 5, 5]);
  // A busy member has long turns, so its background work meets more commands.
  const busyTurnMs = lookMs === 5 ? dice.one([0.1, 2, 5]) : 0.1;
  const turnMs = (): number => (isBusy() ? busyTurnMs : 0.1);
  let workedMs = 0;
  return {
    clock,
    loop: {
      now: () => {
        workedMs += lookMs * dice.below(3);
        return clock.now() + workedMs;
      },
      after: (ms, action) => clock.after(ms, action),
      nextTurn: (action) => void clock.after(turnMs(), action),
      afterRequests: (action) => void clock.after(0, action),
    },
    randomBytes: (length) => dice.bytes(length),
    hashPassword: (password) => later(`plain:${password}`),
    isPassword: (password, hash) => later(hash === `plain:${password}`),
    files: {
      read(path) {
        const file = log.files.get(path.slice(directory.path.length + 1));
        return texts.get(path) ?? (file ? Buffer.from(file.read(0, file.length)).toString() : null);
      },
      replace: (path, text) => void texts.set(path, text),
      replaceSoon: async (path, text) => void texts.set(path, text),
      createDirectory: async () => {},
    },
    damagedFiles: () => ({
      mayHeal: async () => false,
      deleteBut: async () => false,
      setAside: () => Promise.reject(new Error('this host sets no files aside')),
    }),
    disk: (path) =>
      dirname(path) === directory.path
        ? mountTableDisk(tables, reads, clock, dice, turnMs)
        : mountDisk(log),
    statfs: async () => ({ bsize: 4096, blocks: 2 ** 30, bavail: 2 ** 29 }),
    network: (options) => ({
      ...hosts.networkAt(address, new Map(Object.entries(options.addresses)), options),
      renewTls() {},
    }),
    ask: (question) =>
      hosts.ask(
        address,
        dialled(`http://${addressText(question.address)}`),
        clock,
        question.timeoutMs,
      ),
  };
}
