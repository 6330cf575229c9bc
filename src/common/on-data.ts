import { Socket } from 'node:net';

/** Takes the first `length` bytes, which are valid during the call only. */
type Receive = (bytes: Buffer, length: number) => void;

/** All sockets share it, because Node.js reads one at a time. The size is that of its own reads. */
const memory = Buffer.allocUnsafeSlow(64 * 1024);

/**
 * Like `socket.on('data', receive)`, but without new memory and a stream for each read. The socket must have
 * no other listener for `data`, because these events soon stop.
 */
export function onData(socket: Socket, receive: Receive): void {
  // A subclass may change the bytes, as that of TLS does.
  let maySwitch = socket.constructor === Socket;
  socket.on('data', (chunk: Buffer) => {
    receive(chunk, chunk.length);
    // What the stream holds must come first.
    if (!maySwitch || socket.isPaused() || socket.readableLength > 0) return;
    maySwitch = false;
    readIntoMemory(socket, receive);
  });
}

interface Internals {
  readonly _handle?: { useUserBuffer?(buffer: Uint8Array): void } | null;
  [field: symbol]: unknown;
}

/**
 * Does what the option `onread` does, which a server cannot give to its sockets. Node.js does not document
 * these fields (lib/net.js). If one is missing, `data` goes on.
 */
function readIntoMemory(socket: Socket, receive: Receive): void {
  const internals = socket as unknown as Internals;
  const fields = Object.getOwnPropertySymbols(socket);
  const buffer = fields.find(({ description }) => description === 'kBuffer');
  const callback = fields.find(({ description }) => description === 'kBufferCb');
  if (!buffer || !callback || !internals._handle?.useUserBuffer) return;
  internals[buffer] = memory;
  // A result of false would pause the socket.
  internals[callback] = (length: number): void => void receive(memory, length);
  internals._handle.useUserBuffer(memory);
}
