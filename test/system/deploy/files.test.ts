/** The settings in deploy/ are valid, and agree with each other. containers.deep.test.ts runs them. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { parseMemberFlags } from '../../../src/store/server/config/flags.ts';
import { repositoryFile } from '../../support/process.ts';
import { composeContainers, deployFile, plainContainer, pods, probeOf } from './files.ts';

const members = [...composeContainers, ...pods(), ...pods({ 'cluster-state': 'existing' })];

test('each container in deploy/ has valid flags, and keeps its data directory on its volume', () => {
  for (const { command, env, volumePath } of [plainContainer, ...members]) {
    const { dataDir, notices } = parseMemberFlags(command.slice(2), env);
    assert.ok(dataDir.startsWith(`${volumePath}/`), dataDir);
    assert.deepEqual(notices, []);
  }
});

test('each Compose and Kubernetes member enables rejoin, and advertises its own host name', () => {
  for (const { command, env, host } of members) {
    const flags = parseMemberFlags(command.slice(2), env);
    assert.deepEqual(flags.advertisePeerUrls, [`http://${host}:2380`]);
    assert.deepEqual(flags.advertiseClientUrls, [`http://${host}:2379`]);
    assert.deepEqual([flags.initialCluster.size, flags.isRejoining], [3, true]);
  }
});

test('the startup and liveness probes do not depend on a quorum', () => {
  assert.deepEqual([probeOf('startup'), probeOf('liveness')], ['2381/livez', '2381/livez']);
});

test('in Kubernetes, only members can reach the peer port', () => {
  const objects = parseAllDocuments(deployFile('kubernetes.yaml')).map((it) => it.toJS());
  const specOf = (kind: string) => objects.find((it) => it.kind === kind).spec;
  const podSelector = specOf('StatefulSet').selector;
  assert.deepEqual(specOf('NetworkPolicy'), {
    podSelector,
    policyTypes: ['Ingress'],
    ingress: [
      { from: [{ podSelector }], ports: [{ port: 2380 }] },
      { ports: [{ port: 2379 }, { port: 2381 }] },
    ],
  });
});

test('the StatefulSet has a placeholder for the image version', () => {
  assert.ok(deployFile('kubernetes.yaml').includes('/raftwright:VERSION\n'));
});

test('the Docker build context includes the sources of every program', () => {
  const allowed = deployFile('Dockerfile.dockerignore').split('\n');
  const build = readFileSync(repositoryFile('scripts/bundle.js'), 'utf8');
  const folders = new Set([...build.matchAll(/': '(\w+)\//g)].map(([, folder]) => folder));
  assert.ok(folders.has('src'), 'found no entry points in scripts/bundle.js');
  for (const folder of folders) assert.ok(allowed.includes(`!${folder}`), folder);
});
