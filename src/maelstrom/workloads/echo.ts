/**
 * The echo workload: replies with the request's payload. The reply depends on no state, so each node answers locally,
 * without consensus. This matters because Maelstrom requires a reply to every echo request, even during partitions.
 */

import { type EchoMachine, echoKit } from '../../machine/echo.ts';
import type { Json } from '../../machine/json.ts';
import { field } from '../request-fields.ts';
import type { Workload } from '../workload.ts';

export const echo: Workload<never, Json, Json, null, EchoMachine> = {
  name: 'echo',
  machine: echoKit,
  requests: {
    echo: {
      toOperation: (body) => ({ kind: 'ownQuery', query: field(body, 'echo') }),
      toReply: (result) => ({ type: 'echo_ok', echo: result }),
    },
  },
};
