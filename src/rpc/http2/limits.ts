/** Limits for the other side of a connection, which may be hostile. */

/** The most streams that it may have open. */
export const maxStreams: number = 50_000;

/**
 * How much data the other side may send before it is given credit: see receive-window.ts. The first window takes a second
 * at 1 Mbit/s. Each stream has the largest window, so only that of the connection limits it.
 */
export const firstWindowBytes: number = 128 * 1024;
export const mostWindowBytes: number = 16 * 1024 * 1024;

/**
 * While the socket has more than this to send, in bytes, it gets no more of long answers. Short ones only wait
 * for what it has.
 */
export const maxQueuedBytes: number = 256 * 1024;

/** If this many bytes wait for a client to read them, it may only send `trickleBytes` for each part that it reads. */
export const maxUnreadBytes: number = 4 * 1024 * 1024;

/** Enough for pings, credit and renewals of leases. */
export const trickleBytes: number = 4 * 1024;

/** After this many bytes from the other side, other connections have their turn. */
export const maxTurnBytes: number = 64 * 1024;

/** How many frames without a use may come within a second, and before one with a use. */
export const maxIdleFrames: number = 10_000;

/** How many streams the other side may cancel within a second. Clients end watches in this way. */
export const maxCancelled: number = 10_000;

/** How long the other side has to close a connection that has failed, in milliseconds. */
export const closingMs: number = 1000;

/** The frames of streams that this side has reset may still be on their way. */
export const maxRememberedResets: number = 1000;
