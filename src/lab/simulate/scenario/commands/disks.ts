/** Commands for disks, crashes and restarts. */

import { type Commands, takeNode, takeNodes, takeRestAsNodes } from '../command.ts';
import { diskModes } from '../disk.ts';
import { formatEntries, formatSnapshot } from '../notation.ts';
import { ensure } from '../script-error.ts';

export const disks: Commands = {
  disk: {
    usage: 'disk [NODE...] instant|slow|failing|slowSnapshots',
    description:
      'Sets the disk mode. Writes are durable immediately (`instant`), wait for `sync` (`slow`), or fail. ' +
      'With `slow`, snapshots also wait for `save` and `load`. With `slowSnapshots`, only snapshots wait.',
    run({ world }, words) {
      const nodes = takeNodes(world, words);
      const word = words.next('instant, slow or failing');
      const mode = diskModes.find((candidate) => candidate === word);
      ensure(mode !== undefined, `unknown disk mode "${word}"; known: ${diskModes.join(' ')}`);
      for (const node of nodes) node.disk.mode = mode;
      return undefined;
    },
  },
  sync: {
    usage: 'sync NODE [COUNT]',
    description: "Completes the node's oldest COUNT pending writes, or all of them.",
    run({ world }, words) {
      const node = takeNode(world, words);
      const count = words.optionalCount(node.disk.pending.length);
      ensure(count > 0, `${node.id} has no pending write to sync`);
      for (let done = 0; done < count; done++) node.sync();
      return undefined;
    },
  },
  weigh: {
    usage: 'weigh NODE BYTES',
    description:
      "Sets the size of the node's next snapshot, which otherwise is the size of its commands.",
    run({ world }, words) {
      takeNode(world, words).setSnapshotSize(words.count('BYTES'));
      return undefined;
    },
  },
  save: {
    usage: 'save NODE [fails]',
    description: "Makes the node's pending snapshot durable, or fails the save.",
    run({ world }, words) {
      takeNode(world, words).saveSnapshot(words.skip('fails'));
      return undefined;
    },
  },
  load: {
    usage: 'load NODE [for NODE] [lost]',
    description:
      "Completes the node's read of a snapshot chunk for a follower, or reports that the snapshot is lost.",
    run({ world }, words) {
      const node = takeNode(world, words);
      const peer = words.skip('for') ? words.next('NODE') : null;
      node.loadPart(words.skip('lost'), peer);
      return undefined;
    },
  },
  fail: {
    usage: 'fail NODE [REASON]',
    description: "The node's driver reports that a write has failed.",
    run({ world }, words) {
      const node = takeNode(world, words);
      node.failDisk(words.rest().join(' ') || 'the write failed');
      return undefined;
    },
  },
  crash: {
    usage: 'crash [NODE...] [keeping N parts]',
    description:
      'Crashes the node, which loses its memory and its pending writes, except for their first N parts. ' +
      'The hard state, a snapshot chunk, a truncation and each entry count as one part each.',
    run({ world }, words) {
      const nodes = takeNodes(world, words);
      const kept = words.skip('keeping') ? words.count('N') : 0;
      if (!words.skip('part')) words.skip('parts');
      for (const node of nodes) {
        const lost = node.disk.pending.map(({ token }) => token).join(', ');
        node.crash(kept);
        const during = lost === '' ? '' : ` during write ${lost}; parts on disk: ${kept}`;
        world.journal.recordNote('crash', `${node.id} crashes${during}`);
      }
      return undefined;
    },
  },
  restart: {
    usage: 'restart NODE...',
    description: 'Restarts the node from its disk.',
    run({ world }, words) {
      for (const node of takeRestAsNodes(world, words)) {
        node.restart();
        const { role, currentTerm, votedFor } = node.status;
        const { snapshot } = node.disk;
        const base = snapshot === null ? '' : `snapshot ${formatSnapshot(snapshot.meta)} `;
        const log = formatEntries(node.disk.entries, ' ') || 'empty';
        const vote = votedFor ?? 'nobody';
        world.journal.recordNote(
          'crash',
          `${node.id} restarts as ${role}: term=${currentTerm} vote=${vote} ${base}log ${log}`,
        );
        node.drain();
      }
      return undefined;
    },
  },
};
