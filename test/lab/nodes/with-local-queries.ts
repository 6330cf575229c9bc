import type { AnyWorkload } from '../../../src/maelstrom/workload.ts';

/** Seeds a bug into a workload: while `isLocal` holds, a node answers queries from its own state, without consensus. */
export function withLocalQueries(workload: AnyWorkload, isLocal: () => boolean): AnyWorkload {
  const requests: { [type: string]: AnyWorkload['requests'][string] } = {};
  for (const [type, request] of Object.entries(workload.requests)) {
    requests[type] = {
      ...request,
      toOperation(body) {
        const asked = request.toOperation(body);
        return asked.kind === 'query' && isLocal() ? { ...asked, kind: 'ownQuery' } : asked;
      },
    };
  }
  return { ...workload, requests };
}
