/** A failed connection, as the member's warnings describe it. */

import {
  type ConnectionErrorCode,
  connectionErrorCodeOf,
} from '../../../common/connection-error.ts';

export interface ConnectionFailure {
  readonly reason: string;
  readonly cause?: Error | undefined;
}

export const codeOf = ({ cause }: ConnectionFailure): ConnectionErrorCode | null =>
  connectionErrorCodeOf(cause);
