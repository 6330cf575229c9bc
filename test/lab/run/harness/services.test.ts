import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MaelstromNetwork } from '../../../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { addServices } from '../../../../src/lab/run/harness/services.ts';
import { ExactNumber } from '../../../../src/machine/json.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';

/** Creates a network with the built-in services and two nodes. It has no latency, so replies arrive immediately. */
function withServices(seed: number, onUnknownType?: Parameters<typeof addServices>[2]) {
  const rng = new Rng(seed);
  const network = new MaelstromNetwork({
    clock: new VirtualClock(),
    rng,
    latency: { meanMs: 0, distribution: 'constant' },
    onEvent: () => {},
  });
  addServices(network, rng, onUnknownType);
  const answers: Body[] = [];
  for (const node of ['n0', 'n1']) {
    network.add(node, 'server', ({ message }) => answers.push(message.body));
  }
  return { network, answers };
}

/** Returns a function that sends a request to a built-in service and returns the reply. */
function start(seed = 1): (service: string, body: Body, client?: string) => Body {
  const { network, answers } = withServices(seed);
  let msgId = 0;
  return (service, body, client = 'n0') => {
    network.send({ src: client, dest: service, body: { ...body, msg_id: ++msgId } });
    const reply = answers.pop();
    assert.equal(reply?.in_reply_to, msgId);
    return reply;
  };
}

test('the lin-kv service handles read, write and cas with the error codes of Maelstrom', () => {
  const call = start();
  assert.equal(call('lin-kv', { type: 'read', key: 'k' })['code'], 20);
  assert.equal(call('lin-kv', { type: 'cas', key: 'k', from: 1, to: 2 })['code'], 20);
  assert.equal(call('lin-kv', { type: 'write', key: 'k', value: 1 }).type, 'write_ok');
  assert.equal(call('lin-kv', { type: 'read', key: 'k' }, 'n1')['value'], 1);
  const mismatch = call('lin-kv', { type: 'cas', key: 'k', from: 5, to: 2 });
  assert.deepEqual([mismatch['code'], mismatch['text']], [22, 'current value 1 is not 5']);
  assert.equal(call('lin-kv', { type: 'cas', key: 'k', from: 1, to: 2 }).type, 'cas_ok');
  const create = { type: 'cas', key: 'new', from: 0, to: 9, create_if_not_exists: true };
  assert.equal(call('lin-kv', create).type, 'cas_ok');
});

test('a service ignores unknown request types, and sets in_reply_to to null if msg_id is missing', () => {
  const unknown: string[] = [];
  const { network, answers } = withServices(1, (...args) => unknown.push(args.join(' ')));
  network.send({ src: 'n0', dest: 'seq-kv', body: { type: 'sing', msg_id: 1 } });
  assert.deepEqual([answers, unknown], [[], ['seq-kv n0 sing']]);
  network.send({ src: 'n0', dest: 'lin-kv', body: { type: 'write', key: 1, value: 1 } });
  assert.deepEqual(answers, [{ type: 'write_ok', in_reply_to: null }]);
});

test('seq-kv: each client reads its own writes and reads monotonically, but others may lag', () => {
  let lagged = 0;
  for (let seed = 0; seed < 50; seed++) {
    const call = start(seed);
    let seen = 0;
    for (let value = 1; value <= 10; value++) {
      call('seq-kv', { type: 'write', key: 'k', value });
      assert.equal(
        call('seq-kv', { type: 'read', key: 'k' })['value'],
        value,
        'a client reads its own write',
      );
      const other = Number(call('seq-kv', { type: 'read', key: 'k' }, 'n1')['value'] ?? 0);
      assert.ok(other >= seen, 'reads are monotonic');
      if (other < value) lagged++;
      seen = other;
    }
  }
  assert.ok(lagged > 0);
});

/** The share of 1000 new clients for which the predicate holds, after another client's ten writes to seq-kv. */
function shareOfClients(predicate: (call: ReturnType<typeof start>) => boolean): number {
  let count = 0;
  for (let seed = 0; seed < 1000; seed++) {
    const call = start(seed);
    call('seq-kv', { type: 'write', key: 'same', value: 1 });
    for (let value = 1; value < 10; value++) call('seq-kv', { type: 'write', key: 'k', value });
    if (predicate(call)) count++;
  }
  return count / 1000;
}

