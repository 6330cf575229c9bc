/** The sockets at which a member serves clients and metrics. */

import { chmodSync } from 'node:fs';
import { formatAddress } from '../../../common/socket-address.ts';
import type { Registry } from '../../../observe/metrics/index.ts';
import { hasRandomPeerPort } from '../config/address-flags.ts';
import type { MemberFlags } from '../config/flags.ts';
import {
  type Binding,
  bindingsOf,
  hasEphemeralPort,
  socketAddressOf,
  withPort,
} from '../config/urls.ts';
import { isProbeTarget, serveHttp } from '../http/http-routes.ts';
import { RecentMetrics } from '../http/recent-metrics.ts';
import { reportFailedTask } from '../log/failed-tasks.ts';
import type { Log } from '../log/logger.ts';
import { send, textResponse } from '../net/http-exchange.ts';
import { type Listener, listen } from '../net/listener.ts';
import type { Services } from '../services.ts';
import { type WatchedSide, watchCertificates } from '../tls/certificate-watch.ts';
import type { Certificates } from '../tls/certificates.ts';
import type { ClientPorts } from './client-ports.ts';
import type { KeyMaterial } from './key-material.ts';
import type { Frontend, FrontendContext } from './setup.ts';

/** The shutdown grace period for open calls, in milliseconds; raised to two election timeouts if that is longer. */
const minGraceMs = 3000;

const grpcOnlyResponse = textResponse(404, 'HTTP is served only at --listen-client-http-urls\n');

export interface ListenersOptions extends KeyMaterial {
  readonly flags: MemberFlags;
  readonly log: Log;
  readonly registry: Registry;
  readonly ports: ClientPorts;
}

export class Listeners implements Frontend {
  readonly #options: ListenersOptions;
  readonly #tlsRenewals: ((renewed: Certificates) => void)[] = [];
  readonly #listeners: Listener[] = [];
  #electionTimeoutMs = (): number => 0;

  constructor(options: ListenersOptions) {
    this.#options = options;
  }

  async open(context: FrontendContext): Promise<readonly string[]> {
    const { flags, log, registry, ports } = this.#options;
    const { services, peers, clock, problems } = context;
    const recent = new RecentMetrics(registry, clock);
    this.#electionTimeoutMs = () => context.member.replica.responseTimeoutMs();
    let advertised = flags.advertiseClientUrls;
    for (const binding of ports.bindings) {
      const port = await this.#listen(binding, services.methods, context, recent);
      ports.record(binding.url, port);
      if (hasEphemeralPort(binding.url)) advertised = advertised.map((url) => withPort(url, port));
    }
    for (const binding of bindingsOf(flags.listenMetricsUrls))
      await this.#listen(binding, new Map(), context, recent);
    for (const [key, problem] of flags.disabledChecks) problems.set(key, problem);
    const isAuthEnabled = (): boolean => context.member.machine.access.isEnabled;
    watchCertificates({ sides: this.#tlsSides(peers), clock, log, problems, isAuthEnabled });
    recent.start();
    return advertised;
  }

  #tlsSides(peers: FrontendContext['peers']): WatchedSide[] {
    const { flags, peerTls, clientTls } = this.#options;
    const sides: WatchedSide[] = [];
    if (flags.peerTls !== null && peerTls !== null) {
      sides.push({
        side: 'peer',
        files: flags.peerTls,
        urls: hasRandomPeerPort(flags) ? [] : flags.advertisePeerUrls,
        certificates: peerTls,
        renew: (renewed) => peers.renewTls(renewed),
      });
    }
    if (flags.clientTls !== null && clientTls !== null) {
      sides.push({
        side: 'client',
        files: flags.clientTls,
        urls: flags.isForOwnClient ? [] : flags.advertiseClientUrls,
        certificates: clientTls,
        renew: (renewed) => {
          for (const renew of this.#tlsRenewals) renew(renewed);
        },
      });
    }
    return sides;
  }

  /**
   * Starts a listener, and returns its port.
   *
   * @param methods none for an address that only serves metrics and health
   */
  async #listen(
    { url, address, hasPlain, hasTls }: Binding,
    methods: Services['methods'],
    context: FrontendContext,
    recent: RecentMetrics,
  ): Promise<number> {
    if (context.hasFailed()) return 0;
    const { flags, log, registry, clientTls } = this.#options;
    const { member, services, clients, maxMessageBytes, ready, problems } = context;
    const shared = { methods, maxMessageBytes, problems, observer: context.metrics.calls };
    const http = {
      ...shared,
      member,
      registry,
      recent,
      health: services.health,
      flags: methods.size > 0 ? flags.http : undefined,
    };
    const isHttpOnly = flags.httpOnlyUrls.includes(url);
    const isGrpcOnly = methods.size > 0 && flags.httpOnlyUrls.length > 0 && !isHttpOnly;
    const tlsOf = (tls: Certificates): Certificates =>
      methods.size > 0 ? tls : { ...tls, verifier: tls.metricsVerifier };
    const listener = await listen({
      ...address,
      ...(hasTls && clientTls && { tls: tlsOf(clientTls) }),
      ...shared,
      ...(isHttpOnly && { methods: new Map() }),
      hasPlain,
      ready,
      clients,
      isProbeTarget,
      maxStreams: flags.maxStreams,
      pingPauseMs: flags.minPingIntervalMs,
      hasCertificateUsers: flags.hasCertificateUsers,
      onRequest(exchange, openStreams, account) {
        if (isGrpcOnly) return send(exchange, grpcOnlyResponse);
        serveHttp({ ...http, openStreams, account }, exchange).catch((error) =>
          reportFailedTask(problems, error),
        );
      },
    });
    this.#listeners.push(listener);
    this.#tlsRenewals.push((renewed) => listener.renewTls(tlsOf(renewed)));
    if (address.path && flags.socketMode !== undefined) chmodSync(address.path, flags.socketMode);
    const isLocal = address.path !== undefined || /^(127\.|::1$)/.test(address.host);
    const what = methods.size === 0 ? 'metrics' : 'client traffic';
    const fields = { address: formatAddress({ ...socketAddressOf(url), port: listener.port }) };
    if (hasPlain) log(isLocal ? 'info' : 'warn', `serving ${what} insecurely`, fields);
    if (hasTls) log('info', `serving ${what} securely`, fields);
    return listener.port;
  }

  async close(
    graceMs: number = Math.max(minGraceMs, 2 * this.#electionTimeoutMs()),
  ): Promise<void> {
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close(graceMs)));
  }
}
