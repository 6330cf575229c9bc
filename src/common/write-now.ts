import { writeSync } from 'node:fs';
import { Socket } from 'node:net';

/** Node.js does not document this. Windows has no descriptors for sockets, and says -1. */
interface WithHandle {
  readonly _handle?: { readonly fd?: number } | null;
}

/**
 * Writes the first `length` bytes to a socket, and the caller may use their memory again at once.
 * `socket.write` makes a request, a native object and a callback even if the system takes everything. So if
 * nothing waits, the bytes go straight to the descriptor, and the socket only gets what is left.
 */
export function writeNow(socket: Socket, bytes: Uint8Array, length: number): void {
  const written = writeDirectly(socket, bytes, length);
  if (written < length) socket.write(Buffer.from(bytes.subarray(written, length)));
}

function writeDirectly(socket: Socket, bytes: Uint8Array, length: number): number {
  // A subclass may change the bytes, as that of TLS does.
  if (socket.constructor !== Socket) return 0;
  if (socket.connecting || !socket.writable || socket.writableLength > 0) return 0;
  const fd = (socket as WithHandle)._handle?.fd ?? -1;
  try {
    return fd < 0 ? 0 : writeSync(fd, bytes, 0, length);
  } catch {
    // The system's buffer is full, or the connection is broken. The socket handles both.
    return 0;
  }
}
