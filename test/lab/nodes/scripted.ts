#!/usr/bin/env node
/**
 * A node that tests control by messages. "echo" gets a reply; "who" returns details of the process; "print" writes a
 * string verbatim to stdout, then creates a file if one is named; "lines" returns all input so far. "init" gets no
 * reply while the file named by the environment variable SILENT_WHILE exists.
 */

import { existsSync, writeFileSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';

interface Message {
  readonly src: string;
  readonly dest: string;
  readonly body: {
    readonly type: string;
    readonly msg_id?: number;
    readonly text?: string;
    readonly file?: string;
  };
}

const sleepCell = new Int32Array(new SharedArrayBuffer(4));
const heard: string[] = [];
const lines: string[] = [];
process.stderr.write('here I am\n');

function sendReply({ src, dest, body }: Message, reply: object): void {
  const line = { src: dest, dest: src, body: { ...reply, in_reply_to: body.msg_id } };
  writeSync(1, `${JSON.stringify(line)}\n`);
}

createInterface({ input: process.stdin }).on('line', (line) => {
  const message: Message = JSON.parse(line);
  const { type, text = '', file } = message.body;
  heard.push(type);
  lines.push(line);
  if (type === 'init') {
    while (existsSync(process.env['SILENT_WHILE'] ?? '')) Atomics.wait(sleepCell, 0, 0, 10);
    sendReply(message, { type: 'init_ok' });
  }
  if (type === 'echo') sendReply(message, { type: 'echo_ok', text });
  if (type === 'print') writeSync(1, text);
  if (type === 'print' && file !== undefined) writeFileSync(file, '');
  if (type === 'lines') sendReply(message, { type: 'lines_ok', lines });
  if (type === 'who') {
    const run = process.env['RAFTWRIGHT_RUN'];
    sendReply(message, {
      type: 'who_ok',
      pid: process.pid,
      args: process.argv.slice(2),
      run,
      heard,
    });
  }
});
