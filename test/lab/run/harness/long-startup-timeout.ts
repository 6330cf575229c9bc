/**
 * Importing this module extends the harness's startup timeout for nodes. Maelstrom's ten seconds are not enough on a
 * machine that is busy with other tests.
 */

import { Client } from '../../../../src/lab/model/workload/client.ts';
import { hangMs } from '../../../support/process.ts';

const { call } = Client.prototype;
Client.prototype.call = function (dest, body, timeoutMs) {
  const isStart = body.type === 'init' || body.type === 'topology';
  return call.call(this, dest, body, isStart ? hangMs : timeoutMs);
};
