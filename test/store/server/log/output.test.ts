/** Buffering of log lines for a failing output. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLog } from '../../../../src/store/server/log/logger.ts';
import { maxBufferedBytes, Output } from '../../../../src/store/server/log/output.ts';

/** Creates an output whose device accepts `freeBytes` bytes, and then fails with this error code. */
function start(code: string) {
  const parts: Uint8Array[] = [];
  const retries: (() => void)[] = [];
  const device = { freeBytes: 0, retries, text: () => Buffer.concat(parts).toString() };
  const output = new Output({
    write(bytes) {
      if (device.freeBytes === 0) throw Object.assign(new Error(code), { code });
      const part = bytes.subarray(0, device.freeBytes);
      parts.push(part);
      device.freeBytes -= part.length;
      return part.length;
    },
    later: (retry) => retries.push(retry),
    lossLine: (count, cause) => `${count} lost: ${cause}`,
  });
  return { device, output };
}

test('log lines are buffered while the output fails, and are then written intact and in order', () => {
  const { device, output } = start('EAGAIN');
  output.write('größer');
  output.write('two');
  assert.equal(output.fault, 'the consumer of the log output has stopped reading');
  while (device.retries.length > 0) {
    device.freeBytes = 1;
    device.retries.pop()?.();
  }
  assert.deepEqual([device.text(), output.fault], ['größer\ntwo\n', null]);
});

test('log lines beyond the buffer limit are dropped, and replaced by one line with their count', () => {
  const { device, output } = start('ENOSPC');
  const line = 'x'.repeat(1023);
  const kept = maxBufferedBytes / 1024;
  for (let at = 0; at < kept + 1000; at++) output.write(line);
  assert.equal(device.retries.length, 1);
  device.freeBytes = 5000;
  output.write('also lost');
  device.freeBytes = Number.POSITIVE_INFINITY;
  output.write('written');
  assert.equal(device.text(), `${`${line}\n`.repeat(kept)}1001 lost: ENOSPC\nwritten\n`);
});

test('a log line can contain a bigint lease ID', () => {
  const lines: string[] = [];
  createLog('info', { write: (line) => lines.push(line) })('warn', 'text', { lease: 7n });
  assert.equal(JSON.parse(lines[0] ?? '').lease, '7');
});
