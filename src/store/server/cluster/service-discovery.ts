/**
 * etcd's v3 discovery. The operator writes the cluster size N to another store, each member registers there, and the
 * first N to register form the cluster.
 */

import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { bareSetting, phrase, setting } from '../../../common/phrase.ts';
import { PhrasedError } from '../../../common/phrased-error.ts';
import type { Clock } from '../../../replica/index.ts';
import { isPermanent } from '../../client/errors.ts';
import { connect, type Entry, type StoreClient, StoreError } from '../../client/index.ts';
import { type AddressFlags, parseInitialCluster } from '../config/address-flags.ts';
import type { ServiceDiscovery } from '../config/discovery-flags.ts';
import type { Problems } from '../log/problems.ts';
import { wait } from '../pauses.ts';

type Self = Pick<AddressFlags, 'name' | 'advertisePeerUrls'>;

/** The time between two reads of the registry, in milliseconds. */
const pollMs = 500;

/**
 * Waits, without a timeout, until all members have registered.
 *
 * @throws Error if the service rejects a request, the cluster size is not set, or the cluster is full
 */
export async function discoverViaService(
  discovery: ServiceDiscovery,
  self: Self,
  clock: Clock,
  problems: Pick<Problems, 'set'>,
): Promise<Pick<AddressFlags, 'initialCluster'>> {
  const store = clientOf(discovery);
  try {
    for (;;) {
      const found = await register(store, discovery.token, self).catch((error: unknown) => {
        if (!(error instanceof StoreError)) throw error;
        if (isPermanent(error))
          throw new Error(`the discovery service rejected the request: ${error.message}`);
        return error.message;
      });
      if (typeof found !== 'string') {
        problems.set('discovery', null);
        return { initialCluster: found };
      }
      problems.set('discovery', {
        what: 'discovery has not found all members yet',
        cause: found,
        remedy: phrase`start all members with this ${bareSetting('discovery-token')}, and check ${setting('discovery-endpoints')}`,
      });
      await wait(clock, pollMs);
    }
  } finally {
    store.close();
  }
}

function clientOf(discovery: ServiceDiscovery): StoreClient<string> {
  const { endpoints, timeoutMs, files, auth, isSecure, verifiesCertificates } = discovery;
  const fileContents = Object.entries(files).flatMap(([name, path]) =>
    path ? [[name, readFileSync(path)]] : [],
  );
  const tls = { ...Object.fromEntries(fileContents), rejectUnauthorized: verifiesCertificates };
  const hasTls = isSecure && !endpoints.some((endpoint) => endpoint.startsWith('http://'));
  return connect({ endpoints, timeoutMs, ...(hasTls && { tls }), ...(auth && { auth }) });
}

/**
 * Registers this member with the discovery service. Returns all members, or a message saying why the list is
 * incomplete.
 */
async function register(
  store: StoreClient<string>,
  token: string,
  { name, advertisePeerUrls: urls }: Self,
): Promise<AddressFlags['initialCluster'] | string> {
  const registry = posix.join('/_etcd/registry', token, '/');
  const size = Number(await store.get(`${registry}_config/size`));
  if (!Number.isInteger(size) || size < 1) {
    throw new Error(`the discovery service has no valid cluster size in ${registry}_config/size`);
  }
  const prefix = `${registry}members/`;
  // The key is deterministic, so that a restarted member does not register twice.
  const key = prefix + hash('sha1', [...urls].sort().join('') + token, 'hex').slice(0, 16);
  const value = urls.map((url) => `${name}=${url}`).join();
  if ((await store.get(key)) !== value) await store.put(key, value);
  const all: Entry<string>[] = [];
  for await (const entry of store.range({ prefix })) if (entry.value.includes('=')) all.push(entry);
  const first = all.sort((a, b) => a.createRevision - b.createRevision).slice(0, size);
  if (first.length < size) return `${first.length} of ${size} members have registered`;
  if (!first.some((entry) => entry.key === key)) {
    throw new PhrasedError(
      phrase`the cluster of this ${bareSetting('discovery-token')} is full: it has ${size} members already`,
    );
  }
  const members = parseInitialCluster(
    first.flatMap((entry) => entry.value.trim().split(',')),
    false,
  );
  if (members.size === size) return members;
  throw new PhrasedError(
    phrase`members have registered under the same ${bareSetting('name')}: give each a unique name, and use a new ${bareSetting('discovery-token')}`,
  );
}
