/** Tests how the harness explains a missing reply from the node's output. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  describeUnanswered,
  type RecentOutput,
} from '../../../../src/lab/run/harness/unanswered.ts';

const request = { client: 'c0', type: 'init', msgId: 1 };
const noOutput: RecentOutput = { stdout: [], unfinished: '', stderr: [] };

function line(dest: string, body: object): string {
  return JSON.stringify({ src: 'n1', dest, body });
}

test('the explanation of a missing reply describes what the node printed instead', () => {
  const table: [output: Partial<RecentOutput>, pattern: RegExp][] = [
    [{}, /printed nothing to stdout.*flush.*\nIt printed nothing to stderr/s],
    [{ stderr: ['no field nodeId'] }, /Its last lines on stderr:\n {2}no field nodeId/],
    [{ unfinished: '{"src"' }, /no newline after it.*\n {2}\{"src"/],
    [
      { stdout: [line('c0', { type: 'init_ok', in_reply_to: '1' })] },
      /in_reply_to must be the number 1, .*, but is "1":\n {2}\{"src"/,
    ],
    [{ stdout: [line('c0', { type: 'init_ok', in_reply_to: 0 })] }, /but is 0:/],
    [{ stdout: ['{"src":"n1","dest":"c0","body":{"in_reply_to":1.0}}'] }, /but is 1.0:/],
    [{ stdout: [line('c0', { type: 'init_ok', msg_id: 1 })] }, /in_reply_to must be the number 1/],
    [
      { stdout: [line('n1', { type: 'init_ok', in_reply_to: 1 })] },
      /its dest is "n1", although the request came from c0/,
    ],
    [{ stdout: [line('n2', { type: 'hello' })] }, /other messages\. The last one:\n {2}\{/],
  ];
  for (const [output, pattern] of table) {
    assert.match(describeUnanswered(request, { ...noOutput, ...output }), pattern);
  }
});
