/** Describes the processes in a history for `raftwright check`. */

import type { Clients } from '../check/checker/index.ts';

/** Lists the processes whose events were ignored, and the numbers assigned to named clients. */
export function describeClients({ others, names }: Clients): readonly string[] {
  const ignored = [...others].map(([name, count]) => `${count} of ${name}`);
  const numbered = names.map((name, number) => `${number} is ${name}`);
  return [
    ...(ignored.length === 0
      ? []
      : [`Ignored events of non-client processes: ${abbreviateList(ignored)}.`]),
    ...(names[0] === ''
      ? ['The events have no process field, so all are assigned to one client, process 0.']
      : names.length === 0
        ? []
        : [`Processes are numbered in order of appearance: ${abbreviateList(numbered)}.`]),
  ];
}

function abbreviateList(items: readonly string[]): string {
  const shown = items.slice(0, 10).join(', ');
  return items.length > 10 ? `${shown}, and ${items.length - 10} more` : shown;
}
