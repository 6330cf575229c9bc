/**
 * Tests that the `wipe`, `rollback`, `clone` and `stranger` faults are injected during bootstrap, and that the store
 * survives them.
 */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { realClock as clock } from '../../../src/replica/index.ts';
import { isRejection } from './exits.ts';
import { ExpectedWrites } from './expected-writes.ts';
import { StoreMembers } from './members.ts';
import { Nemesis } from './nemesis.ts';
import { resolvesInTime } from './sleep.ts';

for (const fault of ['wipe', 'rollback', 'clone', 'stranger'] as const) {
  test(`a cluster bootstraps despite the "${fault}" fault`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-founding-'));
    mkdirSync(join(directory, 'data'));
    const names = ['n1', 'n2', 'n3'];
    const members = await StoreMembers.prepare({ names, bin: null, directory, clock });
    const expectedWrites = new ExpectedWrites(members, 'own');
    const options = { clock, names, faults: [fault], nemesisIntervalSeconds: 1, seed: 2 };
    const nemesis = new Nemesis({ ...options, print: () => {} }, members, expectedWrites);
    t.after(async () => {
      nemesis.stop();
      await members.close();
    });

    const recovery = nemesis.bootstrap().then(() => nemesis.untilHealthy());
    assert.ok(await resolvesInTime(clock, recovery), `see the logs in ${directory}`);

    assert.deepEqual(
      nemesis.injected.map(({ kind }) => kind),
      [fault],
    );
    const violations = [
      ...(await expectedWrites.check()),
      ...(await nemesis.check()),
      ...members.violations,
    ];
    assert.deepEqual(violations, [], `see the logs in ${directory}`);
    await members.close();
    rmSync(directory, { recursive: true });
  });
}

test("the store test treats a member's exit as a rejection by the cluster only if the member logged a known fatal error", () => {
  const refuses = (level: string, reason: string) => isRejection(JSON.stringify({ level, reason }));
  assert.ok(refuses('fatal', 'n1 runs on an older copy of its directory: it has acknowledged'));
  assert.ok(!refuses('warn', 'n1 runs on an older copy of its directory: it has acknowledged'));
  assert.ok(!refuses('fatal', 'a committed entry is overwritten'));
});
