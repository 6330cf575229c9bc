/** Describes the processes in a history for `raftwright check`. */

import type { Clients } from '../check/checker/index.ts';

/** Lists the processes whose events were ignored, and the numbers assigned to named clients. */
export function aboutClients({ others, names }: Clients): readonly string[] {
  const left = [...others].map(([name, count]) => `${count} of ${name}`);
  const numbered = names.map((name, number) => `${number} is ${name}`);
  return [
    ...(left.length === 0 ? [] : [`Ignored events of non-client processes: ${few(left)}.`]),
    ...(names[0] === ''
      ? ['The events have no process field, so all are assigned to one client, process 0.']
      : names.length === 0
        ? []
        : [`Processes are numbered in order of appearance: ${few(numbered)}.`]),
  ];
}

function few(things: readonly string[]): string {
  const shown = things.slice(0, 10).join(', ');
  return things.length > 10 ? `${shown}, and ${things.length - 10} more` : shown;
}
