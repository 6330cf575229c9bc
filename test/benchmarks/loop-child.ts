/**
 * The loops that `loop` compares, each as a process with requests on stdin and replies on stdout.
 * The argument selects one: `node`, a MaelstromNode; `promises`, one with async handlers; or
 * `bare`, a minimal loop for the same lines.
 */

import type { Body } from '../../src/maelstrom/message.ts';
import { MaelstromNode } from '../../src/maelstrom/node.ts';
import type { Reply } from '../../src/maelstrom/node-options.ts';

/** Returns a canned lin-kv reply. */
function cannedReply({ type }: Body): Reply {
  switch (type) {
    case 'read':
      return { type: 'read_ok', value: 3 };
    case 'write':
      return { type: 'write_ok' };
    default:
      return { type: 'error', code: 22, text: 'the value is 3' };
  }
}

function runNode(wrap: (reply: Reply) => Reply | Promise<Reply>): void {
  const node = new MaelstromNode();
  for (const type of ['read', 'write', 'cas']) node.handle(type, (body) => wrap(cannedReply(body)));
  void node.run();
}

/** The baseline loop, without validation or error handling. */
function runBareLoop(): void {
  let rest = '';
  process.stdin.setEncoding('utf8');
  process.stdin.on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    let replies = '';
    for (const line of lines) {
      const { src, dest, body } = JSON.parse(line);
      const reply = body.type === 'init' ? { type: 'init_ok' } : cannedReply(body);
      const replyBody = { in_reply_to: body.msg_id, ...reply };
      replies += `${JSON.stringify({ src: dest, dest: src, body: replyBody })}\n`;
    }
    if (replies !== '') process.stdout.write(replies);
  });
}

switch (process.argv[2]) {
  case 'node':
    runNode((reply) => reply);
    break;
  case 'promises':
    runNode(async (reply) => reply);
    break;
  default:
    runBareLoop();
}
