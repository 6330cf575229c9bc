/** The options of an engine, and its limits. */

import { checkOptionalOptions, describeValue } from '../../common/options.ts';
import { inNextTurn } from '../../common/timers.ts';
import type { FileCorruption } from '../../persistence/integrity/file-corruption.ts';
import type { LevelLimits } from './compaction-picker.ts';
import { type EngineSpace, unlimitedSpace } from './space.ts';

/** The options of `Engine.open`. */
export interface EngineOptions {
  /** A memtable is flushed when it takes this much memory. Default: 16 MiB. */
  readonly memtableBytes?: number;
  /** The size limit of the block cache. Default: 64 MiB. */
  readonly cacheBytes?: number;
  /** The target size of SSTables in level 1 and deeper. Default: 8 MiB. */
  readonly tableBytes?: number;
  /** Called to yield to the event loop during long work. Default: `setImmediate`. */
  readonly pause?: () => Promise<void>;
  /** Like `pause`, but called during a long read. Default: `pause`. */
  readonly pauseRead?: () => Promise<void>;
  /** Reserves disk space before each compaction. By default, space is assumed to be unlimited. */
  readonly space?: EngineSpace;
  /** Called when a read, compaction or snapshot detects corruption, before that operation fails. */
  readonly onDamage?: (corruption: FileCorruption) => void;
  /** Called when reading a table from disk fails. The operation that was reading gets the same error. */
  readonly onReadFailure?: (error: Error) => void;
}

const mebibyte = 2 ** 20;
/** The maximum combined size of a key and its value. */
const maxEntryBytes = 256 * mebibyte;

/** The maximum number of full memtables that may be waiting to be flushed. Above it, writers should stall. */
export const maxImmutableMemtables = 1;

/** @throws RangeError when an entry is too large */
export function checkSize(bytes: number): void {
  if (bytes > maxEntryBytes)
    throw new RangeError(`entry of ${bytes} bytes is too large (max ${maxEntryBytes})`);
}

const nextTurn = (): Promise<void> => new Promise((resolve) => inNextTurn(resolve));

/** @throws TypeError when an option is misspelt or invalid */
export function withDefaults(options: EngineOptions): Required<EngineOptions> {
  const kinds = {
    memtableBytes: 'number',
    cacheBytes: 'number',
    tableBytes: 'number',
    pause: 'function',
    pauseRead: 'function',
    space: 'object',
    onDamage: 'function',
    onReadFailure: 'function',
  } as const;
  checkOptionalOptions('an engine', options, kinds);
  const {
    memtableBytes = 16 * mebibyte,
    cacheBytes = 64 * mebibyte,
    tableBytes = 8 * mebibyte,
    pause = nextTurn,
    pauseRead = pause,
    space = unlimitedSpace,
    onDamage = () => {},
    onReadFailure = () => {},
  } = options;
  const sizes = { memtableBytes, cacheBytes, tableBytes };
  for (const [name, bytes] of Object.entries(sizes)) {
    if (!(bytes >= 0))
      throw new TypeError(`an engine: ${name} must be at least 0, got ${describeValue(bytes)}`);
  }
  return { pause, pauseRead, space, onDamage, onReadFailure, ...sizes };
}

export function levelLimitsFor({ memtableBytes, space }: Required<EngineOptions>): LevelLimits {
  return {
    level0Tables: 4,
    get level1Bytes() {
      return 8 * Math.min(memtableBytes, space.fileBytes);
    },
    sizeRatio: 10,
  };
}
