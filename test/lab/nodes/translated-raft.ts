#!/usr/bin/env node
/**
 * bin/short-raft in another wire format: that of Maelstrom's tutorial, or with the argument `opaque`, one that reveals
 * nothing. Each message carries its original in a field that only the receiving node reads.
 */

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { repositoryFile } from '../../support/process.ts';
import { tutorial } from '../show/runs/dialects.ts';

const translate = process.argv[2] === 'opaque' ? () => ({ type: 'frame' }) : tutorial();
const raft = spawn(repositoryFile('bin/short-raft'), { stdio: ['pipe', 'pipe', 'inherit'] });

createInterface({ input: process.stdin })
  .on('close', () => raft.stdin.end())
  .on('line', (line) => {
    const { src, dest, body } = JSON.parse(line);
    raft.stdin.write(`${JSON.stringify({ src, dest, body: body.original ?? body })}\n`);
  });

createInterface({ input: raft.stdout }).on('line', (line) => {
  const { src, dest, body } = JSON.parse(line);
  const sent = dest.startsWith('n') ? { ...translate(body), original: body } : body;
  console.log(JSON.stringify({ src, dest, body: sent }));
});
