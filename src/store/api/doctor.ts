/**
 * The doctor's answer: whether a cluster is well, and if not, what to do. Of this store alone.
 *
 * The gateway serves it at `POST /v3/maintenance/doctor`, with the body `{}`. As everywhere there, numbers are texts,
 * and a field with 0, false, an empty text or an empty list is left out: see `AsJson`. The member answers within about
 * a second, also without a leader. If the store checks users, only root may ask; others get 401 or 403.
 */

import { int, message, repeated, text, unsigned } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import { type ResponseHeader, responseHeader } from './kv.ts';

/** The method in gRPC. Its request has no fields. */
export const doctorMethod = '/raftwright.Member/Doctor';

/** A message as the gateway writes it. */
export type AsJson<T> = T extends number | bigint
  ? string
  : T extends readonly (infer Item)[]
    ? readonly AsJson<Item>[]
    : T extends object
      ? { readonly [Name in keyof T]?: AsJson<T[Name]> }
      : T;

/** `attention`: the cluster works, and needs a person. `broken`: it takes no writes. */
export type Verdict = 'well' | 'attention' | 'broken';

export interface Finding {
  /** A `note` needs no action, and does not change the verdict. */
  readonly severity: 'broken' | 'attention' | 'note';
  /** One sentence without a full stop, which names the members that it concerns. */
  readonly what: string;
  readonly cause: string;
  readonly remedy: string;
}

const finding: MessageType<Finding> = new MessageType({
  severity: text(1),
  what: text(2),
  cause: text(3),
  remedy: text(4),
});

export interface MemberHealth {
  readonly ID: bigint;
  /** Its id in hexadecimal digits until it has started. */
  readonly name: string;
  readonly clientURLs: readonly string[];
  /** `up`: it runs. `unreachable`: no member that has answered hears it. */
  readonly state: 'up' | 'unreachable' | 'not started';
  /** `voter`: it has not said whether it leads. */
  readonly role: 'leader' | 'follower' | 'candidate' | 'voter' | 'learner';
  /** Of raftwright. Empty if it is not known. */
  readonly version: string;
  /** How many committed entries of the log it has not applied; -1 if that is not known. */
  readonly lag: number;
  /** The 99th percentile of its recent syncs, in microseconds; 0 if none is known. */
  readonly syncMicros: number;
  /** The size of its state, which the quota limits; 0 if it is not known. */
  readonly stateBytes: number;
}

const memberHealth: MessageType<MemberHealth> = new MessageType(
  {
    ID: unsigned(1),
    name: text(2),
    clientURLs: repeated(text(3)),
    state: text(4),
    role: text(5),
    version: text(6),
    lag: int(7),
    syncMicros: int(8),
    stateBytes: int(9),
  },
  'as here',
);

export interface Diagnosis {
  readonly header: ResponseHeader | undefined;
  readonly verdict: Verdict;
  /** The verdict and the state of the quorum, in whole sentences. */
  readonly summary: string;
  /** How many more voters may fail before the quorum is lost; -1 if it is lost. */
  readonly spareVoters: number;
  readonly members: readonly MemberHealth[];
  /** The most severe first. */
  readonly findings: readonly Finding[];
}

export const diagnosis: MessageType<Diagnosis> = new MessageType(
  {
    header: message(1, () => responseHeader),
    verdict: text(2),
    summary: text(3),
    spareVoters: int(4),
    members: repeated(message(5, () => memberHealth)),
    findings: repeated(message(6, () => finding)),
  },
  'as here',
);
