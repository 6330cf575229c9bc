/** Implements `startStore`, which runs a store member inside the current process. */

import { onAbort } from '../../common/on-abort.ts';
import { isError } from '../../common/realm.ts';
import { createDirectory } from '../../persistence/disk/node-disk.ts';
import { signalOf } from '../client/arguments.ts';
import type { StoreClient } from '../client/index.ts';
import { checkRootPassword, clientFactory } from './client-factory.ts';
import {
  createTemporaryDirectory,
  isStandaloneDirectory,
  removeTemporaryDirectory,
} from './directories.ts';
import { logOf } from './log.ts';
import { codedError, MemberThread } from './member-thread.ts';
import {
  addressFlags,
  backupFlags,
  checkOptions,
  checkOptionsAreSet,
  directoryOf,
  embeddingOf,
  parsePeers,
  type StoreOptions,
  sharedFlags,
  storeOptionKinds,
} from './options.ts';

/** A member that runs in this process. `await using` stops it at the end of the block. */
export interface Store<Value = string> extends AsyncDisposable {
  /** A client that connects to this member. The client is closed when the member stops. */
  readonly client: StoreClient<Value>;
  /** The URLs at which other clients on this machine reach the member. */
  readonly endpoints: readonly string[];
  /**
   * Resolves when this member has caught up and votes, so that a rolling restart can proceed. Rejects if the member
   * stops first, or if the password of `root` differs from `rootPassword`.
   */
  readonly ready: Promise<void>;
  /**
   * Resolves when the member has stopped: to null after `stop` or removal from the cluster, else to an error message.
   */
  readonly ended: Promise<string | null>;
  /**
   * Closes `client`, transfers leadership, and stops the member. Waits less than a second for other members and
   * clients. Without a `directory`, the data is deleted.
   */
  stop(): Promise<void>;
}

/**
 * How long `stop` waits for each of two steps: the leadership transfer, and the completion of other clients' open
 * calls. The timeout is short, because a process supervisor is waiting for the exit, and the other members may be
 * stopping too.
 */
const stopWaitMs = 300;

/**
 * Starts a member of the store in a worker thread. Without options, it is a temporary store for tests.
 *
 * A store without `peers` is ready when this resolves. With `peers`, await `ready` to wait for the other members.
 *
 * @throws TypeError when an option or a flag is unknown or wrong
 * @throws Error when the directory, an address or a certificate cannot be used. Its `code` says why, such as
 * `DIRECTORY_IN_USE`: see docs/store/in-your-program.md
 */
export async function startStore<Value = string>(
  options: StoreOptions<Value> = {},
): Promise<Store<Value>> {
  try {
    return await start(options);
  } catch (error) {
    const isInvalid = isError(error) && error.name === 'TypeError';
    throw isInvalid ? Object.assign(error, { code: 'INVALID_OPTION' }) : error;
  }
}

async function start<Value>(options: StoreOptions<Value>): Promise<Store<Value>> {
  checkOptions('startStore', options, storeOptionKinds);
  checkOptionsAreSet(options);
  const clientOf = clientFactory('startStore', options);
  const { name, peers } = options;
  const signal = signalOf({ usage: 'startStore', names: [] }, { signal: options.signal });
  const persistentDirectory = directoryOf(options);
  const isTemporary = persistentDirectory === null;
  const flags = [
    ...addressFlags(options),
    ...backupFlags(options),
    ...sharedFlags(options, isTemporary),
  ];
  if (
    !isTemporary &&
    peers &&
    parsePeers(peers).length > 1 &&
    isStandaloneDirectory(persistentDirectory)
  ) {
    const message = `${persistentDirectory} is the directory of a store without peers, which would form a separate cluster (split brain). Give this member a new directory`;
    throw codedError('DIRECTORY_MISMATCH', message);
  }
  const onLog = logOf(options, name || 'default', isTemporary);
  // The member takes a path with quotes or spaces at its ends literally only if it exists.
  if (!isTemporary) await createDirectory(persistentDirectory);
  signal?.throwIfAborted();
  const directory = persistentDirectory ?? createTemporaryDirectory();
  const thread = new MemberThread({
    flags: [`--data-dir=${directory}`, ...flags],
    embedding: embeddingOf(options),
    cutFrom: [],
    onLog,
  });
  let client: StoreClient<Value> | undefined;
  const ended = thread.ended.then((reason) => {
    client?.close();
    if (isTemporary) removeTemporaryDirectory(directory);
    return reason;
  });
  const stop = async (): Promise<void> => {
    client?.close();
    await thread.stop(stopWaitMs);
    await ended;
  };
  const removeAbortListener = signal && onAbort(signal, () => void stop());
  try {
    const access = await thread.listening;
    client = clientOf([access]);
    const ready = thread.ready.then(() => checkRootPassword(thread, options));
    // Avoid an unhandled rejection if the program never awaits `ready`.
    ready.catch(() => {});
    if (!peers) await ready;
    signal?.throwIfAborted();
    return { client, endpoints: access.endpoints, ready, ended, stop, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await stop();
    signal?.throwIfAborted();
    throw error;
  } finally {
    removeAbortListener?.();
  }
}
