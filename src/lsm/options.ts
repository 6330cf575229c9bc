/** The options of an engine, and its limits. */

import { checkOptionalsOf, shown } from '../common/options.ts';
import { inNextTurn } from '../common/timers.ts';
import type { FileDamage } from '../persistence/file-damage.ts';
import type { Shape } from './picking.ts';
import { type EngineSpace, endlessSpace } from './space.ts';

/** All are optional. */
export interface EngineOptions {
  /** A memtable is flushed when it takes this much memory. Default: 16 MiB. */
  readonly memtableBytes?: number;
  /** How much memory the cache of blocks may take. Default: 64 MiB. */
  readonly cacheBytes?: number;
  /** The size of tables from level 1 on. Default: 8 MiB. */
  readonly tableBytes?: number;
  /** Lets others have their turn during long work. Default: `setImmediate`. */
  readonly pause?: () => Promise<void>;
  /** Like `pause`, but called during a long read. Default: `pause`. */
  readonly pauseRead?: () => Promise<void>;
  /** Grants disk space before each merge. Default: there is always enough. */
  readonly space?: EngineSpace;
  /** Called when a read, a merge or a snapshot of the open engine meets damage, before it fails. */
  readonly onDamage?: (damage: FileDamage) => void;
  /** Called when the disk fails a read of a table. The reader gets the same error. */
  readonly onReadFailure?: (error: Error) => void;
}

const mebibyte = 2 ** 20;
/** The most bytes of a key and its value together. */
const maxEntryBytes = 256 * mebibyte;

/** The maximum number of full memtables that may wait for their flush. With more, writers should wait. */
export const maxFull = 1;

/** @throws RangeError when an entry is too large */
export function checkSize(bytes: number): void {
  if (bytes > maxEntryBytes) throw new RangeError(`an entry of ${bytes} bytes is too large`);
}

const nextTurn = (): Promise<void> => new Promise((resolve) => inNextTurn(resolve));

/** @throws TypeError when an option is misspelt, or cannot be used */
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
  checkOptionalsOf('an engine', options, kinds);
  const {
    memtableBytes = 16 * mebibyte,
    cacheBytes = 64 * mebibyte,
    tableBytes = 8 * mebibyte,
    pause = nextTurn,
    pauseRead = pause,
    space = endlessSpace,
    onDamage = () => {},
    onReadFailure = () => {},
  } = options;
  const sizes = { memtableBytes, cacheBytes, tableBytes };
  for (const [name, bytes] of Object.entries(sizes)) {
    if (!(bytes >= 0))
      throw new TypeError(`an engine: ${name} must be at least 0, and not ${shown(bytes)}`);
  }
  return { pause, pauseRead, space, onDamage, onReadFailure, ...sizes };
}

export function shapeFor({ memtableBytes, space }: Required<EngineOptions>): Shape {
  return {
    newestTables: 4,
    get firstBytes() {
      return 8 * Math.min(memtableBytes, space.fileBytes);
    },
    growth: 10,
  };
}
