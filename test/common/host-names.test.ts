/** Host name lookups while a name server is slow or unresponsive. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackgroundIo } from '../../src/common/background-io.ts';
import { HostResolver } from '../../src/common/host-names.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';

/** The system's resolver takes five seconds, and knows only `slow`. DNS knows only `near`. */
function slowServer() {
  const clock = new VirtualClock();
  const systemLookups: string[] = [];
  const results: string[] = [];
  const resolver = new HostResolver(new BackgroundIo(clock), clock);
  const attempt = (host: string): void => {
    const system = async (): Promise<string[]> => {
      systemLookups.push(host);
      await new Promise<void>((resolve) => clock.after(5000, resolve));
      if (host !== 'slow') throw new Error('not found');
      return ['10.0.0.1'];
    };
    resolver
      .find(host, system, async () => (host === 'near' ? ['10.0.0.2'] : []))
      .then(
        (found) => results.push(...found),
        (error) => results.push(error.message),
      );
  };
  return { clock, asked: systemLookups, answers: results, attempt };
}

test('concurrent lookups of a name share one query, and failures are not cached', async () => {
  const { clock, asked: systemLookups, answers: results, attempt } = slowServer();
  for (const host of ['a', 'a', 'b']) attempt(host);
  await clock.advance(5000);
  assert.deepEqual(results, ['not found', 'not found']);
  attempt('a');
  await clock.advance(20_000);
  assert.deepEqual(systemLookups, ['a', 'b', 'a']);
});

test('a slow DNS result is cached for the next connection attempt, and then expires', async () => {
  const { clock, asked: systemLookups, answers: results, attempt } = slowServer();
  attempt('slow');
  await clock.advance(9999);
  attempt('slow');
  await clock.advance(1);
  assert.deepEqual([results, systemLookups.length], [['10.0.0.1', '10.0.0.1'], 1]);
  attempt('slow');
  await clock.advance(0);
  assert.equal(systemLookups.length, 2);
});

test('hanging lookups occupy only one thread, and other names resolve through direct DNS', async () => {
  const { clock, asked: systemLookups, answers: results, attempt } = slowServer();
  for (const host of ['a', 'b', 'c', 'near']) attempt(host);
  await clock.advance(100);
  assert.deepEqual([systemLookups, results], [['a'], ['10.0.0.2']]);
});
