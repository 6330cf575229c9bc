/** The simulated environment of one member process: its clock, event loop, disk and network. */

import { dirname } from 'node:path';
import type { Folders } from '../../../src/cluster/startup/folders.ts';
import { formatAddress } from '../../../src/common/socket-address.ts';
import type { Rng } from '../../../src/lab/model/rng.ts';
import { ReadError } from '../../../src/persistence/disk/read-error.ts';
import type { Clock } from '../../../src/replica/index.ts';
import { dialAddressOf } from '../../../src/store/server/config/urls.ts';
import { corruptFilesOf } from '../../../src/store/server/directory/corrupt-files.ts';
import type { TextFiles } from '../../../src/store/server/directory/text-files.ts';
import type { Host } from '../../../src/store/server/host.ts';
import type { Hosts } from '../network/hosts.ts';
import type { ThreadPoolModel } from './background-io-faults.ts';
import { type Mount, mountFolder, mountTables } from './member-disk.ts';
import type { Volume } from './volume.ts';

export interface HostOptions {
  readonly address: string;
  readonly volume: Volume;
  readonly hosts: Hosts;
  /** The clock of the member's process. */
  readonly clock: Clock;
  readonly threads: ThreadPoolModel;
  readonly rng: Rng;
  /** Whether to simulate a busy event loop, with long turns. False once the fault phase has ended. */
  readonly isBusy: () => boolean;
  readonly timeOfDayMs: () => number;
  /** Wraps the step that moves corrupted files aside, so that the simulator can track it. Must call `quarantine`. */
  readonly trackRepair: (quarantine: () => Promise<string>) => Promise<string>;
}

export function simulatedHost({
  address,
  volume,
  hosts,
  clock,
  threads,
  rng,
  isBusy,
  timeOfDayMs,
  trackRepair,
}: HostOptions): Host {
  const later = <Value>(value: Value): Promise<Value> =>
    new Promise((resolve) => void clock.after(rng.below(50), () => resolve(value)));
  // Each read of the event loop's clock advances it. Otherwise computation would take no virtual time, and long tasks
  // would never yield.
  const clockReadMs = rng.pick([0.05, 0.5, 5, 5]);
  // A busy member has long event loop turns, so its background work interleaves with more commands.
  const busyTurnMs = clockReadMs === 5 ? rng.pick([0.1, 2, 5]) : 0.1;
  const turnMs = (): number => (isBusy() ? busyTurnMs : 0.1);
  let workedMs = 0;
  const mount: Mount = { volume, clock, rng, turnMs, threads };
  // Each file operation waits for an event loop turn, so that a crash can happen between any two of them.
  const turn = (): Promise<void> => new Promise((resolve) => void clock.after(turnMs(), resolve));
  const folders: Folders = {
    namesIn: async (folder) => volume.read(volume.namesIn(folder), folder),
    create: (folder) => turn().then(() => volume.folder(folder)),
    rename: (from, to) => turn().then(() => volume.rename(from, to)),
    remove: (path) => turn().then(() => volume.remove(path)),
    disk: (folder) => mountFolder(mount, folder),
    timeOfDayMs,
  };
  return {
    clock,
    loop: {
      now: () => {
        workedMs += clockReadMs * rng.below(3);
        return clock.now() + workedMs;
      },
      after: (ms, action) => clock.after(ms, action),
      nextTurn: (action) => void clock.after(turnMs(), action),
      afterRequests: (action) => void clock.after(0, action),
    },
    backgroundIo: threads.budget,
    randomBytes: (length) => rng.bytes(length),
    hashPassword: (password) => later(`plain:${password}`),
    isPassword: (password, hash) => later(hash === `plain:${password}`),
    files: textFiles(volume),
    corruptFiles: (flags) => {
      const files = corruptFilesOf(flags, folders);
      return {
        ...files,
        quarantine: (...parts) => trackRepair(() => files.quarantine(...parts)),
      };
    },
    disk: (path, observer) =>
      dirname(path) === volume.dataDir
        ? mountTables(mount, path)
        : mountFolder(mount, path, observer),
    statfs: async () => ({ frsize: 1, blocks: volume.capacityBytes, bavail: volume.reportedBytes }),
    diskLimits: new Map(),
    network: (options) => ({
      ...hosts.networkAt(
        address,
        new Map(Object.entries(options.addresses)),
        options,
        (name, connect) => threads.afterLookup(name, connect),
      ),
      renewTls() {},
    }),
    ask: (request) =>
      hosts.ask(
        address,
        dialAddressOf(`http://${formatAddress(request.address)}`),
        clock,
        request.timeoutMs,
      ),
  };
}

function textFiles(volume: Volume): TextFiles {
  const replace = (path: string, text: string): void => volume.replace(path, Buffer.from(text));
  return {
    read(path) {
      const file = volume.file(path);
      try {
        return file ? Buffer.from(volume.read(file.read(0, file.length))).toString() : null;
      } catch (error) {
        throw new ReadError(path, error as Error);
      }
    },
    replace,
    replaceUnsynced: async (path, text) => replace(path, text),
    createDirectory: async () => {},
  };
}
