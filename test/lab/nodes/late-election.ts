#!/usr/bin/env node
/** The short Raft, which sends nothing to its peers for four seconds, as with the election timeout of Maelstrom's tutorial. */

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { repositoryFile } from '../../support/process.ts';

const silenceMs = 4000;

const raft = spawn(repositoryFile('bin/short-raft'), { stdio: ['inherit', 'pipe', 'inherit'] });
for await (const line of createInterface({ input: raft.stdout })) {
  const isForClient = JSON.parse(line).dest.startsWith('c');
  if (isForClient || performance.now() > silenceMs) process.stdout.write(`${line}\n`);
}
