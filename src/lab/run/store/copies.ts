/**
 * Copies of data directories, and whether the other members can know that one is outdated. Nobody can
 * detect a copy that has all that they have saved about its member, so no fault may rest on such a copy.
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
  /** The member's name among Raft's nodes. */
  readonly node: string;
  /** The term, and the end of the log. */
  readonly holdings: Position;
}

/** Null if a member cannot start on it. */
export async function examineCopy(path: string): Promise<Copy | null> {
  try {
    const { node } = JSON.parse(await readFile(join(path, membersFile), 'utf8')) as Bootstrap;
    const { replay, findings } = await examineStore(nodeDisk(path));
    if (replay === null || findings.length > 0) return null;
    const index = Math.max(replay.lastIndex, replay.snapshot?.meta.index ?? 0);
    return { path, node, holdings: { term: replay.hardState.currentTerm, index } };
  } catch {
    return null;
  }
}

/** Whether each of these directories says that the member has come further than its copy. */
export async function isOutdated(copy: Copy, witnesses: readonly string[]): Promise<boolean> {
  const knows = async (directory: string): Promise<boolean> => {
    const state = await readState(nodeDisk(directory)).catch(() => null);
    const binding = bindingOf(state?.cluster ?? null, copy.node);
    return binding !== undefined && isBefore(copy.holdings, binding.mark);
  };
  return (await Promise.all(witnesses.map(knows))).every(Boolean);
}
