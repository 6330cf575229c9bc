/**
 * Decides whether the other members can detect that a copy of a member's data directory is stale. Each member persists
 * the latest log position that it knows for each peer. If a copy's log reaches that position, the copy does not look
 * stale, so the test must not use it to inject a fault.
 */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { bindingOf, isBefore, type Position } from '../../../src/cluster/identity/record.ts';
import { readState } from '../../../src/cluster/identity/state-file.ts';
import { nodeDisk } from '../../../src/persistence/index.ts';
import { examineStore } from '../../../src/persistence/repair/examine.ts';
import type { Bootstrap } from '../../../src/store/server/cluster/bootstrap.ts';
import { membersFile } from '../../../src/store/server/directory/files.ts';

export interface Copy {
  readonly path: string;
  /** The member's Raft node ID. */
  readonly node: string;
  /** The copy's current term and last log index. */
  readonly position: Position;
}

/**
 * Reads the node ID and log position from a copied data directory. Returns null if a member could not start from it.
 */
export async function examineCopy(path: string): Promise<Copy | null> {
  try {
    const { node } = JSON.parse(await readFile(join(path, membersFile), 'utf8')) as Bootstrap;
    const { replay, findings } = await examineStore(nodeDisk(path));
    if (replay === null || findings.length > 0) return null;
    const index = Math.max(replay.lastIndex, replay.snapshot?.meta.index ?? 0);
    return { path, node, position: { term: replay.hardState.currentTerm, index } };
  } catch {
    return null;
  }
}

/**
 * Whether every other member has recorded on disk that the copied member's log has advanced beyond the copy.
 */
export async function isOutdated(copy: Copy, peerDirectories: readonly string[]): Promise<boolean> {
  const hasLaterPosition = async (directory: string): Promise<boolean> => {
    const state = await readState(nodeDisk(directory)).catch(() => null);
    const binding = bindingOf(state?.cluster ?? null, copy.node);
    return binding !== undefined && isBefore(copy.position, binding.mark);
  };
  return (await Promise.all(peerDirectories.map(hasLaterPosition))).every(Boolean);
}
