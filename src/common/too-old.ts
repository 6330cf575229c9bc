/** The rejection of a peer whose version this node cannot work with. */

import { ConnectionError } from './connection-error.ts';

export const upgradeAdvice: string =
  'upgrade all nodes to 0.8.0 first, one release at a time, or stop all nodes and start them on the new version';

/** @param subject "the caller" if the peer has dialed this node, which then sends it this message */
export const tooOldError = (subject: 'the caller' | 'the peer'): Error =>
  new ConnectionError(
    'version',
    `${subject} speaks version 0.7.0 or older, which is not supported: ${upgradeAdvice}`,
  );
