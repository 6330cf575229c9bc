/** Checks the problems that `ctl doctor` reports on slow networks. */

import assert from 'node:assert/strict';
import type { Diagnosis } from '../../../src/store/api/doctor.ts';
import { repositoryFile, run } from '../../support/process.ts';
import { type Cluster, clientUrlOf, eventually, gaugeOf, randomText } from './cluster.ts';
import type { Link } from './emulator.ts';

type Result = Pick<Diagnosis, 'links' | 'findings'>;

/** Runs `ctl doctor` on the host of member 0, with the endpoints of all members. */
export async function runDoctor(
  cluster: Cluster,
  program: string = repositoryFile('bin/raftwright'),
): Promise<Result> {
  const endpoints = cluster.running.map(clientUrlOf).join();
  const command = [program, 'ctl', 'doctor', '--json', '--endpoints', endpoints];
  const [file = '', ...args] = await cluster.network.on(0, command);
  return JSON.parse((await run(file, args)).stdout);
}

/** The problems reported by `ctl doctor` that need operator action, excluding those that a busy test host causes. */
export const alarmsOf = ({ findings }: Result): string[] =>
  findings
    .filter(({ severity, what }) => severity !== 'note' && !/slow disk|changes often/.test(what))
    .map(({ what }) => what);

/** Asserts that the doctor reports round-trip times, and raises no alarm while the network keeps up with the load. */
export async function assertRoundTripsReported(
  cluster: Cluster,
  { roundTripMs = 0 }: Link,
): Promise<void> {
  const size = cluster.running.length;
  await eventually(async () => {
    const result = await runDoctor(cluster);
    const { links } = result;
    assert.deepEqual(alarmsOf(result), []);
    assert.equal(links.length, size * (size - 1));
    assert.ok(links.every(({ roundTripMicros }) => roundTripMicros >= 1000 * roundTripMs));
  });
  const seconds = gaugeOf(await cluster.metrics(1), 'raft_link_round_trip_seconds{peer="n2"}');
  assert.ok(seconds >= roundTripMs / 1000);
  for (const at of cluster.running) assert.doesNotMatch(cluster.logOf(at), /a link is too slow/);
}

/** Overloads the last member's link with writes. Checks that `ctl doctor` reports it, and that its advice fixes it. */
export async function assertSlowLinkReported(cluster: Cluster): Promise<void> {
  const [last, client] = [cluster.running.length - 1, cluster.client(0)];
  const isReported = ({ findings }: Result): boolean =>
    findings.some(
      ({ what, remedy }) =>
        what === `The link from n0 to n${last} is too slow for the load` &&
        remedy.startsWith('give the link more bandwidth'),
    );
  const countLogged = (text: string): number => cluster.logOf(0).split(text).length - 1;
  const writeUntil = (text: string): Promise<void> =>
    eventually(async () => {
      await client.put('key', randomText(50_000));
      return countLogged(text) > 0;
    });
  const warning = '"msg":"a link is too slow for the load"';
  await cluster.network.set({ megabits: 1 }, last);
  await writeUntil(warning);
  await eventually(async () => isReported(await runDoctor(cluster)));
  await cluster.network.set({}, last);
  await writeUntil('"problem":"a link is too slow for the load"');
  assert.equal(countLogged(warning), 1);
  assert.equal(isReported(await runDoctor(cluster)), false);
}
