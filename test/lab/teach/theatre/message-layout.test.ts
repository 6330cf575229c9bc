/** Tests that in-flight messages do not cover nodes or their labels in a small cluster view. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { layOutNodes, positionOf } from '../../../../src/lab/teach/theatre/geometry.ts';
import { envelopeSize, layOutMessages } from '../../../../src/lab/teach/theatre/message-layout.ts';
import type { MessageViewModel } from '../../../../src/lab/teach/theatre/view-model.ts';

const phone = { width: 364, height: 390 };

const kinds = [
  { kind: 'preVoteRequest', fields: 'term=1' },
  { kind: 'voteResponse', fields: 'term=1 granted' },
  { kind: 'appendRequest', fields: 'term=1 entries=1@1:noop' },
] as const;

for (const count of [3, 4, 5]) {
  test(`theatre messages cover no node or label with ${count} nodes on a phone screen`, () => {
    const ids = Array.from({ length: count }, (_, at) => `n${at + 1}`);
    const geometry = layOutNodes(ids, phone.width, phone.height);
    for (const [from, to] of ids.flatMap((a) => ids.map((b) => [a, b] as const))) {
      for (const { kind, fields } of kinds) {
        if (from === to) continue;
        const message: MessageViewModel = {
          number: 1,
          kind,
          fields,
          from,
          to,
          term: 1,
          isHeld: false,
        };
        const position = layOutMessages(geometry, [message]).get(1);
        assert.ok(position !== undefined);
        const { width, height } = envelopeSize(geometry, message);
        for (const id of ids) {
          const node = positionOf(geometry, id);
          const gapX = Math.max(0, Math.abs(position.x - node.x) - width / 2);
          const gapY = Math.max(0, Math.abs(position.y - node.y) - height / 2);
          const context = `${kind} from ${from} to ${to}, at ${id}`;
          assert.ok(Math.hypot(gapX, gapY) >= geometry.radius, `${context}: covers the node`);
          const nameY = node.y + geometry.radius + 18;
          const isBeside: boolean = gapX > 32 || Math.abs(position.y - nameY) > height / 2 + 8;
          assert.ok(isBeside, `${context}: covers the node's label`);
        }
      }
    }
  });
}
