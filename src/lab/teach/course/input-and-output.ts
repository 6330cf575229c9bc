/** Stage 0: the program reads and writes messages. Every skeleton passes it. */

import type { Message } from '../../check/wire/violation.ts';
import { type Rule, RuleViolation, type TraceEvent } from '../../check/wire/violation.ts';
import type { Program } from './program.ts';
import type { Failure, Stage } from './stage.ts';

const answerInit: Rule = {
  name: 'answer-init',
  text: 'A node answers `init` with one `init_ok`, before it answers the `sync` that follows.',
  harm: 'The node never joins the cluster, so no client can use it.',
  paper: null,
  guide: 'course/wire.md#init',
  hints: [
    'The first line of input is `init`. It contains the ID of the node.',
    'Handle each line completely before you read the next, in one thread.',
  ],
};

async function checkInit(program: Program, id: string, msgId: number): Promise<Failure | null> {
  const body = {
    type: 'init',
    msg_id: msgId,
    node_id: id,
    node_ids: ['n1', 'n2', 'n3'],
    virtual_time: true,
    seed: msgId,
    saved: {},
  };
  const init: Message = { src: 'c0', dest: id, body };
  const ticks = [10, 20, 30].map((now) => ({
    src: 'clock',
    dest: id,
    body: { type: 'tick', now },
  }));
  const trace: TraceEvent[] = [{ kind: 'message', atMs: 0, arrivesMs: 1, message: init }];
  const node = program.start();
  try {
    const output = (await node.deliver([init])).flat();
    for (const message of output) trace.push({ kind: 'message', atMs: 1, arrivesMs: 2, message });
    const answers = output.filter((message) => message.body.type === 'init_ok').length;
    if (answers !== 1) {
      const actual =
        answers === 0 ? 'sync_ok, and no init_ok before it' : `${answers} init_ok messages`;
      throw new RuleViolation(
        answerInit,
        `one init_ok to c0, with "in_reply_to": ${msgId}`,
        actual,
      );
    }
    await node.deliver(ticks);
    return null;
  } catch (violation) {
    if (!(violation instanceof RuleViolation)) throw violation;
    const situation = `Your program starts as ${id} in a cluster of three. It gets init, and then a few ticks.`;
    return { situation, violation, trace };
  } finally {
    await node.stop();
  }
}

export const inputAndOutput: Stage = {
  number: 0,
  title: 'Input and output',
  page: '00-input-and-output.md',
  isOptional: false,
  check: async (program) => (await checkInit(program, 'n1', 1)) ?? checkInit(program, 'n3', 7),
};
