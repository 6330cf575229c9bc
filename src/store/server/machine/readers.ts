/**
 * Read-only views of the state machine for services. Installing a snapshot replaces them, so do not hold one across an
 * `await`.
 */

import type { AccessControl } from '../../mvcc/access.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { LeaseReader } from '../../mvcc/leases.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { OperationCounts } from './operation-counts.ts';
import type { Roster } from './roster.ts';

export type KeyReader = Readonly<Pick<Keyspace, 'revision' | 'compactRevision' | 'view'>>;

export type SizeReader = Pick<
  Keyspace,
  'bytes' | 'databaseBytes' | 'copyBytes' | 'isSizeExact' | 'isDeletionPostponed'
>;

export interface MachineReader {
  readonly keys: KeyReader;
  readonly size: SizeReader;
  readonly leases: LeaseReader;
  readonly roster: Omit<Roster, 'publish' | 'change' | 'renew' | 'noteCorrupt' | 'raise'>;
  readonly access: AccessControl;
  readonly counts: OperationCounts;
  readonly thresholds: Thresholds;
  readonly isRestorePending: boolean;
  readonly isRaisePending: boolean;
}
