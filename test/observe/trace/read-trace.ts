import {
  readLocatedTrace,
  type Trace,
  withoutLocations,
} from '../../../src/observe/trace/read-trace.ts';

export const readTrace = (path: string): Trace => withoutLocations(readLocatedTrace(path));
