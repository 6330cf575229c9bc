/** The events that the state machine emits while it applies commands. Listeners return nothing. */

import type { Lease } from '../../mvcc/leases.ts';
import type { LeaseExpiry } from './lease-expiry.ts';
import type { TokenAnnouncement } from './token-announcement.ts';

export type MachineEvent =
  /** A write was applied, or a snapshot was restored. */
  | { readonly kind: 'changed' }
  /** A compaction is about to be applied. */
  | { readonly kind: 'compacting' }
  /** A compaction or a deferred deletion has left work for garbage collection. */
  | { readonly kind: 'garbage' }
  /** The member list may have changed. */
  | { readonly kind: 'members' }
  | { readonly kind: 'spaceDisarmed' }
  | { readonly kind: 'token'; readonly note: TokenAnnouncement }
  | { readonly kind: 'leaseGranted' | 'leaseEnded'; readonly lease: Lease }
  /** A lease expiry command is about to be applied. */
  | { readonly kind: 'leaseExpiry'; readonly expiry: LeaseExpiry }
  | LeaseEnding;

/** A lease is about to end, and still has its keys. */
export interface LeaseEnding {
  readonly kind: 'leaseEnding';
  readonly lease: Lease;
  /** The revision after the lease has ended. */
  readonly revision: number;
  /** The term of the leader that expired the lease. Null if a client revoked it. */
  readonly term: number | null;
}

export type EmitEvent = (event: MachineEvent) => void;
