/** Which snapshots a member with little space takes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Intake } from '../../../../src/store/server/space/intake.ts';
import type { MemberSpace } from '../../../../src/store/server/space/member-space.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';

type Message = Parameters<Intake['hasRoomFor']>[0];

const floorBytes = 2000;

function takes({
  missingBytes = 0,
  arrivingManifestBytes = 0,
  availableBytes = 0,
  isAtFloor = false,
}): boolean {
  const space = { data: { availableBytes, isAtFloor, margins: { floorBytes } }, entryDebtBytes: 0 };
  const own = { copyBytes: 0, diskBytes: 0, unwrittenBytes: 0, forgetReceiving() {} };
  const state = { ...own, missingBytes, arrivingManifestBytes };
  const intake = new Intake(space as MemberSpace, state, { now: () => 0 }, defaultThresholds);
  const chunk = { kind: 'snapshotRequest', snapshot: { index: 9 }, offset: 1 };
  return intake.hasRoomFor(chunk as Message);
}

test('a member without room takes the tables of an emptied leader, but no larger ones', () => {
  assert.equal(takes({ missingBytes: floorBytes }), true);
  assert.equal(takes({ missingBytes: floorBytes + 1 }), false);
});

test('a member at its last bytes takes only a snapshot whose tables it has', () => {
  assert.equal(takes({ missingBytes: 1, isAtFloor: true }), false);
  assert.equal(takes({ missingBytes: 0, isAtFloor: true }), true);
});

test('a member keeps room for the copies of the manifest that it receives', () => {
  const snapshot = { missingBytes: 100_000, arrivingManifestBytes: 5000 };
  assert.equal(takes({ ...snapshot, availableBytes: 110_000 }), false);
  assert.equal(takes({ ...snapshot, availableBytes: 130_000 }), true);
});
