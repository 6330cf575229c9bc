/** Which web pages may use the store: `--cors` and `--host-whitelist`. */

import { isIP } from 'node:net';
import { phrase, setting } from '../../../common/phrase.ts';
import { type HttpFlags, hostNameOf } from '../config/http-flags.ts';
import type { Problems } from '../log/problems.ts';
import {
  type HttpExchange,
  type HttpResponse,
  type ResponseHeaders,
  textResponse,
} from '../net/http-exchange.ts';

const allowOriginHeaders = (origin: string): ResponseHeaders => ({
  'Access-Control-Allow-Origin': origin,
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
});

const allowAllHeaders = allowOriginHeaders('*');

/** The CORS headers of a response. */
export function corsHeaders({ origins }: HttpFlags, exchange: HttpExchange): ResponseHeaders {
  if (origins === null) return allowAllHeaders;
  const origin = exchange.header('origin') ?? '';
  return { Vary: 'Origin', ...(origins.has(origin) && allowOriginHeaders(origin)) };
}

/**
 * Returns a rejection for a cross-origin request that is not allowed, or null. CORS headers alone would only hide the
 * response: browsers send simple POSTs and open WebSockets without a preflight.
 */
export function checkOrigin(
  flags: HttpFlags,
  exchange: HttpExchange,
  problems: Pick<Problems, 'note'>,
): HttpResponse | null {
  const { origins } = flags;
  if (origins === null) return null;
  const origin = exchange.header('origin');
  if (origin === undefined || origins.has(origin)) return null;
  if (isSameOrigin(origin, exchange) && !mayBeRebound(flags, exchange)) return null;
  problems.note('origin', {
    what: 'a request from a web page was refused',
    cause: phrase`its origin is not in ${setting('cors')}`,
    remedy: phrase`add the origin to ${setting('cors')}, if this page should use the store`,
    details: { origin: origin.slice(0, 200), address: exchange.address },
  });
  return textResponse(403, 'the origin of this page is not in --cors\n');
}

/**
 * Whether the request is same-origin. Sec-Fetch-Site takes precedence, because a proxy may have rewritten the Host
 * header.
 */
function isSameOrigin(origin: string, exchange: HttpExchange): boolean {
  const site = exchange.header('sec-fetch-site');
  if (site !== undefined) return site === 'same-origin';
  return URL.canParse(origin) && new URL(origin).host === exchange.header('host')?.toLowerCase();
}

/**
 * Whether the request names a host that another site may have pointed at the store (DNS rebinding). Without TLS, only an
 * IP address, localhost and the names in `--host-whitelist` are known to be the store's own.
 */
function mayBeRebound({ hosts }: HttpFlags, exchange: HttpExchange): boolean {
  if (exchange.isEncrypted) return false;
  const host = hostNameOf(exchange.header('host') ?? '');
  return isIP(host) === 0 && host !== 'localhost' && hosts?.has(host) !== true;
}

/**
 * Returns a rejection if the Host header is not in `--host-whitelist`, or null. This prevents DNS rebinding, in which a
 * site points its own name at the store to become same-origin. With TLS, the certificate already prevents that.
 */
export function checkHost(
  { hosts }: HttpFlags,
  exchange: HttpExchange,
  problems: Pick<Problems, 'note'>,
): HttpResponse | null {
  if (hosts === null || exchange.isEncrypted) return null;
  const host = hostNameOf(exchange.header('host') ?? '');
  if (hosts.has(host)) return null;
  problems.note('host', {
    what: 'a request for an unknown host was refused',
    cause: phrase`its Host header is not in ${setting('host-whitelist')}`,
    remedy: phrase`add the host to ${setting('host-whitelist')}, if it is a name of this member`,
    details: { host: host.slice(0, 200), address: exchange.address },
  });
  return textResponse(
    421,
    `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${JSON.stringify(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).

`,
  );
}
