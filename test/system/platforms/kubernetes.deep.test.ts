/** Runs a real kube-apiserver against a three-member store, with mutual TLS. */

import assert from 'node:assert/strict';
import { parseAllDocuments } from 'yaml';
import { until } from '../../cluster/transport/tcp-helpers.ts';
import { TestCa } from '../../store/client/certificates.ts';
import { Members } from '../../store/server/members.ts';
import { deepTest } from '../../support/tiers.ts';
import { deployFile } from '../deploy/files.ts';
import { ApiServer, type Resource } from './api-server.ts';

const core = '/api/v1/namespaces/default';
const maps = `${core}/configmaps`;

const mapOf = (name: string, value = '') => ({ metadata: { name }, data: { value } });
const namesIn = ({ items }: Resource): string[] => items.map(({ metadata }) => metadata.name);

async function changeOneObject(api: ApiServer): Promise<void> {
  const first = await api.expect(201, 'POST', maps, mapOf('one', 'first'));
  await api.expect(409, 'POST', maps, mapOf('one'));
  const large = { value: 'v'.repeat(1_000_000) };
  await api.expect(200, 'PUT', `${maps}/one`, { ...first, data: large });
  await api.expect(409, 'PUT', `${maps}/one`, { ...first, data: { value: 'stale' } });
  assert.deepEqual((await api.expect(200, 'GET', `${maps}/one`)).data, large);
  await api.expect(200, 'DELETE', `${maps}/one`);
  await api.expect(404, 'GET', `${maps}/one`);
}

async function listInPages(api: ApiServer): Promise<void> {
  const names = Array.from({ length: 100 }, (_, at) => `page-${100 + at}`);
  for (const name of names) await api.expect(201, 'POST', maps, mapOf(name));
  let page = await api.expect(200, 'GET', `${maps}?limit=30`);
  const listed = namesIn(page);
  await api.expect(200, 'DELETE', maps);
  while (page.metadata.continue) {
    page = await api.expect(200, 'GET', `${maps}?limit=30&continue=${page.metadata.continue}`);
    listed.push(...namesIn(page));
  }
  assert.deepEqual(listed, names);
  assert.deepEqual(namesIn(await api.expect(200, 'GET', maps)), []);
}

async function useCustomResource(api: ApiServer): Promise<void> {
  const schema = { openAPIV3Schema: { type: 'object' } };
  await api.expect(201, 'POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'boats.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'boats', kind: 'Boat' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  const boats = '/apis/example.com/v1/boats';
  const boat = { apiVersion: 'example.com/v1', kind: 'Boat', metadata: { name: 'raft' } };
  await api.until(201, 'POST', boats, boat);
  await api.until(200, 'GET', boats);
  assert.deepEqual(namesIn(await api.expect(200, 'GET', boats)), ['raft']);
}

async function applyManifest(api: ApiServer): Promise<void> {
  for (const document of parseAllDocuments(deployFile('kubernetes.yaml'))) {
    const object = document.toJS();
    const group = object.apiVersion === 'v1' ? '/api/v1' : `/apis/${object.apiVersion}`;
    const plural = `${object.kind.toLowerCase().replace(/y$/, 'ie')}s`;
    const path = `${group}/namespaces/default/${plural}`;
    await api.expect(201, 'POST', `${path}?fieldValidation=Strict`, object);
  }
}

async function letEventExpire(api: ApiServer): Promise<void> {
  const event = { metadata: { name: 'brief' }, involvedObject: { namespace: 'default' } };
  await api.expect(201, 'POST', `${core}/events`, event);
  await api.until(404, 'GET', `${core}/events/brief`);
}

/** Creates and watches ConfigMaps while the members are killed in turn. Returns the names of the ConfigMaps. */
async function writeDuringKills(api: ApiServer, members: Members): Promise<string[]> {
  const { resourceVersion } = (await api.expect(200, 'GET', maps)).metadata;
  const changes = api.watch(maps, resourceVersion);
  const names: string[] = [];
  let isKilling = true;
  const write = async (): Promise<void> => {
    while (isKilling) {
      const name = `kept-${100_000 + names.length}`;
      // Status 409 (conflict) means that an earlier attempt to create this ConfigMap succeeded.
      await api.until([201, 409], 'POST', maps, mapOf(name));
      const { value } = await changes.next();
      assert.deepEqual([value?.type, value?.object.metadata.name], ['ADDED', name]);
      names.push(name);
    }
  };
  const kill = async (): Promise<void> => {
    for (const at of [0, 1, 2]) {
      await members.kill(at);
      const count = names.length;
      await until('writes continue', () => names.length > count + 10);
      await members.restart(at);
    }
    isKilling = false;
  };
  await Promise.all([write(), kill()]);
  await changes.return();
  return names;
}

deepTest('Kubernetes runs on the store', async (t) => {
  const ca = new TestCa();
  const [memberCert, client] = [ca.issue('member'), ca.issue('client', { usage: 'clientAuth' })];
  const members = await Members.start(
    3,
    ['--', '--peer-'].flatMap((side) => [
      ...[`${side}cert-file`, memberCert.certFile, `${side}key-file`, memberCert.keyFile],
      ...[`${side}trusted-ca-file`, ca.certFile, `${side}client-cert-auth`],
    ]),
  );
  const api = await ApiServer.start([
    `--etcd-servers=${members.ports.map((port) => `https://127.0.0.1:${port}`)}`,
    `--etcd-cafile=${ca.certFile}`,
    ...[`--etcd-certfile=${client.certFile}`, `--etcd-keyfile=${client.keyFile}`],
    ...['--event-ttl=2s', '--lease-reuse-duration-seconds=1', '--etcd-compaction-interval=0'],
  ]);
  await t.test('an update with a stale resourceVersion is rejected', () => changeOneObject(api));
  await t.test('a paginated list is a consistent snapshot', () => listInPages(api));
  await t.test('a custom resource can be defined and used', () => useCustomResource(api));
  await t.test('deploy/kubernetes.yaml is accepted', () => applyManifest(api));
  await t.test('a Kubernetes event expires with its lease', () => letEventExpire(api));
  let names: string[] = [];
  await t.test(
    'a watch delivers each write once while the members are killed in turn',
    async () => {
      names = await writeDuringKills(api, members);
    },
  );
  await api.kill();
  for (const at of [0, 1, 2]) await members.kill(at, 'SIGTERM');

  await t.test(
    'a restored store has all Kubernetes objects, and the API server can compact its history',
    async () => {
      const restored = await Members.startFromBackup(1, members.dataOf(0));
      const next = await ApiServer.start([
        `--etcd-servers=http://${restored.endpoints}`,
        // Without its cache, Kubernetes reads old versions from the store.
        ...['--watch-cache=false', '--etcd-compaction-interval=1s'],
      ]);
      const list = await next.expect(200, 'GET', maps);
      assert.deepEqual(namesIn(list), names);
      await next.expect(201, 'POST', maps, mapOf('later'));
      const { resourceVersion } = list.metadata;
      await next.until(
        410,
        'GET',
        `${maps}?resourceVersionMatch=Exact&resourceVersion=${resourceVersion}`,
      );
    },
  );
});
