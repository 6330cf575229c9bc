/**
 * Tests the guarantees of docs/store/networks.md with real processes, real TCP and default timeouts. The tests mostly
 * wait, so they run concurrently. `make deep` runs each test on every emulated network, with three and five members.
 *
 * @alone because over twenty members start at once, which makes the tests of other files miss their deadlines
 */

import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { earlierVersion, oldestPeer } from '../../store/server/earlier-version.ts';
import { hangMs } from '../../support/process.ts';
import { isDeep } from '../../support/tiers.ts';
import { Cluster, eventually, serveCommand } from './cluster.ts';
import { alarmsOf, assertRoundTripsReported, assertSlowLinkReported, runDoctor } from './doctor.ts';
import { emulatorSkipReason, type Link } from './emulator.ts';
import {
  assertSentOnce,
  catchUp,
  checkCoordination,
  failOver,
  measureLink,
  replaceMember,
  settleSnapshots,
  shortLog,
  writeLarge,
} from './scenarios.ts';
import { withStableLeader } from './stable-leader.ts';

const networks = {
  far: { roundTripMs: 600 },
  thin: { megabits: 1 },
  lossy: { roundTripMs: 50, loss: 0.02 },
  'far, thin and lossy': { roundTripMs: 600, megabits: 1, loss: 0.02 },
} satisfies Record<string, Link>;

type Network = keyof typeof networks;

type Body = (t: TestContext, size: number, link: Link) => Promise<void>;

/** Registers a test for each cluster size and network. `make integration` runs only the `defaultCases`. */
function testOnNetworks(
  title: string,
  defaultCases: readonly (readonly [number, Network])[],
  body: Body,
): void {
  const all = [3, 5].flatMap((size) =>
    Object.keys(networks).map((network) => [size, network as Network] as const),
  );
  for (const [size, network] of isDeep ? all : defaultCases) {
    test(`${size} members, ${network}: ${title}`, { timeout: hangMs }, (t) =>
      body(t, size, networks[network]),
    );
  }
}

const withoutElection =
  (steps: (cluster: Cluster, link: Link) => Promise<void>): Body =>
  (t, size, link) =>
    Cluster.with({ size, link }, (cluster) =>
      withStableLeader(t, cluster, link, () => steps(cluster, link)),
    );

const catchesUp =
  (by: 'entries' | 'snapshot'): Body =>
  (t, size, link) =>
    Cluster.with({ size, link: {}, flags: by === 'snapshot' ? shortLog : [] }, (cluster) =>
      withStableLeader(t, cluster, {}, async () => {
        const missingBytes = 2_000_000;
        const settle = by === 'snapshot' ? settleSnapshots : undefined;
        await measureLink(cluster, link);
        assertSentOnce((await catchUp(cluster, link, missingBytes, settle)).bytes, missingBytes);
        const metrics = await cluster.metrics(size - 1);
        const installed = by === 'snapshot' ? 1 : 0;
        assert.ok(metrics.includes(`snapshots_installed_total{result="installed"} ${installed}\n`));
      }),
    );

const release = await earlierVersion(oldestPeer);

/** Member 1 runs the previous release. It must follow without disrupting the others. */
const mixedVersions: Body = (t, size, link) =>
  Cluster.with({ size, link, programs: [serveCommand, [release, 'serve']] }, (cluster) =>
    withStableLeader(t, cluster, link, async () => {
      await cluster.client(2).put('key', 'written');
      assert.equal(await cluster.client(1).get('key'), 'written');
      for (const doctor of [undefined, release]) {
        await eventually(async () => {
          const alarms = alarmsOf(await runDoctor(cluster, doctor));
          assert.deepEqual(alarms, ['The members run different versions']);
        });
      }
    }),
  );

describe('the store on slow networks', { concurrency: 7, skip: emulatorSkipReason() }, () => {
  testOnNetworks(
    'leases, locks and watches work through followers, and ctl doctor reports round-trip times',
    [[3, 'far, thin and lossy']],
    withoutElection((cluster, link) =>
      checkCoordination(cluster).then(() => assertRoundTripsReported(cluster, link)),
    ),
  );
  testOnNetworks('a large write is not retransmitted', [[3, 'thin']], withoutElection(writeLarge));
  testOnNetworks(
    'replacing a member causes no election',
    [[5, 'far']],
    withoutElection(replaceMember),
  );
  testOnNetworks('a member catches up from the log', [[3, 'lossy']], catchesUp('entries'));
  testOnNetworks('a member catches up from a snapshot', [[3, 'thin']], catchesUp('snapshot'));
  testOnNetworks(
    'the cluster survives the failure of a minority that includes the leader',
    [],
    (_, size, link) => Cluster.with({ size, link }, failOver),
  );
  testOnNetworks(
    'a member of the previous release follows without disrupting the cluster',
    [[3, 'far']],
    mixedVersions,
  );
  test(
    'ctl doctor reports an overloaded link, and its suggested fix works',
    { timeout: hangMs },
    () =>
      Cluster.with(
        { size: 3, link: {}, flags: ['--preferred-leader', 'n0'] },
        assertSlowLinkReported,
      ),
  );
});