test('seq-kv: an operation that changes nothing may run against a stale state', () => {
  // Ten writes create eleven states. The key exists in ten of them, and has an outdated value in nine.
  const staleShare = shareOfClients((call) => {
    call('seq-kv', { type: 'write', key: 'same', value: 1 }, 'n1');
    return call('seq-kv', { type: 'read', key: 'k' }, 'n1')['value'] !== 9;
  });
  assert.ok(staleShare > 0.6 && staleShare < 0.8, `${staleShare}`);
  const swappedShare = shareOfClients((call) => {
    const swap = { type: 'cas', key: 'k', from: 3, to: 3 };
    return call('seq-kv', swap, 'n1').type === 'cas_ok';
  });
  assert.ok(swappedShare > 0.06 && swappedShare < 0.13, `${swappedShare}`);
});

test('seq-kv: a cas may fail against a stale state, but takes effect only on the newest', () => {
  const codes = new Map<unknown, number>();
  shareOfClients((call) => {
    const { code = 0 } = call('seq-kv', { type: 'cas', key: 'k', from: 9, to: 10 }, 'n1');
    codes.set(code, (codes.get(code) ?? 0) + 1);
    return true;
  });
  assert.deepEqual([...codes.keys()].sort(), [0, 20, 22]);
  const swapped = shareOfClients((call) => {
    // If a cas would succeed against the stale state, it is re-executed against the newest state instead.
    const { type } = call('seq-kv', { type: 'cas', key: 'k', from: 3, to: 10 }, 'n1');
    return type === 'cas_ok';
  });
  assert.equal(swapped, 0);
});

test('seq-kv: replies come only from the last 32 states', () => {
  for (let seed = 0; seed < 200; seed++) {
    const call = start(seed);
    for (let value = 1; value <= 100; value++) call('seq-kv', { type: 'write', key: 'k', value });
    assert.ok(Number(call('seq-kv', { type: 'read', key: 'k' }, 'n1')['value']) > 100 - 32);
  }
});

test('lww-kv: replicas diverge temporarily, then converge', () => {
  const call = start();
  for (let value = 1; value <= 20; value++) call('lww-kv', { type: 'write', key: 'k', value });
  const reads = Array.from({ length: 300 }, () => call('lww-kv', { type: 'read', key: 'k' }));
  assert.notEqual(new Set(reads.slice(0, 20).map((read) => read['value'])).size, 1);
  assert.equal(new Set(reads.slice(-50).map((read) => read['value'])).size, 1);
});

test('lww-kv: the older of two writes may win, and cas never creates a missing key', () => {
  const call = start();
  const create = { type: 'cas', key: 'k', from: 0, to: 1, create_if_not_exists: true };
  assert.equal(call('lww-kv', create)['code'], 20);
  let olderWon = 0;
  for (let key = 0; key < 200; key++) {
    call('lww-kv', { type: 'write', key, value: 'older' });
    call('lww-kv', { type: 'write', key, value: 'newer' });
    for (let read = 0; read < 50; read++) call('lww-kv', { type: 'read', key });
    if (call('lww-kv', { type: 'read', key })['value'] === 'older') olderWon++;
  }
  assert.ok(olderWon > 0 && olderWon < 100, `${olderWon} of 200`);
});

test('lin-tso: timestamps count up from 0 across all nodes', () => {
  const call = start();
  const stamps = ['n0', 'n1', 'n0'].map((node) => call('lin-tso', { type: 'ts' }, node)['ts']);
  assert.deepEqual(stamps, [0, 1, 2]);
});

test('as in Clojure, the services tell 1 from 1.0, but not 1.0 from 1.00', () => {
  const call = start();
  const [double, longer] = [new ExactNumber('1.0'), new ExactNumber('1.00')];
  call('lin-kv', { type: 'write', key: 1, value: { a: [1] } });
  assert.equal(call('lin-kv', { type: 'read', key: double })['code'], 20);
  assert.equal(call('lin-kv', { type: 'cas', key: 1, from: { a: [double] }, to: 2 })['code'], 22);
  assert.equal(
    call('lin-kv', { type: 'cas', key: 1, from: { a: [1] }, to: double }).type,
    'cas_ok',
  );
  assert.equal(call('lin-kv', { type: 'cas', key: 1, from: longer, to: 2 }).type, 'cas_ok');
});
