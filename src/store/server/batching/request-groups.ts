/** Collects the requests of one turn of the event loop, so that they can be carried out together. */

import { grouping } from '../../../common/end-of-turn.ts';
import { defaultTickMs } from '../../../replica/index.ts';
import { defaultMaxOpenRequests } from '../../../replica/replica-options.ts';
import { apiError } from '../../api/errors.ts';
import { type Answering, requestTimeoutMs } from '../member.ts';
import type { Gathering } from './gathering.ts';

/** Requests with the same timeout. `end` or `fail` must be called. */
export interface Group<Request> extends Answering {
  readonly requests: readonly Request[];
  /** The requests get their answers now. */
  end(): void;
}

export interface RequestGroupsOptions<Request> {
  /** Carries out a group. */
  readonly begin: (group: Group<Request>) => void;
  /** A group with so many bytes begins at once. */
  readonly fullBytes?: number;
  /** Lets groups wait for later turns. */
  readonly gathering?: Pick<Gathering, 'add'>;
}

export class RequestGroups<Request extends { readonly call: Answering }> {
  readonly #options: RequestGroupsOptions<Request>;
  /** The groups that have not begun, by their timeout in ticks. */
  #arrived = new Map<number, { readonly requests: Request[]; bytes: number }>();
  #isDue = false;
  #open = 0;

  constructor(options: RequestGroupsOptions<Request>) {
    this.#options = options;
  }

  /** Refuses the request if too many are open. */
  add(request: Request, bytes = 0): void {
    const { call } = request;
    const { gathering, fullBytes = Number.POSITIVE_INFINITY } = this.#options;
    if (this.#open >= defaultMaxOpenRequests) return call.fail(apiError('tooManyRequests'));
    this.#open++;
    if (gathering === undefined) this.#beginSoon();
    else gathering.add(1, this.#beginSoon);
    const ticks = Math.ceil(Math.min(call.timeoutMs, requestTimeoutMs) / defaultTickMs);
    const group = this.#arrived.get(ticks);
    if (group === undefined) return void this.#arrived.set(ticks, { requests: [request], bytes });
    group.requests.push(request);
    group.bytes += bytes;
    if (group.bytes < fullBytes) return;
    this.#arrived.delete(ticks);
    this.#begin(group.requests, ticks);
  }

  readonly #beginSoon = (): void => {
    if (this.#isDue) return;
    this.#isDue = true;
    grouping.add(() => {
      const arrived = this.#arrived;
      this.#arrived = new Map();
      this.#isDue = false;
      for (const [ticks, { requests }] of arrived) this.#begin(requests, ticks);
    });
  };

  #begin(requests: readonly Request[], ticks: number): void {
    let open = requests.length;
    const end = (): void => {
      this.#open -= open;
      open = 0;
    };
    const fail: Answering['fail'] = (error) => {
      end();
      for (const { call } of requests) call.fail(error);
    };
    this.#options.begin({ requests, timeoutMs: ticks * defaultTickMs, end, fail });
  }
}
