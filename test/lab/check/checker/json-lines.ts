import { type History, readHistory } from '../../../../src/lab/check/checker/index.ts';

/** Reads a history from its lines, each of which is one JSON event. */
export const readJsonlHistory = (lines: Iterable<string>): History =>
  readHistory([...lines].join('\n'));
