/** `raftwright diagram`: draws the messages of a run as a space-time diagram. */

import { existsSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { exitStatus, orUsageError, UsageError } from '../../cli/exit-status.ts';
import { parseFlags } from '../../cli/flags.ts';
import { messageOf } from '../../common/message-of.ts';
import {
  mergeTraces,
  readLocatedTrace,
  TraceError,
  tracesAt,
  withoutLocations,
} from '../../observe/trace/index.ts';
import { renderDiagram } from '../show/pages/diagram.ts';

export const diagramHelp = `Usage: raftwright diagram FILE... [--output FILE] [--title TEXT]

Draws a run as one HTML page: time runs to the right, each node has a lane, each message is an
arrow. FILE is a trace from simulate, scenario, test or a node. Several traces of one run, such as
those of the network and of each node, become one diagram. docs/testing/reports.md says how to read it.

      --output FILE    the output file; default: diagram.html
      --title TEXT     the title of the page; default: the name of the first file

Exit status: 0 written, 254 a file cannot be read or is not a trace.
`;

export function diagramCommand(args: readonly string[]): number {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      output: { type: 'string', short: 'o', default: 'diagram.html' },
      title: { type: 'string' },
    },
  });
  if (values.help) {
    process.stdout.write(diagramHelp);
    return exitStatus.valid;
  }
  const [first, ...more] = positionals;
  if (first === undefined) {
    throw new UsageError('diagram requires at least one trace file; see raftwright diagram --help');
  }
  const page = render([first, ...more], values.title ?? nameOf(first));
  orUsageError(`cannot write ${values.output}`, () => writeFileSync(values.output, page));
  const megabytes = (Buffer.byteLength(page) / 1e6).toFixed(1);
  process.stdout.write(`${values.output}: ${megabytes} MB\n`);
  return exitStatus.valid;
}

/** Returns the base name of `path` after resolving symlinks, because runs are often given as `store/latest`. */
function nameOf(path: string): string {
  return basename(existsSync(path) ? realpathSync(path) : path);
}

function render(files: readonly string[], title: string): string {
  try {
    const paths = files.flatMap(tracesAt);
    if (paths.length === 0 && files.some((path) => existsSync(join(path, 'jepsen.log')))) {
      throw new UsageError('a Maelstrom run has no message trace; use raftwright report instead');
    }
    const { header, events } = withoutLocations(mergeTraces(paths.map(readLocatedTrace)));
    return renderDiagram({ title, header, events, links: [] });
  } catch (error) {
    if (error instanceof TraceError) throw new UsageError(error.message);
    throw toReadError(error);
  }
}

/** Turns errors of the file system into a UsageError; other errors are bugs. */
function toReadError(error: unknown): unknown {
  const isFileError = error instanceof Error && 'syscall' in error;
  return isFileError ? new UsageError(`cannot read: ${messageOf(error)}`) : error;
}
