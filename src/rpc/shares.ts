/**
 * Divides memory among connections. Each may always hold a little. Beyond that, it may hold no more than is still free.
 * So one connection gets at most half, and leaves room for the others. (Choudhury and Hahne, "Dynamic queue length
 * thresholds for shared-memory packet switches", 1998)
 */

import { codes, GrpcError } from './grpc/status.ts';

/** A connection may hold this much even of a full pool, in bytes. */
export const guaranteedBytes: number = 16 * 1024;

export class Pool {
  readonly limitBytes: number;
  heldBytes = 0;
  /** Set when a connection has found no room. */
  wasShort = false;

  constructor(limitBytes: number = Number.POSITIVE_INFINITY) {
    this.limitBytes = limitBytes;
  }
}

/** What one connection holds of a pool. */
export class Share {
  readonly pool: Pool;
  heldBytes = 0;

  constructor(pool: Pool) {
    this.pool = pool;
  }

  hasRoom(bytes: number): boolean {
    const hasRoom = this.fits(bytes);
    if (!hasRoom) this.pool.wasShort = true;
    return hasRoom;
  }

  /**
   * Whether a small item fits. So that it need not wait behind large ones, it may exceed its connection's share, and
   * the pool by a quarter.
   */
  hasRoomForSmall(bytes: number): boolean {
    return this.hasRoom(bytes) || this.pool.heldBytes + bytes <= 1.25 * this.pool.limitBytes;
  }

  protected fits(bytes: number): boolean {
    const { limitBytes, heldBytes } = this.pool;
    const freeBytes = limitBytes - heldBytes;
    // Closed connections may still hold their guarantee, so that has a limit too.
    if (this.heldBytes + bytes <= guaranteedBytes) return freeBytes > -limitBytes;
    // Otherwise something larger than the pool would never fit.
    return heldBytes === 0 || this.heldBytes + bytes <= freeBytes;
  }

  /** Whether it holds much of a pool that is far over its limit, because of memory that could not be refused. */
  get isOverdrawn(): boolean {
    const { limitBytes, heldBytes } = this.pool;
    return heldBytes > 1.5 * limitBytes && this.heldBytes > guaranteedBytes && !this.hasRoom(0);
  }

  /** Returns false, and takes nothing, if there is no room. */
  take(bytes: number): boolean {
    if (!this.hasRoom(bytes)) return false;
    this.add(bytes);
    return true;
  }

  /** Counts memory that is in use already. */
  add(bytes: number): void {
    this.heldBytes += bytes;
    this.pool.heldBytes += bytes;
  }

  giveBack(bytes: number): void {
    this.add(-bytes);
  }
}

/** The memory that a server spends on one connection. */
export interface Account {
  /** Open calls, and what lives as long as they do. */
  readonly calls: Share;
  /** Requests that have arrived in part. */
  readonly arriving: Share;
  /** Requests that wait until they are carried out. */
  readonly requests: Share;
  /** Answers that are being built, or that the client has not read. */
  readonly answers: Share;
  /** After this time without progress, the client has stalled. */
  readonly stalledMs: number;
  /** Counts an answer until the client has read it. */
  sent(bytes: number): void;
  /** Returns the error for a call that has found no room. */
  refuse(): GrpcError;
}

/** The memory of an open call or request besides its own bytes. */
export const callBytes = 2000;

const endless = new Share(new Pool());

/** The account of a connection without limits. */
export const unlimited: Account = {
  calls: endless,
  arriving: endless,
  requests: endless,
  answers: endless,
  stalledMs: Number.POSITIVE_INFINITY,
  sent() {},
  refuse: () => new GrpcError(codes.resourceExhausted, 'too many requests'),
};
