/** Keeps the messages of a node within the limit of its network. */

import { checkSettings, defaultSettings, type Settings } from '../raft/index.ts';

/** The message size limit of a network, or undefined for a node without a network. */
type Limit = { readonly maxMessageBytes: number } | undefined;

/** Encoding an entry or snapshot chunk into a message increases its size by at most this factor. */
const maxEncodingFactor = 2;

/** @throws TypeError when a command of that length could be too long for a message */
export function checkCommandBytes(network: Limit, maxCommandBytes: number): void {
  const isCount = Number.isSafeInteger(maxCommandBytes) && maxCommandBytes > 0;
  if (isCount && maxEncodingFactor * maxCommandBytes <= (network?.maxMessageBytes ?? Infinity))
    return;
  throw new TypeError(
    `maxCommandBytes must be a positive integer, and at most half of the network's ` +
      `maxMessageBytes ${network?.maxMessageBytes}: ${maxCommandBytes}`,
  );
}

/**
 * The settings of a node: the given ones, and the defaults, reduced if the network needs smaller
 * messages.
 *
 * @throws TypeError when a given setting is not valid, or allows messages that the network cannot
 * carry, because a node that needs one would wait for ever
 */
export function settingsWithin(network: Limit, given: Partial<Settings> = {}): Settings {
  const present = Object.entries(given).filter(([, value]) => (value ?? null) !== null);
  const settings: Settings = { ...defaultSettings, ...Object.fromEntries(present) };
  try {
    checkSettings(settings);
  } catch (error) {
    throw new TypeError(`settings: ${(error as Error).message}`);
  }
  const fitting: { maxAppendBytes?: number; maxSnapshotChunkBytes?: number } = {};
  for (const name of ['maxAppendBytes', 'maxSnapshotChunkBytes'] as const) {
    const maxBytes = Math.floor((network?.maxMessageBytes ?? Infinity) / maxEncodingFactor);
    if (given[name] !== undefined && given[name] > maxBytes) {
      throw new TypeError(
        `settings.${name} must be at most 1/${maxEncodingFactor} of the network's maxMessageBytes ` +
          `${network?.maxMessageBytes}: ${given[name]}`,
      );
    }
    fitting[name] = Math.min(settings[name], maxBytes);
  }
  return { ...settings, ...fitting };
}
