/** Describes the processes in a history for `raftwright check`. */

import type { Clients } from '../check/checker/index.ts';

/** Which processes had their events left out, and how clients are numbered where the history has names. */
export function aboutClients({ others, names }: Clients): readonly string[] {
  const left = [...others].map(([name, count]) => `${count} of ${name}`);
  const numbered = names.map((name, number) => `${number} is ${name}`);
  return [
    ...(left.length === 0 ? [] : [`Events that are not of clients, left out: ${few(left)}.`]),
    ...(names[0] === ''
      ? ['Events name no process, so they are taken for those of one client, process 0.']
      : names.length === 0
        ? []
        : [`Processes are numbered as they come: ${few(numbered)}.`]),
  ];
}

function few(things: readonly string[]): string {
  const shown = things.slice(0, 10).join(', ');
  return things.length > 10 ? `${shown}, and ${things.length - 10} more` : shown;
}
