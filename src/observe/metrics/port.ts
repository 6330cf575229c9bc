import { once } from 'node:events';
import type { Server } from 'node:net';
import { messageOf } from '../../common/message-of.ts';
import { isError } from '../../common/realm.ts';

/** The desired address of a node's server. */
export interface BindOptions {
  /** The first node's port. Each node listens on `basePort + position`. If 0, any free port is used. */
  readonly basePort: number;
  /** This node's zero-based index among the nodes that share `basePort`. */
  readonly position: number;
  readonly host: string;
}

/**
 * Binds the server to `basePort + position`. If that port is in use, out of range or not permitted,
 * it logs that and falls back to any free port. Later server errors are only logged.
 *
 * @returns the port, or null when no port could be used, which is logged too. Never throws, because
 * a node must not fail because of its metrics.
 */
export async function bindWithFallback(
  server: Server,
  { basePort, position, host }: BindOptions,
  log: (line: string) => void,
): Promise<number | null> {
  const preferredPort = basePort === 0 ? 0 : basePort + position;
  const first = await bind(server, preferredPort, host);
  const bound = typeof first === 'number' ? first : await bind(server, 0, host);
  if (typeof bound !== 'number') {
    log(
      `metrics: cannot listen on any port of ${host} (${messageOf(bound)}); continuing without a metrics server`,
    );
    return null;
  }
  if (typeof first !== 'number') {
    log(
      `metrics: cannot listen on ${host}:${preferredPort} (${messageOf(first)}); using port ${bound}`,
    );
  }
  server.on('error', (error) => log(`metrics: ${error.message}`)); // a connection could not be accepted
  return bound;
}

/** Binds to this port (0: any). Returns the port, or the error. */
async function bind(server: Server, port: number, host: string): Promise<number | Error> {
  try {
    server.listen(port, host); // throws when the port is out of range
    await once(server, 'listening'); // throws for every other reason
    const address = server.address();
    return typeof address === 'object' && address !== null ? address.port : new Error('closed');
  } catch (error) {
    return isError(error) ? error : new Error(String(error));
  }
}
