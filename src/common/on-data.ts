import type { Readable } from 'node:stream';

/**
 * The same as `socket.on('data', receive)`, with less work for each chunk. `Readable` would schedule a
 * callback to ask the socket for more. But a socket reads on by itself until `push` returns false, so a
 * chunk that need not wait is only emitted.
 */
export function onData(socket: Readable, receive: (chunk: Buffer) => void): void {
  socket.on('data', receive);
  const { push } = socket;
  socket.push = (chunk: Buffer | null): boolean => {
    const isNext = socket.readableFlowing === true && socket.readableLength === 0;
    if (chunk === null || !isNext) return push.call(socket, chunk);
    socket.emit('data', chunk);
    return true;
  };
}
