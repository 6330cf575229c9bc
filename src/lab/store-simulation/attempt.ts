/** Calls as root, on a connection of their own. */

import { Client, type Scene } from './client.ts';
import { Connection } from './connection.ts';
import type { Machine } from './machine.ts';
import { asRoot } from './workload.ts';

/** Some calls at a member. Resolves to whether they have succeeded. */
export type Attempt = (root: Client) => Promise<boolean>;

/** False if the member takes no calls. */
export async function attemptAt(
  scene: Scene,
  { life }: Machine,
  what: string,
  attempt: Attempt,
): Promise<boolean> {
  if (!life?.offer || !life.isReady) return false;
  const connection = new Connection(life, life.offer, 1e9);
  const caller = scene.plan.hasUsers ? asRoot : null;
  const isDone = connection.isOpen && (await attempt(new Client(scene, connection, caller, what)));
  connection.destroy();
  return isDone;
}
