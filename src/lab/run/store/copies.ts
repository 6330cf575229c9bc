/**
 * Inspects copies of data directories, and decides whether the other members can detect that a copy is stale. A copy
 * that is as recent as the position they have persisted for its member is undetectable, so no fault may use one.
 */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { bindingOf, isBefore, type Position } from '../../../identity/record.ts';
import { readState } from '../../../identity/state-file.ts';
import { examineStore } from '../../../persistence/examine.ts';
import { nodeDisk } from '../../../persistence/index.ts';
import type { Bootstrap } from '../../../store/server/cluster/bootstrap.ts';
import { membersFile } from '../../../store/server/directory/files.ts';

export interface Copy {
  readonly path: string;
  /** The member's Raft node ID. */
  readonly node: string;
  /** The copy's current term and last log index. */
  readonly position: Position;
}

/** Reads a copy's node ID and log position. Returns null if a member could not start from the copy. */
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

/** Whether every witness directory records a later log position for the member than the copy has. */
export async function isOutdated(copy: Copy, witnesses: readonly string[]): Promise<boolean> {
  const knows = async (directory: string): Promise<boolean> => {
    const state = await readState(nodeDisk(directory)).catch(() => null);
    const binding = bindingOf(state?.cluster ?? null, copy.node);
    return binding !== undefined && isBefore(copy.position, binding.mark);
  };
  return (await Promise.all(witnesses.map(knows))).every(Boolean);
}
