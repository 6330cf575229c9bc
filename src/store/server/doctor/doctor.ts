/**
 * Serves the doctor RPC. The member that receives it collects the other members' reports over the peer links, so a
 * client needs to reach only one member. The Raft log is not involved, so this also works without a leader.
 */

import type { Clock } from '../../../replica/index.ts';
import { diagnosis, doctorMethod, type Report, report } from '../../api/doctor.ts';
import { apiError } from '../../api/errors.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { int, message } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import type { Member } from '../member/member.ts';
import { attempt, type Methods, unary } from '../net/unary.ts';
import { diagnose } from './diagnose.ts';
import type { Reporter } from './reporter.ts';

/** A request for a member's health report or, if `report` is set, the response. */
interface ReportMessage {
  readonly round: number;
  readonly report: Report | undefined;
}

const reportMessage: MessageType<ReportMessage> = new MessageType({
  round: int(1),
  report: message(2, () => report),
});

export interface DoctorOptions {
  readonly member: Pick<Member, 'header' | 'machine'>;
  readonly reporter: Pick<Reporter, 'report' | 'responseTimeoutMs'>;
  readonly clock: Clock;
  readonly sendToPeer: (member: string, bytes: Uint8Array) => void;
}

/**
 * Bounds on the timeout for a missing report, in milliseconds. Within them, the timeout follows the link latency and
 * the Raft timers. The response must arrive before the client times out, which is after 5 s for `raftwright ctl`.
 */
const reportTimeoutMs = { min: 1000, max: 3000 };

/**
 * The maximum number of times that all members are asked for their reports while any report is missing. The retries
 * make up for lost messages, and replace reports that predate an election.
 */
const maxAttempts = 4;

/** The maximum number of doctor RPCs that may wait for one collection of reports. */
const maxCalls = 100;

/** One collection of health reports from all members. Doctor RPCs that arrive during it share its result. */
interface Round {
  readonly number: number;
  readonly calls: UnaryCall[];
  readonly reports: Map<string, Report>;
  readonly cancel: () => void;
}

export class Doctor {
  readonly methods: Methods = { [doctorMethod]: unary((_, call) => this.#collect(call)) };
  readonly #options: DoctorOptions;
  #rounds = 0;
  #round: Round | null = null;

  constructor(options: DoctorOptions) {
    this.#options = options;
  }

  /** Handles a report request or response from another member. */
  receive(from: string, bytes: Uint8Array): void {
    const { reporter, sendToPeer } = this.#options;
    const { round, report } = reportMessage.decode(bytes);
    if (report === undefined)
      return sendToPeer(from, reportMessage.encode({ round, report: reporter.report() }));
    if (this.#round?.number === round && report.node === from) this.#add(this.#round, report);
  }

  #collect(call: UnaryCall): void {
    if (this.#round !== null) {
      if (this.#round.calls.length >= maxCalls) throw apiError('tooManyRequests');
      return void this.#round.calls.push(call);
    }
    const { reporter, clock, sendToPeer } = this.#options;
    const totalMs = Math.min(
      Math.max(reportTimeoutMs.min, 2 * reporter.responseTimeoutMs),
      reportTimeoutMs.max,
    );
    let attempts = 0;
    const requestReports = (): void => {
      if (attempts++ === maxAttempts) return this.#end(round);
      const ownReport = reporter.report();
      const request = reportMessage.encode({ round: round.number });
      for (const { node } of ownReport.members)
        if (node !== ownReport.node) sendToPeer(node, request);
      this.#add(round, ownReport);
    };
    const round: Round = {
      number: ++this.#rounds,
      calls: [call],
      reports: new Map(),
      cancel: clock.every(totalMs / maxAttempts, requestReports),
    };
    this.#round = round;
    requestReports();
  }

  #add(round: Round, added: Report): void {
    const { reports } = round;
    reports.set(added.node, added);
    const expected = [...reports.values()]
      .flatMap(({ members }) => members)
      .filter(({ isConnected }) => isConnected);
    if (expected.every(({ node }) => reports.has(node))) this.#end(round);
  }

  #end({ calls, reports, cancel }: Round): void {
    cancel();
    this.#round = null;
    const { member } = this.#options;
    const all = [...reports.values()];
    // Check every report, because a member that restarted without a leader may not know that authentication is enabled.
    const hasUsers = all.some((one) => one.hasUsers);
    for (const call of calls) {
      attempt(call, () => {
        const isRoot = call.identity && member.machine.access.isRoot(call.identity.user);
        const visibleReports = hasUsers && !isRoot ? all.map(redactDetails) : all;
        call.reply(
          member.header(member.machine.keys.revision),
          diagnosis.encode(diagnose(visibleReports)),
        );
      });
    }
  }
}

const redacted = {
  cause: 'only root may see the cause',
  remedy: 'retry as root, or read the log of the member',
};

/** Redacts problem details, which name files, keys and users. Slow link problems contain only numbers, and are kept. */
const redactDetails = (full: Report): Report => ({
  ...full,
  members: full.members.map((known) =>
    known.damage ? { ...known, damage: redacted.cause } : known,
  ),
  problems: full.problems.map((problem) =>
    problem.kind === 'link' ? problem : { ...problem, ...redacted },
  ),
});
