/**
 * The HTTP server for the interactive `--play` page. Its requests can kill nodes, so it accepts only same-origin
 * requests on localhost.
 */

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { messageOf } from '../../../../common/message-of.ts';
import { http } from '../../../../common/node-http.ts';
import type { PlayState } from '../../../show/pages/play/protocol.ts';
import { RejectedAction } from './actions.ts';

export interface PlaySite {
  readonly page: string;
  /** Returns the cluster state to display for time `atMs`. Infinity means the present. */
  readonly state: (atMs: number) => PlayState;
  /**
   * Performs the actions in a POST body.
   *
   * @throws RejectedAction
   */
  readonly perform: (body: string) => void;
}

export interface PlayServer {
  readonly url: string;
  readonly close: () => void;
}

type Reply = readonly [status: number, body: string, type?: string];

const maxBodyBytes = 4096;
const maxConnections = 64;
const requestTimeoutMs = 10_000;

/** Listens on a free port of 127.0.0.1. */
export async function servePlay(site: PlaySite): Promise<PlayServer> {
  const server = http.createServer(
    { requestTimeout: requestTimeoutMs },
    async (request, response) => {
      const [status, body, type = 'text/plain'] = await route(site, request).catch(
        (error): Reply => [error instanceof RejectedAction ? 400 : 500, messageOf(error)],
      );
      response.writeHead(status, {
        'Content-Type': `${type}; charset=utf-8`,
        'Cache-Control': 'no-store',
        'X-Content-Type-Options': 'nosniff',
        'Cross-Origin-Resource-Policy': 'same-origin',
        'Content-Security-Policy': "frame-ancestors 'none'",
        ...(status >= 400 && { Connection: 'close' }),
      });
      response.end(body);
    },
  );
  server.maxConnections = maxConnections;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    close: () => server.close().closeAllConnections(),
  };
}

async function route(site: PlaySite, request: IncomingMessage): Promise<Reply> {
  const { method, url = '', headers } = request;
  const { host = '', origin } = headers;
  // Check the Host header to prevent DNS rebinding. Any port is allowed, so that SSH tunnels work.
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/i.test(host))
    return [403, 'Host must be 127.0.0.1 or localhost'];
  if (origin !== undefined && origin !== `http://${host}`)
    return [403, 'cross-origin requests are not allowed'];
  const [path, query] = url.split('?');
  switch (`${method} ${path}`) {
    case 'GET /':
      return [200, site.page, 'text/html'];
    case 'GET /state': {
      const atMs = Number(new URLSearchParams(query).get('at') ?? Infinity);
      if (Number.isNaN(atMs)) return [400, 'at must be a number'];
      return [200, JSON.stringify(site.state(atMs)), 'application/json'];
    }
    case 'POST /actions':
      if (!/^application\/json\s*(;|$)/i.test(headers['content-type'] ?? ''))
        return [415, 'Content-Type must be application/json'];
      if (headers['content-length'] === undefined) return [411, 'Content-Length is required'];
      if (Number(headers['content-length']) > maxBodyBytes)
        return [413, `the body exceeds ${maxBodyBytes} bytes`];
      site.perform(await text(request));
      return [200, ''];
    default:
      return [404, 'not found'];
  }
}
