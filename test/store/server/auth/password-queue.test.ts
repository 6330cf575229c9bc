/** Bursts of logins, on virtual time. A hash takes 100 ms. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { PasswordQueue } from '../../../../src/store/server/auth/password-queue.ts';
import type { OnStep } from '../../../../src/store/server/passwords/bcrypt.ts';
import { wait } from '../../../../src/store/server/pauses.ts';
import { admitClient, clientsOf } from '../net/fake-clients.ts';

const noTimeout = Number.POSITIVE_INFINITY;

function setUp() {
  const clock = new VirtualClock();
  const clients = clientsOf();
  /** The passwords for which hashing has started. */
  const hashed: string[] = [];
  const hashOf = async (password: string, onStep?: OnStep): Promise<string> => {
    hashed.push(password);
    await wait(clock, 10);
    onStep?.();
    await wait(clock, 90);
    return `hash of ${password}`;
  };
  const queue = new PasswordQueue({
    clock,
    host: {
      hashPassword: (password, _, onStep) => hashOf(password, onStep),
      isPassword: async (password, hash, onStep) => (await hashOf(password, onStep)) === hash,
    },
  });
  const account = admitClient(clients);
  const callOf = (timeoutMs = noTimeout) => ({ isOver: false, timeoutMs, account });
  /** Logs in, and resolves to the result or the error message. Each user's password equals the user name. */
  const logIn = (user: string, call = callOf(), password = user): Promise<boolean | string> =>
    queue
      .check(queue.callerOf(call), user, password, `hash of ${user}`)
      .catch(({ message }: Error) => message);
  return { clock, queue, hashed, account, callOf, logIn };
}

const users = (count: number): string[] => Array.from({ length: count }, (_, at) => `user ${at}`);

test('no password is hashed for a login that was cancelled or has timed out', async () => {
  const { clock, queue, hashed, account, callOf, logIn } = setUp();
  const cancelledCall = callOf();
  const results = Promise.allSettled([
    logIn('first'),
    logIn('gone', cancelledCall),
    logIn('late', callOf(50)),
    queue.hash(queue.callerOf(cancelledCall), 'new password'),
    logIn('last'),
  ]);
  cancelledCall.isOver = true;
  await clock.advance(200);
  await results;
  assert.deepEqual(hashed, ['first', 'last']);
  assert.equal(account.requests.heldBytes, 0);
});

test('a slow password hash is aborted when its login is cancelled', async () => {
  const { clock, hashed, callOf, logIn } = setUp();
  const cancelledCall = callOf();
  void logIn('leaving', cancelledCall);
  void logIn('next');
  cancelledCall.isOver = true;
  await clock.advance(20);
  assert.deepEqual(hashed, ['leaving', 'next']);
});

test('identical concurrent logins share one hash, but different passwords and later logins do not', async () => {
  const { clock, hashed, callOf, logIn } = setUp();
  const cancelledCall = callOf();
  void logIn('ann', cancelledCall);
  const sameLogins = Promise.all(users(500).map(() => logIn('ann')));
  const wrong = logIn('ann', callOf(), 'guess');
  cancelledCall.isOver = true;
  await clock.advance(200);
  assert.deepEqual(new Set(await sameLogins), new Set([true]));
  assert.equal(await wrong, false);
  void logIn('ann');
  assert.deepEqual(hashed, ['ann', 'guess', 'ann']);
});

test('each login of an unknown user computes its own password hash, so timing does not reveal that the user is unknown', async () => {
  const { clock, queue, hashed, callOf } = setUp();
  for (const user of users(2)) void queue.check(queue.callerOf(callOf()), user, 'guess', '');
  await clock.advance(200);
  assert.equal(hashed.length, 2);
});

test('queued logins are served in order, and abandoned ones do not fill the queue', async () => {
  const { clock, hashed, callOf, logIn } = setUp();
  for (const user of users(200)) void logIn(user);
  assert.equal(await logIn('one more'), 'etcdserver: too many requests');
  await clock.advance(20_000);
  assert.deepEqual(hashed, users(200));
  const cancelledCall = callOf();
  for (const user of users(200)) void logIn(user, cancelledCall);
  cancelledCall.isOver = true;
  const result = logIn('one more');
  await clock.advance(200);
  assert.equal(await result, true);
});

test('when 150 logins time out after 5 s and retry, almost no password hash is wasted', async () => {
  const { clock, callOf, logIn } = setUp();
  const successes: string[] = [];
  // These callers send no deadline, like the clients of the gateway.
  const keepLoggingIn = async (user: string): Promise<void> => {
    while (clock.now() < 45_000) {
      const call = callOf();
      if ((await Promise.race([logIn(user, call), wait(clock, 5000)])) === true) {
        successes.push(user);
      }
      call.isOver = true;
    }
  };
  for (const [at, user] of users(150).entries())
    clock.after(at * 33, () => void keepLoggingIn(user));
  await clock.advance(45_000);
  assert.ok(successes.length >= 440, `only ${successes.length} of 450 possible logins succeeded`);
});
