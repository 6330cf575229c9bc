/** Which snapshots a member takes when an earlier one has left no room. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Intake } from '../../../../src/store/server/space/intake.ts';
import type { MemberSpace } from '../../../../src/store/server/space/member-space.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';

type Message = Parameters<Intake['hasRoomFor']>[0];

const floorBytes = 2000;

function takes(missingBytes: number, isAtFloor: boolean): boolean {
  const space = {
    data: { availableBytes: 0, isAtFloor, margins: { floorBytes } },
    entryDebtBytes: 0,
  };
  const state = {
    missingBytes,
    copyBytes: 0,
    diskBytes: 0,
    unwrittenBytes: 0,
    forgetReceiving() {},
  };
  const intake = new Intake(space as MemberSpace, state, { now: () => 0 }, defaultThresholds);
  return intake.hasRoomFor({
    kind: 'snapshotRequest',
    snapshot: { index: 9 },
    offset: 1,
  } as Message);
}

test('a member without room takes the tables of an emptied leader, but no larger ones', () => {
  assert.equal(takes(floorBytes, false), true);
  assert.equal(takes(floorBytes + 1, false), false);
});

test('a member at its last bytes takes only a snapshot whose tables it has', () => {
  assert.equal(takes(1, true), false);
  assert.equal(takes(0, true), true);
});
