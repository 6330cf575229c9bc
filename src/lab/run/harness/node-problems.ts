/** Reports the mistakes that nodes make in Maelstrom's protocol during a run. */

import { haltPrefix } from '../../../maelstrom/watching/node-logging.ts';
import type { FaultEvent } from '../../model/faults/nemesis.ts';
import type { BadLine } from './cluster.ts';

/** The number of violations that are printed as they occur. */
const maxPrintedViolations = 20;

const haltPattern = new RegExp(`^\\S+Z \\S+: ${haltPrefix}(.*)`);

export class NodeProblems {
  /** Descriptions of the protocol violations, which make the run invalid. */
  readonly violations: string[] = [];
  /** Says for each node that has stopped for good why it has. */
  readonly halts: string[] = [];
  /** Services and nodes for which a warning was printed. */
  readonly #warnedAbout = new Set<string>();
  readonly #print: (line: string) => void;
  readonly #onFault: (event: FaultEvent) => void;

  constructor(print: (line: string) => void, onFault: (event: FaultEvent) => void) {
    this.#print = print;
    this.#onFault = onFault;
  }

  reportBadLine({ node, problem, line, isLate, advice }: BadLine): void {
    if (isLate) {
      const why = `${problem}. As in Maelstrom, all further output from ${node} is ignored.`;
      this.#print(`WARNING: ${why}`);
      return this.#onFault({ f: 'silenced', node, why });
    }
    this.#recordViolation(
      `node ${node} printed a line to stdout that is not a valid message (${problem}): ${line}\n` +
        `  Its further output is ignored, as under Maelstrom. ${advice}`,
    );
  }

  /** A node of raftwright that halts keeps running, and answers with errors. Only its log says so. */
  readLogLine(node: string, line: string): void {
    const reason = haltPattern.exec(line)?.[1];
    if (reason === undefined) return;
    const halt = `node ${node} stopped for good: ${reason} (see node-logs/${node}.log)`;
    if (this.halts.includes(halt)) return;
    this.halts.push(halt);
    this.#print(`FAULT: ${halt}`);
  }

  reportMalformedReply(node: string, problem: string): void {
    this.#recordViolation(`node ${node} sent an invalid reply: ${problem}`);
  }

  /** Warns, once per node, that the node printed more than one message on a line. */
  reportTrailingText(node: string, text: string): void {
    const what = `node ${node} printed more than one message on a line`;
    this.#warnOnce(
      node,
      `${what}; as in Maelstrom, the rest of the line was ignored: ${text.slice(0, 200)}`,
    );
  }

  /** Warns, once per built-in service, that the service received a request of an unknown type. */
  reportUnknownType(service: string, client: string, type: string): void {
    const asked = `${client} sent ${service} a request of unknown type ${JSON.stringify(type)}`;
    this.#warnOnce(service, `${asked}; as in Maelstrom, it gets no reply`);
  }

  #warnOnce(subject: string, warning: string): void {
    if (this.#warnedAbout.has(subject)) return;
    this.#warnedAbout.add(subject);
    this.#print(`WARNING: ${warning}`);
  }

  #recordViolation(violation: string): void {
    this.violations.push(violation);
    if (this.violations.length <= maxPrintedViolations) this.#print(`FAULT: ${violation}`);
  }
}
