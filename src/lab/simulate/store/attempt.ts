/** Sends requests as the root user, on a separate connection. */

import { Client, type Scene } from './client.ts';
import { Connection } from './connection.ts';
import type { Machine } from './machine.ts';
import { asRoot } from './workload.ts';

/** Sends some requests to a member. Resolves to true if they succeeded. */
export type Attempt = (root: Client) => Promise<boolean>;

/** Connects to a member as root. Returns null if the member is not serving clients. */
export function rootAt(scene: Scene, { life }: Machine, what: string): Client | null {
  if (!life?.offer || !life.isReady) return null;
  const connection = new Connection(life, life.offer, 1e9);
  const caller = scene.plan.hasUsers ? asRoot : null;
  return connection.isOpen ? new Client(scene, connection, caller, what) : null;
}

/** Runs an attempt once. Returns false if it fails, or the member is not serving clients. */
export async function attemptAt(
  scene: Scene,
  machine: Machine,
  what: string,
  attempt: Attempt,
): Promise<boolean> {
  const root = rootAt(scene, machine, what);
  const isDone = root !== null && (await attempt(root));
  root?.connection.destroy();
  return isDone;
}
