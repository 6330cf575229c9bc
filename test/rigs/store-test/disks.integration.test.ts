/**
 * Tests that the `corrupt` and `space` faults take effect, and that the fault log describes how the store recovered.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { corruptAndWait } from './corruption.ts';
import { compact } from './gateway.ts';
import { start, withFaults } from './small-cluster.ts';
import { SmallDisks } from './small-disks.ts';

test('a member with a corrupted log repairs itself, and the fault log names the file', () =>
  withFaults(1, async (context, recover) => {
    await recover(start(context));
    const choose = (): string => '0000000001.wal';
    await recover(
      corruptAndWait(context, { name: 'n2', corruptionKind: 'flip', isStopped: true, choose }),
    );
    assert.match(
      context.injected[0]?.text ?? '',
      /^0+1\.wal has a bit flipped in byte \d+ of \d+, while n2 is stopped; n2 has quarantined its files and rejoined$/,
    );
  }));

test('clients fill small disks until NOSPACE, and a deletion and a compaction free them', () =>
  // With this seed, all three disks are small, and another program uses their remaining space.
  withFaults(17, async (context, recover) => {
    const disks = new SmallDisks(context);
    await recover(start(context));
    const compactUpTo = (revision: number): Promise<boolean> =>
      compact(context.rng.pick(context.members.endpoints), revision).then(
        () => true,
        (error) => /compacted/.test(error),
      );
    const span = { pause: async () => {}, isOver: context.isStopped };
    await recover(disks.fill(compactUpTo, span));
    assert.match(
      context.injected[0]?.text ?? '',
      /remaining space; NOSPACE was returned .* writes resumed/,
    );
  }));
