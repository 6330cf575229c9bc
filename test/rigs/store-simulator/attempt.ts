/** Sends requests as the root user, on a separate connection. */

import { Client, type RunContext } from './client.ts';
import { Connection } from './connection.ts';
import type { Machine } from './machine.ts';
import { rootCredentials } from './workload.ts';

/** Sends some requests to a member. Resolves to true if they succeeded. */
export type Attempt = (root: Client) => Promise<boolean>;

/** Connects to a member as root. Returns null if the member is not serving clients. */
export function connectAsRoot(
  context: RunContext,
  { process }: Machine,
  what: string,
): Client | null {
  if (!process?.frontend || !process.isReady) return null;
  const connection = new Connection(process, process.frontend, 1e9);
  const credentials = context.plan.hasUsers ? rootCredentials : null;
  return connection.isOpen ? new Client(context, connection, credentials, what) : null;
}

/** Runs `attempt` once, on a new root connection to the member. Returns false if it fails or cannot connect. */
export async function attemptAt(
  context: RunContext,
  machine: Machine,
  what: string,
  attempt: Attempt,
): Promise<boolean> {
  const root = connectAsRoot(context, machine, what);
  const isDone = root !== null && (await attempt(root));
  root?.connection.destroy();
  return isDone;
}
