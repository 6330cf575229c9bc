/** Detects a server that is paused, or gone without closing its connection. */

import type { Socket } from 'node:net';
import { after } from '../../common/timers.ts';
import type { GrpcClient } from '../../rpc/grpc/client.ts';

/**
 * The length of a tick. After a stall of this process, waiting input is read before the next tick, so
 * the stall does not count as the server's silence.
 */
const tickMs = 1000;

/** After this silence, the server is asked whether it is there. */
const silentTicks = 2;

/** The server has this time to answer. */
const answerTicks = 5;

/** etcd closes the connection of a client that asks more often than each 5 s. */
const pauseTicks = 6;

/**
 * Closes the connection when its server does not answer. Any bytes count as an answer, because on a thin link the ping
 * may wait behind a long message. During a long request, these bytes are the server's flow-control credit.
 */
export function keepAlive(socket: Socket, client: GrpcClient): void {
  let bytes = 0;
  let silence = 0;
  let sincePing = pauseTicks;
  let isAsked = false;
  const tick = (): void => {
    cancelTimer = after(tickMs, tick);
    silence++;
    sincePing++;
    // etcd does not want to be asked by clients without calls. They have nothing to lose, too.
    if (socket.bytesRead !== bytes || client.openCalls === 0) {
      bytes = socket.bytesRead;
      silence = 0;
      isAsked = false;
    } else if (isAsked && sincePing >= answerTicks) {
      socket.destroy(new Error('the server does not answer'));
    } else if (!isAsked && silence >= silentTicks && sincePing >= pauseTicks) {
      isAsked = true;
      sincePing = 0;
      client.ping();
    }
  };
  let cancelTimer = after(tickMs, tick);
  socket.once('close', () => cancelTimer());
}
