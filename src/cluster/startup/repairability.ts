/** Determines whether a node with corrupt files can heal itself, and if not, why. */

import { basename } from 'node:path';
import type { FileCorruption } from '../../persistence/integrity/file-corruption.ts';
import { stateFile } from '../identity/index.ts';

export type Repairability =
  | 'heals'
  /** The node is not configured to rejoin the cluster automatically. */
  | 'noOption'
  | 'tooOften'
  /** There is no other voter. */
  | 'alone'
  /** The other voters do not form a quorum. */
  | 'noMajority'
  /** The other voters lack a quorum, but the node can start without the corrupt file. */
  | 'dispensable'
  /** The transport or the state machine's files do not support self-healing. */
  | 'unsupported'
  /** The node's identity cannot be determined from the remaining files. */
  | 'unknown';

export interface RepairConditions {
  readonly node: string;
  readonly voters: readonly string[];
  readonly isSupported: boolean;
  readonly isIdentified: boolean;
  readonly mayRejoin: boolean;
  /** Whether the node is still within its daily limit of automatic repairs. See `CorruptFiles.mayRepair`. */
  readonly mayRepair: boolean;
}

export interface CorruptionStatus {
  readonly corruption: FileCorruption;
  readonly repairability: Repairability;
  /** The pending repair request, or null. `reason` describes the state of each peer. */
  readonly repairRequest: { readonly reason: string; readonly waitedMs: number } | null;
}

export function repairabilityOf(
  { where }: FileCorruption,
  conditions: RepairConditions,
): Repairability {
  const { node, voters, isSupported, isIdentified, mayRejoin, mayRepair } = conditions;
  const others = voters.filter((voter) => voter !== node).length;
  if (others > 0 && !isSupported) return 'unsupported';
  if (2 * others <= voters.length) {
    if (basename(where) === stateFile) return 'dispensable';
    return others === 0 ? 'alone' : 'noMajority';
  }
  if (!isIdentified) return 'unknown';
  if (!mayRejoin) return 'noOption';
  return mayRepair ? 'heals' : 'tooOften';
}
