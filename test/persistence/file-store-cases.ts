/** Corruption and crash test cases for the file store. */

import assert from 'node:assert/strict';
import { FileStore } from '../../src/persistence/file-store.ts';
import { isDeep } from '../support/tiers.ts';
import {
  type CorruptionOutcome,
  corruptAndLoad,
  crashAtEveryByte,
  killAtEveryPoint,
  lastDisk,
  type OpenStore,
  recordScript,
} from './crash-harness.ts';
import { crashScript } from './crash-script.ts';
import { textFormat } from './text-commands.ts';

export const openFileStore: OpenStore = (disk) =>
  new FileStore<string>({
    disk,
    node: 'n1',
    format: textFormat,
    segmentBytes: 4096,
    createId: () => 'simulated',
  });

export interface FileStoreCase {
  readonly name: string;
  readonly rule: string;
  /** Rejects when the rule is broken, with an Error that says where. */
  run(): Promise<void>;
}

export const fileStoreCases: readonly FileStoreCase[] = [
  {
    name: 'crash',
    rule: 'FileStore keeps acknowledged writes after a crash at any byte',
    async run() {
      const points = await recordScript(openFileStore, crashScript);
      const sampling = isDeep
        ? { everyBytes: 1, continueEvery: 1, crashesAgainEvery: 53 }
        : { everyBytes: 5, continueEvery: 5, crashesAgainEvery: 997 };
      const crashes = await crashAtEveryByte(openFileStore, points, sampling);
      assert.ok(crashes > 2000, `${crashes} crashes`);
    },
  },
  {
    name: 'kill',
    rule: 'data that FileStore recovers after a process kill survives a later power failure',
    async run() {
      const kills = await killAtEveryPoint(
        openFileStore,
        await recordScript(openFileStore, crashScript),
      );
      assert.ok(kills > 150, `${kills} kills`);
    },
  },
  {
    name: 'rot',
    rule: 'a bit flip in any FileStore file never loses data silently',
    async run() {
      const points = await recordScript(openFileStore, crashScript);
      const outcomes = new Map<CorruptionOutcome, number>();
      for (const [name, { length }] of lastDisk(points).files) {
        for (let bit = 0; bit < 8 * length; bit += isDeep ? 1 : 11) {
          const outcome = await corruptAndLoad(openFileStore, points, (disk) =>
            disk.files.get(name)?.flip(bit),
          );
          outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
          const isSafe = outcome === 'refused' || outcome === 'unharmed';
          assert.ok(isSafe, `bit ${bit % 8} of byte ${bit >> 3} of ${name}: ${outcome}`);
        }
      }
      assert.ok((outcomes.get('refused') ?? 0) > 500, 'the store refuses to load corrupt files');
    },
  },
  {
    name: 'cut',
    rule: 'truncating any FileStore file at any length never yields wrong data',
    async run() {
      const points = await recordScript(openFileStore, crashScript);
      for (const [name, { length }] of lastDisk(points).files) {
        for (let end = 0; end < length; end += isDeep ? 1 : 7) {
          const outcome = await corruptAndLoad(openFileStore, points, (disk) =>
            disk.files.get(name)?.truncate(end),
          );
          assert.notEqual(outcome, 'wrong', `${name} ends at byte ${end}`);
        }
      }
    },
  },
];
