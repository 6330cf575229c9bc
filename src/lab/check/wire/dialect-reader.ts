/**
 * Translates the Raft messages of a program with its own wire format, a *dialect*, to the course's format. Wherever a
 * message has two readings, the checks that depend on it are skipped.
 */

import { DialectLog, integerOf } from './dialect-log.ts';
import { type Fields, fieldsOf, type RaftType } from './dialect-names.ts';
import { SkippedChecks } from './skipped-checks.ts';
import type { Message } from './violation.ts';

/** How many of a candidate's latest vote requests a response may answer. */
const maxVoteRequests = 1000;

const mayMarkPreVote = (value: unknown): boolean =>
  value === true || (typeof value === 'string' && /^pre.?(vote)?$/i.test(value));

export class DialectReader {
  readonly skipped: SkippedChecks = new SkippedChecks();
  readonly log: DialectLog = new DialectLog(this.skipped);
  readonly #nodes: readonly string[];
  /** The vote requests so far, by candidate and voter. */
  readonly #voteRequests = new Map<string, { readonly id: unknown; readonly term: number }[]>();
  #hasGrantedVote = false;
  #hasLeader = false;

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  /** Returns the message's body in the course's format, or null if nothing can be learned from it. */
  read(type: RaftType, message: Message): Message['body'] | null {
    const { src, dest, body } = message;
    const fields = fieldsOf(body);
    const term = integerOf(fields.term);
    // No check needs these responses.
    if (term === null && type === 'AppendEntriesResult') return null;
    if (term === null) return this.#skip(type, `${body.type} has no term`);
    if (src === dest) {
      if (type === 'RequestVote') this.#skip(type, 'a candidate asks itself for its vote');
      return null;
    }
    const author = type === 'RequestVote' ? fields.candidateId : fields.leaderId;
    if (!type.endsWith('Result') && author !== src && this.#nodes.includes(author as string))
      return this.#skip(type, `${src} relayed a request of ${author}`);
    const rest = this.#fieldsOf(type, message, fields, term);
    return (
      rest && { type, term, msg_id: body['msg_id'], in_reply_to: body['in_reply_to'], ...rest }
    );
  }

  #fieldsOf(
    type: RaftType,
    { src, dest, body }: Message,
    fields: Fields,
    term: number,
  ): object | null {
    switch (type) {
      case 'RequestVote':
        if (Object.values(body).some(mayMarkPreVote))
          return this.#skip(type, 'some vote requests have a flag, so they may be pre-votes');
        if (!this.#hasLeader && Number(fields.lastLogTerm) > 0)
          this.skipped.add('logs', `${src} claimed to have entries before there was a leader`);
        this.#voteRequestsOf(src, dest).push({ id: body['msg_id'], term });
        // The candidate's last index is left out, because programs send the log's length or its commit index there too.
        return {};
      case 'RequestVoteResult':
        if (fields.voteGranted !== true) return { voteGranted: false };
        this.#hasGrantedVote = true;
        return this.#grantedVote(src, dest, body['in_reply_to'] ?? null, term);
      case 'AppendEntries':
        this.#hasLeader = true;
        if (!this.#hasGrantedVote)
          this.skipped.add('votes', 'no response with vote_granted preceded the first leader');
        return { leaderId: src, ...this.log.read(body, term) };
      case 'AppendEntriesResult':
        return { success: fields.success === true };
    }
  }

  /** A vote counts for the term of its request, because some voters respond with the term that they had before it. */
  #grantedVote(voter: string, candidate: string, id: unknown, term: number): object | null {
    const requests = this.#voteRequestsOf(candidate, voter);
    const [answered, other] = requests.filter((request) => id !== null && request.id === id);
    const isIdentified = answered !== undefined && other === undefined;
    const request = isIdentified ? answered : requests.find((it) => it.term === term);
    if (request !== undefined && request.term >= term)
      return { voteGranted: true, term: request.term };
    return this.#skip('RequestVote', `a vote of ${voter} in term ${term} matches no request`);
  }

  #voteRequestsOf(candidate: string, voter: string): { id: unknown; term: number }[] {
    const requests = this.#voteRequests.getOrInsert(`${candidate} ${voter}`, []);
    if (requests.length > maxVoteRequests) requests.shift();
    return requests;
  }

  #skip(type: RaftType, reason: string): null {
    this.skipped.add(type.startsWith('RequestVote') ? 'votes' : 'logs', reason);
    return null;
  }
}
