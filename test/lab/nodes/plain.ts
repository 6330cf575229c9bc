#!/usr/bin/env node
/**
 * An echo and unique-ids node that uses no raftwright code. An optional argument selects a bug: `lies` alters some
 * echoes, `misses` rejects some, and `restarts` counts IDs from 0 after each restart.
 */

import { createInterface } from 'node:readline';

const [mode] = process.argv.slice(2);
let id = '';
let count = 0;

function handle(body: { readonly [field: string]: unknown }): object {
  count++;
  switch (body['type']) {
    case 'init':
      id = String(body['node_id']);
      count = 0;
      return { type: 'init_ok' };
    case 'echo': {
      if (mode === 'misses' && count % 3 === 0) return { type: 'error', code: 11, text: 'busy' };
      const text = String(body['echo']);
      const echo = mode === 'lies' && count % 7 === 3 ? text.toLowerCase() : text;
      return { type: 'echo_ok', echo, ...(mode === 'extra-key' ? { at: id } : {}) };
    }
    case 'generate': {
      const incarnationSuffix = mode === 'restarts' ? '' : `-${process.pid}`;
      return mode === 'no-id'
        ? { type: 'generate_ok' }
        : { type: 'generate_ok', id: `${id}${incarnationSuffix}-${count}` };
    }
    default:
      return { type: 'error', code: 10, text: 'not supported' };
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const { src, dest, body } = JSON.parse(line);
  const reply = { ...handle(body), in_reply_to: body.msg_id };
  process.stdout.write(`${JSON.stringify({ src: dest, dest: src, body: reply })}\n`);
}
