/**
 * Input that does not wait for the reply to `init`, such as that of `printf … | lin-kv`, does not come from a test that
 * restarts its nodes. It is a run of its own, which starts empty and leaves no data.
 */

import { fstatSync, rmSync } from 'node:fs';
import { inNextTurn } from '../../common/timers.ts';
import { realClock } from '../../replica/index.ts';
import type { MaelstromNode } from '../node.ts';

const stdinFd = 0;
const stdoutFd = 1;
const pollMs = 10;

export function readsTerminalOrFile(): boolean {
  const input = fstatSync(stdinFd);
  return input.isCharacterDevice() || input.isFile();
}

/** Whether the node's input has ended, or does so within `waitMs`. */
export async function inputEnds(node: MaelstromNode, waitMs: number): Promise<boolean> {
  const deadlineMs = realClock.now() + waitMs;
  // An end that directly follows `init` is read by the next poll of the event loop, which lies between two turns.
  for (let turn = 0; turn < 2; turn++) await new Promise<void>(inNextTurn);
  while (!node.hasInputEnded && realClock.now() < deadlineMs)
    await new Promise<void>((resolve) => realClock.after(pollMs, resolve));
  return node.hasInputEnded;
}

/** Removes `file` at the node's end, if it is the only node and was fed by a pipeline that did not end at once. */
export function removeAfterPipeline(node: MaelstromNode, file: string): void {
  const ignoresReplies = node.earlySenders.length > 0 || fstatSync(stdoutFd).isCharacterDevice();
  // A shell's `|` is a FIFO, whereas Node.js gives its children a socket.
  const isPipeline = node.hasInputEnded || (ignoresReplies && fstatSync(stdinFd).isFIFO());
  if (!isPipeline || node.nodeIds.length > 1) return;
  const parentPid = process.ppid;
  node.onEnd(() => {
    // A kill of the node's wrapper also ends the input, but it changes the parent.
    if (process.ppid === parentPid) rmSync(file, { force: true });
  });
}
