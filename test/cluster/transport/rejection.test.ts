import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Frame, FrameReader, frame } from '../../../src/cluster/transport/tcp/frames.ts';
import { parseRejection, rejectionFrame } from '../../../src/cluster/transport/tcp/rejection.ts';
import {
  ConnectionError,
  connectionErrorCodeOf,
  connectionErrorCodes,
} from '../../../src/common/connection-error.ts';

function received(bytes: Uint8Array): [kind: string, code: string | null, reason: string] {
  const frames: Frame[] = [];
  new FrameReader(1000).push(Buffer.from(bytes), (it) => frames.push(it));
  const [first] = frames as [Frame];
  const rejection = parseRejection(first);
  return [first.kind, connectionErrorCodeOf(rejection), rejection.message];
}

test('a rejection reaches the dialer with its code, whatever its wording', () => {
  for (const code of connectionErrorCodes) {
    const sent = rejectionFrame(new ConnectionError(code, 'duplicateNode: any reason'), 3);
    assert.deepEqual(received(sent), ['rejection', code, 'duplicateNode: any reason']);
  }
});

test('a rejection without a known code is not classified by its wording', () => {
  const reason = 'this is node a, and not b';
  const expected = ['rejection', null, reason];
  assert.deepEqual(received(rejectionFrame(new Error(reason), 3)), expected);
  assert.deepEqual(received(frame('rejection', Buffer.from(`newCode:${reason}`))), expected);
});

test('0.8.0 gets only the reason, and its reasons are classified even if a name resembles another reason', () => {
  const certificate = 'the certificate of the caller';
  for (const name of ['a', 'certificate has expired', 'timed out', 'too old', 'the caller']) {
    for (const [reason, code] of [
      [`this is node ${name}, and not b`, 'otherNode'],
      [`this is the cluster "${name}", and not "b"`, 'otherCluster'],
      [`${name} is no peer of b, which was not told its address`, 'unknownPeer'],
      [`${certificate} has a common name that is not allowed: "${name}"`, 'commonName'],
      [`${certificate} is not acceptable: its authority "${name}" is odd`, 'unacceptable'],
      [`${certificate} is not acceptable: its authority "${name}" has expired`, 'expired'],
    ] as const) {
      assert.deepEqual(received(rejectionFrame(new Error(reason), 2)), ['refused', code, reason]);
    }
  }
});
