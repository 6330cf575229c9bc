/** Runs a kube-apiserver process and sends requests to it. `make deep` installs the binary. */

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { after } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { TestCa } from '../../store/client/certificates.ts';
import { freePort } from '../../support/free-ports.ts';
import { Child, hangMs, repositoryFile } from '../../support/process.ts';
import { temporaryDirectory } from '../package/packed.ts';

/** A Kubernetes object or list, with only the fields that the tests read. */
export interface Resource {
  readonly metadata: {
    readonly name: string;
    readonly resourceVersion: string;
    readonly continue?: string;
  };
  readonly data?: { readonly [key: string]: string };
  readonly items: readonly Resource[];
}

export interface Change {
  readonly type: string;
  readonly object: Resource;
}

const token = 'secret';

export class ApiServer {
  readonly #ca = new TestCa();
  readonly #port: number;
  readonly #child: Child;

  private constructor(port: number, flags: readonly string[]) {
    this.#port = port;
    const directory = temporaryDirectory();
    const [tokens, accountKey] = [join(directory, 'tokens'), join(directory, 'key')];
    writeFileSync(tokens, `${token},admin,1,system:masters\n`);
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    writeFileSync(accountKey, privateKey.export({ type: 'sec1', format: 'pem' }));
    const { certFile, keyFile } = this.#ca.issue('kube-apiserver');
    this.#child = new Child(repositoryFile('.tools/kubernetes/bin/kube-apiserver'), [
      ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--secure-port=${port}`],
      ...[`--tls-cert-file=${certFile}`, `--tls-private-key-file=${keyFile}`],
      ...[`--token-auth-file=${tokens}`, '--authorization-mode=RBAC'],
      `--service-account-key-file=${accountKey}`,
      `--service-account-signing-key-file=${accountKey}`,
      ...['--service-account-issuer=https://localhost', '--service-cluster-ip-range=10.96.0.0/24'],
      // Disable the endpoint reconciler, because Kubernetes refuses to publish a loopback address.
      '--endpoint-reconciler-type=none',
      ...flags,
    ]);
    after(() => this.kill());
  }

  /** Starts a server, and resolves when it is ready. */
  static async start(flags: readonly string[]): Promise<ApiServer> {
    const server = new ApiServer(await freePort(), flags);
    await server.until(200, 'GET', '/readyz');
    return server;
  }

  async #open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
    const address = { host: '127.0.0.1', port: this.#port, ca: this.#ca.cert };
    const sent = request({ ...address, method, path, headers }).end(JSON.stringify(body));
    const [response] = await once(sent, 'response');
    return response;
  }

  /** Sends a request, and asserts the status of its response. */
  async expect(status: number, method: string, path: string, body?: object): Promise<Resource> {
    const response = await this.#open(method, path, body);
    const responseText = await text(response);
    assert.equal(response.statusCode, status, responseText);
    return JSON.parse(responseText);
  }

  /** Repeats a request until its response has one of these statuses. */
  async until(
    status: number | number[],
    method: string,
    path: string,
    body?: object,
  ): Promise<void> {
    for (const endMs = performance.now() + hangMs; ; await setTimeout(200)) {
      const response = await this.#open(method, path, body).catch(() => null);
      const responseText = response === null ? 'no response' : await text(response);
      if ([status].flat().includes(response?.statusCode ?? 0)) return;
      const mayStillStart = this.#child.process.exitCode === null && performance.now() < endMs;
      assert.ok(
        mayStillStart,
        `${method} ${path}: ${responseText}\n${this.#child.stderr.slice(-4000)}`,
      );
    }
  }

  /** Watches a resource list from a resourceVersion. Like Kubernetes clients, it resumes if the server ends a watch. */
  async *watch(path: string, version: string): AsyncGenerator<Change, void> {
    for (let last = version; ;) {
      const input = await this.#open('GET', `${path}?watch=true&resourceVersion=${last}`);
      try {
        for await (const line of createInterface({ input })) {
          const change: Change = JSON.parse(line);
          assert.match(change.type ?? '', /^(ADDED|MODIFIED|DELETED)$/, line);
          last = change.object.metadata.resourceVersion;
          yield change;
        }
      } finally {
        input.destroy();
      }
    }
  }

  async kill(): Promise<void> {
    this.#child.process.kill('SIGKILL');
    await this.#child.ended;
  }
}
