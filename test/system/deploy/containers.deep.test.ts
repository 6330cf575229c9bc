/** Builds the image, and runs it with the settings of the Compose file and of the StatefulSet. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { rootCertificates } from 'node:tls';
import { hangMs, repositoryFile } from '../../support/process.ts';
import { pack } from '../package/packed.ts';
import { type Container, Containers } from './containers.ts';
import {
  type ContainerSpec,
  composeContainers,
  composeHealthCheck,
  imageHealthCheck,
  plainContainer,
  pods,
  probeOf,
} from './files.ts';
import { buildImage } from './image.ts';

const bridge = ['--net', '--mount', 'ip', 'link', 'add', 'hub', 'type', 'bridge'];
const canRun = spawnSync('unshare', bridge).status === 0;
const asRoot = { skip: canRun ? false : 'it needs root, ip and namespaces', timeout: hangMs };

const directory = mkdtempSync(join(tmpdir(), 'raftwright-image-'));
after(() => rmSync(directory, { recursive: true }));
let image: string | undefined;

async function containersFor(t: TestContext): Promise<Containers> {
  image ??= buildImage(repositoryFile(''), directory);
  const containers = await Containers.create(image);
  t.after(() => containers.close());
  return containers;
}

const untilLogged = ({ child }: Container, pattern: RegExp): Promise<void> =>
  child.until(({ stderr }) => pattern.test(stderr));

async function ctl(container: Container, ...args: string[]): Promise<string> {
  const timeoutFlag = `--command-timeout=${hangMs / 1000}`;
  const { status, stdout, stderr } = await container.exec(
    'raftwright',
    'ctl',
    ...args,
    timeoutFlag,
  );
  assert.equal(status, 0, stderr);
  return stdout.trim();
}

const readValue = (container: Container): Promise<string> =>
  ctl(container, 'get', 'key', '--print-value-only');

async function untilReady(all: readonly Container[]): Promise<void> {
  for (const container of all) {
    await untilLogged(container, /ready to serve/);
    while ((await container.exec(...composeHealthCheck)).status !== 0) {
      await setTimeout(200);
    }
  }
}

type Three<T> = [T, T, T];

async function startAll(
  containers: Containers,
  specs: readonly ContainerSpec[],
): Promise<Three<Container>> {
  return (await Promise.all(specs.map((spec) => containers.start(spec)))) as Three<Container>;
}

async function startCluster(
  containers: Containers,
  specs: readonly ContainerSpec[],
): Promise<Three<Container>> {
  const all = await startAll(containers, specs);
  containers.registerNames(...all);
  await untilReady(all);
  return all;
}

const withEnv = (spec: ContainerSpec, env: ContainerSpec['env']): ContainerSpec => ({
  ...spec,
  env: { ...spec.env, ...env },
});

test(
  'the container image runs a single member as any user, also when invoked as etcd, and stops cleanly as PID 1',
  asRoot,
  async (t) => {
    const containers = await containersFor(t);
    const command = ['etcd', '--data-dir', plainContainer.volumePath];
    for (const spec of [plainContainer, { ...plainContainer, host: 'x', user: '7:8', command }]) {
      const first = await containers.start(spec);
      await untilLogged(first, /ready to serve/);
      assert.equal((await first.exec(...imageHealthCheck)).status, 0);
      assert.equal(await containers.statusOf(first, '2379/'), 200);
      await ctl(first, 'put', 'key', 'kept');
      await first.stop('SIGKILL');
      const second = await containers.start(spec);
      assert.equal(await readValue(second), 'kept');
      assert.equal((await second.stop('SIGTERM')).status, 0);
    }
  },
);

test('the image provides the standard CA certificates to any user', asRoot, async (t) => {
  const container = await (await containersFor(t)).start({ ...plainContainer, user: '7:8' });
  const print = "fs.readFileSync('/etc/ssl/certs/ca-certificates.crt', 'utf8')";
  const { stdout } = await container.exec('node', '--print', print);
  assert.equal(stdout.trim(), rootCertificates.join('\n'));
});

test('the image can be built from the npm package, too', asRoot, async (t) => {
  execFileSync('tar', ['-xf', pack().path, '-C', directory]);
  const unpacked = join(directory, 'package');
  const containers = await Containers.create(buildImage(unpacked, unpacked));
  t.after(() => containers.close());
  await untilReady([await containers.start(plainContainer)]);
});

test(
  'a member waits for its host name to resolve, and exits on a signal while waiting',
  asRoot,
  async (t) => {
    const containers = await containersFor(t);
    const spec = withEnv(plainContainer, { ETCD_LISTEN_PEER_URLS: `http://plain:2380` });
    const first = await containers.start(spec);
    await untilLogged(first, /waiting for its host name.*(ENOTFOUND|EAI_AGAIN)/);
    assert.equal((await first.exec(...imageHealthCheck)).status, 1);
    assert.equal((await first.stop('SIGTERM')).status, 143);
    containers.registerNames(first);
    const second = await containers.start(spec);
    await untilLogged(second, /waiting for its host name.*EADDRNOTAVAIL/);
    containers.registerNames(second);
    await untilLogged(second, /ready to serve/);
  },
);

test('the members of the Compose file are healthy while they have a quorum', asRoot, async (t) => {
  const [a, b, c] = await startCluster(await containersFor(t), composeContainers);
  await Promise.all([b.stop('SIGKILL'), c.stop('SIGKILL')]);
  while ((await a.exec(...composeHealthCheck)).status === 0);
  assert.equal((await a.exec(...imageHealthCheck)).status, 0);
});

test('pods find each other when DNS names resolve late and addresses change', asRoot, async (t) => {
  const containers = await containersFor(t);
  for (const round of ['first start', 'new addresses']) {
    const all = await startAll(containers, pods());
    for (const pod of all) await untilLogged(pod, /a member cannot be reached/);
    assert.equal(await containers.statusOf(all[0], probeOf('liveness')), 200);
    assert.equal(await containers.statusOf(all[0], probeOf('readiness')), 503);
    containers.registerNames(...all);
    await untilReady(all);
    assert.equal(await containers.statusOf(all[0], probeOf('readiness')), 200);
    if (round === 'first start') await ctl(all[0], 'put', 'key', 'kept');
    assert.equal(await readValue(all[2]), 'kept');
    for (const pod of all) assert.equal((await pod.stop('SIGTERM')).status, 0);
  }
});

for (const state of [{}, { 'cluster-state': 'existing' }]) {
  test(
    `each pod in turn rejoins after losing its volume, with ConfigMap ${JSON.stringify(state)}`,
    asRoot,
    async (t) => {
      const containers = await containersFor(t);
      const all = await startCluster(containers, pods());
      await ctl(all[0], 'put', 'key', 'kept');
      for (const [at, spec] of pods(state).entries()) {
        await all[at]?.stop('SIGKILL');
        containers.wipeVolume(spec);
        [all[at]] = await startCluster(containers, [spec]);
      }
      assert.equal(await readValue(all[0]), 'kept');
    },
  );
}

test('a pod that loses its volume before bootstrap still joins the cluster', asRoot, async (t) => {
  const containers = await containersFor(t);
  const [early] = await startAll(containers, pods().slice(0, 1));
  containers.registerNames(early);
  await untilLogged(early, /serving metrics/);
  await early.stop('SIGKILL');
  containers.wipeVolume(early.spec);
  await startCluster(containers, pods());
});

test(
  'two pods that lost their data do not bootstrap a new cluster, and a backup restores the old one',
  asRoot,
  async (t) => {
    const containers = await containersFor(t);
    const [a, b, c] = await startCluster(containers, pods());
    await ctl(c, 'put', 'key', 'kept');
    const wipeTwo = async (
      old: readonly Container[],
      specs: ContainerSpec[],
    ): Promise<Container[]> => {
      await Promise.all(old.map((pod) => pod.stop('SIGKILL')));
      for (const { spec } of old) containers.wipeVolume(spec);
      const empty = await startAll(containers, specs.slice(0, 2));
      containers.registerNames(...empty);
      for (const pod of empty)
        await untilLogged(pod, /cannot join yet|not admitted to a cluster yet/);
      for (const pod of empty) {
        assert.notEqual(await containers.statusOf(pod, probeOf('readiness')), 200);
      }
      return empty;
    };
    const wipedWithSurvivor = await wipeTwo([a, b], pods());
    await ctl(c, 'snapshot', 'save', 'backup.db');
    await c.stop('SIGKILL');
    // While the third pod is down, only the ConfigMap tells the two wiped pods that a cluster already exists.
    const existing = pods({ 'cluster-state': 'existing' });
    const wipedWithoutSurvivor = await wipeTwo(wipedWithSurvivor, existing);
    const restored = `${c.spec.volumePath}/restored`;
    const all = [...wipedWithoutSurvivor, await containers.start(c.spec)];
    for (const pod of all) containers.copy(c.spec, pod.spec, 'backup.db');
    for (const pod of all) {
      const ended = await pod.exec('raftwright', 'restore', 'backup.db', '--data-dir', restored);
      assert.equal(ended.status, 0, ended.stderr);
      await pod.stop('SIGTERM');
    }
    const specs = existing.map((spec) => withEnv(spec, { ETCD_DATA_DIR: restored }));
    assert.equal(await readValue((await startCluster(containers, specs))[0]), 'kept');
  },
);
