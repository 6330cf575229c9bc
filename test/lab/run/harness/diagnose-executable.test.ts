/** Explanations for node programs that the system cannot start. */

import assert from 'node:assert/strict';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { diagnoseExecutable } from '../../../../src/lab/run/harness/diagnose-executable.ts';
import { store } from './run-harness.ts';

let count = 0;

function program(content: string | Buffer, mode = 0o755): string {
  const path = join(store, `program-${count++}`);
  writeFileSync(path, content);
  chmodSync(path, mode);
  return path;
}

test('startup diagnosis explains an invalid shebang line', () => {
  const table: [content: string, pattern: RegExp | null][] = [
    ['#!/bin/sh\nexit 0\n', null],
    ['#!/usr/bin/env node\n', null],
    ['#! /usr/bin/env node\n', null],
    ['#!/usr/bin/env -S node --no-warnings\n', null],
    ['#!/usr/bin/env -S A=1 node\n', null],
    ['#!/opt/nowhere/bin/node\n', /\/opt\/nowhere\/bin\/node does not exist/],
    ['#!/usr\n', /\/usr is not a file/],
    ['#!/usr/bin/env node18\n', /node18 is not in PATH/],
    ['#!/usr/bin/env /opt/nowhere/node\n', /\/opt\/nowhere\/node does not exist/],
    ['#!/usr/bin/env node\r\nlet a;\r\n', /has Windows line endings/],
    ['#!/bin/sh\r\nexit 0\r\n', /has Windows line endings/],
    ['#!node\n', /is not the path of an interpreter/],
    ['\uFEFF#!/bin/sh\n', /whitespace or a byte order mark before its "#!"/],
    ['\n#!/bin/sh\n', /whitespace or a byte order mark before its "#!"/],
    ['console.log(1);\n', /does not begin with "#!"/],
    ['', /is empty/],
  ];
  for (const [content, pattern] of table) {
    const diagnosis = diagnoseExecutable(program(content));
    if (pattern === null) assert.equal(diagnosis, null, content);
    else assert.match(diagnosis ?? 'nothing', pattern, content);
  }
});

test('startup diagnosis requires env -S for arguments on Linux, but not on macOS', (t) => {
  const { platform } = process;
  const setPlatform = (value: string) => Object.defineProperty(process, 'platform', { value });
  t.after(() => setPlatform(platform));
  const path = program('#!/usr/bin/env node --no-warnings\n');
  setPlatform('linux');
  assert.match(diagnoseExecutable(path) ?? '', /"node --no-warnings".*env -S/);
  setPlatform('darwin');
  assert.equal(diagnoseExecutable(path), null);
});

test('startup diagnosis explains files that are not executable on this platform', (t) => {
  const directory = join(store, 'a-directory');
  mkdirSync(directory);
  assert.match(diagnoseExecutable(directory) ?? '', /is not a file/);
  assert.match(diagnoseExecutable(join(store, 'nowhere')) ?? '', /does not exist/);
  assert.match(diagnoseExecutable(program('#!/bin/sh\n', 0o644)) ?? '', /is not executable/);
  // An interpreter's path cannot contain a space, and TMPDIR may.
  const plain = mkdtempSync('/tmp/raftwright-');
  t.after(() => rmSync(plain, { recursive: true }));
  writeFileSync(`${plain}/sh`, '#!/bin/sh\n', { mode: 0o644 });
  assert.match(diagnoseExecutable(program(`#!${plain}/sh\n`)) ?? '', /is not executable/);
  assert.match(diagnoseExecutable(program('MZ\x90\x00')) ?? '', /a Windows executable/);
});

test('startup diagnosis detects a wrong CPU architecture and a missing dynamic loader', {
  skip: process.platform !== 'linux' && 'needs Linux',
}, () => {
  const copy = join(store, 'node');
  copyFileSync(process.execPath, copy);
  assert.equal(diagnoseExecutable(copy), null);
  const head = readFileSync(copy).subarray(0, 4096);
  const other = Buffer.from(head);
  other.writeUInt16LE(process.arch === 's390x' ? 62 : 22, 18);
  assert.match(diagnoseExecutable(program(other)) ?? '', /was built for .*, but this machine is/);
  const loader = /\/lib[^\0]*ld[^\0]*/.exec(head.toString('latin1'))?.[0];
  if (loader === undefined) return; // statically linked
  const missingLoader = Buffer.from(head);
  missingLoader.write('/bil', missingLoader.indexOf(loader), 'latin1');
  assert.match(
    diagnoseExecutable(program(missingLoader)) ?? '',
    /requires the loader \/bil.*, which does not exist/,
  );
});
