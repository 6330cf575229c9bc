/** The client with a real etcd learner, as during a member replacement. The store's own learners serve all requests. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberAddRequest } from '../../../src/store/api/maintenance.ts';
import { Channel } from '../../../src/store/client/channel.ts';
import { parseEndpoints } from '../../../src/store/client/endpoints.ts';
import { connect, type StoreClient, type StoreError } from '../../../src/store/client/index.ts';
import { freePorts } from '../../support/free-ports.ts';
import { hangMs } from '../../support/process.ts';
import { needsEtcd, startEtcd } from './stores.ts';

async function startWithLearner(): Promise<{ voter: string; learner: string }> {
  const voter = await startEtcd({ flags: ['--strict-reconfig-check=false'] });
  using store = connect({ endpoints: [voter], timeoutMs: hangMs });
  const { members } = await store.health({ timeoutMs: hangMs });
  const peer = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const channel = new Channel(parseEndpoints([voter], undefined), hangMs);
  const request = memberAddRequest.encode({ peerURLs: [peer], isLearner: true });
  await channel.call('/etcdserverpb.Cluster/MemberAdd', request, { isRepeatable: false });
  channel.close();
  const learner = await startEtcd({
    flags: [
      ...['--name=learner', `--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
      `--initial-cluster=default=${members[0]?.peerUrls},learner=${peer}`,
      '--initial-cluster-state=existing',
    ],
  });
  return { voter, learner };
}

/** Runs `whileLeading` until it wins the election or reports an error, and returns that outcome. */
async function firstOutcome(store: StoreClient<string>): Promise<'led' | StoreError> {
  const stop = new AbortController();
  await store.whileLeading('job', () => stop.abort('led'), {
    signal: stop.signal,
    onError: (error) => stop.abort(error),
  });
  return stop.signal.reason;
}

test(
  'the client fails over from an etcd learner, and whileLeading keeps retrying if the learner is the only endpoint',
  needsEtcd,
  async () => {
    const { voter, learner } = await startWithLearner();
    const calls: readonly ((store: StoreClient<string>) => Promise<unknown>)[] = [
      (store) => store.put('k', 'v'),
      (store) => store.get('k'),
      (store) => store.watch('k').ready,
      (store) => store.increment('n', 1),
      async (store) => (await store.lock('l')).release(),
      async (store) => assert.equal(await firstOutcome(store), 'led'),
      async (store) => assert.equal((await store.health({ timeoutMs: hangMs })).error, null),
    ];
    // A client connects to a random endpoint first.
    const endpoints = [...Array<string>(4).fill(learner), voter];
    for (const call of [...calls, ...calls]) {
      using store = connect({ endpoints, timeoutMs: hangMs });
      await call(store);
    }
    using direct = connect({ endpoints: [voter], timeoutMs: hangMs });
    assert.equal(await direct.get('n'), '2');

    const refusal = { code: 9, mayHaveHappened: false, message: /not supported for learner/ };
    using alone = connect({ endpoints: [learner], timeoutMs: hangMs });
    await assert.rejects(alone.put('k', 'v'), refusal);
    assert.match(String(await firstOutcome(alone)), refusal.message);
  },
);
