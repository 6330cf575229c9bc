/** Examines a node's recent output to explain why it did not answer a request. */

import { isJsonObject, type Json, parseJson } from '../../../machine/json.ts';

/** The latest output of a process. */
export interface RecentOutput {
  /** Lines on stdout. */
  readonly stdout: readonly string[];
  /** The last line on stdout, if it is not complete yet. */
  readonly unfinished: string;
  /** Lines on stderr. */
  readonly stderr: readonly string[];
}

export interface SentRequest {
  readonly client: string;
  readonly type: string;
  readonly msgId: number;
}

/** Describes what the node printed instead of the expected reply, followed by its last lines on stderr. */
export function describeUnanswered(request: SentRequest, output: RecentOutput): string {
  return [describeOutput(request, output), describeStderr(output)].join('\n');
}

export function describeStderr({ stderr }: Pick<RecentOutput, 'stderr'>): string {
  if (stderr.length === 0) return 'It printed nothing to stderr.';
  return `Its last lines on stderr:\n${indented(stderr)}`;
}

/** The latest stdout of a process that has exited; empty when there is none. */
export function describeStdout({ stdout, unfinished }: RecentOutput): string {
  const lines = unfinished === '' ? stdout : [...stdout, unfinished];
  return lines.length === 0 ? '' : `Its last lines on stdout:\n${indented(lines)}\n`;
}

function indented(lines: readonly string[]): string {
  return lines.map((line) => `  ${line}`).join('\n');
}

function describeOutput(request: SentRequest, { stdout, unfinished }: RecentOutput): string {
  if (unfinished !== '') {
    return `The node printed this to stdout with no newline after it; each message must end with a newline:\n  ${unfinished}`;
  }
  const last = stdout.at(-1);
  if (last === undefined) {
    return 'It printed nothing to stdout. If it did reply, the reply is still buffered: flush stdout after each line.';
  }
  const answers = stdout.map((line) => ({ line, fault: replyProblem(request, line) }));
  const likelyReply = answers.findLast(({ fault: problem }) => problem !== null);
  if (likelyReply === undefined) return `It printed only other messages. The last one:\n  ${last}`;
  return `It printed this, but ${likelyReply.fault}:\n  ${likelyReply.line}`;
}

/**
 * If a stdout line looks like an attempt to answer the request, returns what is wrong with it. Otherwise returns null.
 */
function replyProblem({ client, type, msgId }: SentRequest, line: string): string | null {
  const message = tryParse(line);
  const body = isJsonObject(message) ? message['body'] : null;
  if (!isJsonObject(message) || !isJsonObject(body)) return null;
  const isForClient = message['dest'] === client;
  const isOfType = body['type'] === `${type}_ok`;
  if (!isForClient && !isOfType) return null;
  if (!isForClient) {
    return `its dest is ${JSON.stringify(message['dest'] ?? null)}, although the request came from ${client}`;
  }
  const { in_reply_to: inReplyTo } = body;
  const requirement = `in_reply_to must be the number ${msgId}, the msg_id of the request`;
  return inReplyTo === undefined
    ? requirement
    : `${requirement}, but is ${JSON.stringify(inReplyTo)}`;
}

export function tryParse(line: string): Json {
  try {
    return parseJson(line);
  } catch {
    return null;
  }
}
