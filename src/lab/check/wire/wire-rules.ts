/** The rules for a node program's stdin and stdout, which apply in every stage of the course. */

import type { Rule } from './violation.ts';

function rule(name: string, section: string, rest: Pick<Rule, 'text' | 'harm' | 'hints'>): Rule {
  return { name, paper: null, guide: `course/wire.md#${section}`, ...rest };
}

export const keepRunning: Rule = rule('keep-running', 'the-process', {
  text: 'A node runs until its input ends.',
  harm: 'The same message crashes every node that receives it, and the cluster becomes unavailable.',
  hints: [
    'Read the end of its stderr: most languages name the line that has failed. --stderr shows all of it.',
    'Read lines in a loop. Ignore types and fields that you do not know.',
    'Look for an index outside the log, and for a field that this message does not have.',
  ],
});

export const answerSync: Rule = rule('answer-sync', 'sync', {
  text: 'A node handles each line at once, and answers the `sync` after it with one `sync_ok`.',
  harm: 'A node that hangs does not respond to any client.',
  hints: [
    'Print to stderr before and after you handle a message, and run the check with --stderr.',
    'A handler must not block on a reply or a timer. Record the pending work and return, then continue when the reply or a tick arrives.',
    'If the program is only slow, for example under a debugger, raise --hang-timeout.',
  ],
});

export const flushOutput: Rule = rule('flush-output', 'lines', {
  text: 'A node ends each message with a newline, and flushes stdout.',
  harm: 'The response stays in the output buffer of the node, so the client never receives it.',
  hints: [
    'Most languages buffer stdout when it is a pipe, so the program works in a terminal and not here.',
    'Python: print(line, flush=True). C: fflush(stdout). Java, Go, Rust, C#: flush the buffered writer.',
  ],
});

export const noFlood: Rule = rule('no-flood', 'limits', {
  text: 'A node writes a bounded amount of output for each message that it receives.',
  harm: 'Unbounded output fills the network or the disk, and client requests time out.',
  hints: [
    'Look for a loop that writes, and whose condition never changes.',
    'Send once and return. The answer comes as a later message, so a loop cannot wait for it.',
  ],
});

export const ticksOnly: Rule = rule('time-is-a-message', 'time', {
  text: 'A node acts only while it handles a message, and reads the time only from tick messages.',
  harm: 'Clients are not affected. But the grader cannot control real time or threads, so it cannot check such a node.',
  hints: [
    'Remove timers, sleeps, threads and calls of the system clock from your Raft.',
    'Keep the `now` of the last tick. A timer is a deadline in a variable, which each tick compares with `now`.',
  ],
});

export const jsonLines: Rule = rule('one-message-a-line', 'lines', {
  text: 'Each line on stdout is one message in JSON. All other text goes to stderr.',
  harm: 'The message cannot be parsed, so it is lost. Maelstrom ends the test.',
  hints: [
    'Let one function do all writing to stdout, with the JSON library of your language.',
    'For debugging, use print(…, file=sys.stderr), console.error, log.Println or eprintln!. --stderr shows that output.',
  ],
});

export const messageFormat: Rule = rule('form-of-a-message', 'messages', {
  text: 'A message has the fields of its type, with exactly their names and JSON types.',
  harm: 'The receiver cannot understand the message, so the request from a client makes no progress.',
  hints: [
    'Compare your message with the table of fields for its type, letter by letter.',
    'JSON libraries may rename fields, or leave out false, 0 and null. Print what yours writes.',
  ],
});

export const addresses: Rule = rule('src-and-dest', 'the-envelope', {
  text: 'A node uses its own ID as `src`, and a cluster member or a client as `dest`.',
  harm: 'The message or its response goes to the wrong recipient, and the client times out.',
  hints: [
    'Node IDs are given in `init`, and differ between runs.',
    'An answer swaps `src` and `dest` of the request.',
  ],
});

export const inReplyTo: Rule = rule('in-reply-to', 'the-envelope', {
  text: 'An answer goes to the sender of the request, and has its `msg_id` as `in_reply_to`.',
  harm: 'The client cannot match the response to its request, and times out.',
  hints: [
    'Keep `src` and `msg_id` of a request until you answer it.',
    'Let one function build every answer from its request.',
  ],
});

export const indexFromOne: Rule = {
  ...rule('indexes-begin-at-1', 'indexes', {
    text: 'The first entry of a log has index 1. Index 0 and term 0 stand for "no entry".',
    harm: 'Nodes that number entries differently put the same command at different indexes, and clients read different values.',
    hints: [
      'The last index of a log is the number of its entries. A nextIndex is never below 1.',
      'Subtract 1 only where you look into your array, or keep a dummy entry of term 0 at position 0.',
    ],
  }),
  paper: 'Figure 2',
};
