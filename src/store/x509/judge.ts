/** The whole decision about the other side of a connection. Members and clients both take it here. */

import type { Certificate } from './certificate.ts';
import { isFor } from './names.ts';
import { type Chain, type Fault, type Verdict, verify } from './verify.ts';

export interface Trust {
  /** They need not be roots. */
  readonly authorities: readonly Certificate[];
  /** The time of day. */
  readonly nowMs: number;
}

/** @param host what was called. Null if any host will do */
export function judgeServer(shown: Chain, trust: Trust, host: string | null): Verdict {
  const { path, fault } = verify(shown, { ...trust, purpose: 'serverAuth' });
  return { path, fault: fault ?? (host === null ? null : hostFault(shown[0], host)) };
}

function hostFault(own: Certificate, host: string): Fault | null {
  if (isFor(own.names, host)) return null;
  return { kind: 'host', text: `is not for the host ${host}, but for ${hostsOf(own)}` };
}

/** The most characters of a certificate's hosts in a message. */
const maxShown = 200;

export const hostsOf = ({ x509 }: Certificate): string =>
  x509.subjectAltName?.slice(0, maxShown) ?? 'no host (its common name does not count)';
