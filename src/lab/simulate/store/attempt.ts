/** Makes calls as root, on a separate connection. */

import { Client, type Scene } from './client.ts';
import { Connection } from './connection.ts';
import type { Machine } from './machine.ts';
import { asRoot } from './workload.ts';

/** Makes some calls at a member. Resolves to whether they have succeeded. */
export type Attempt = (root: Client) => Promise<boolean>;

/** A client that calls as root. Null if the member accepts no calls. */
export function rootAt(scene: Scene, { life }: Machine, what: string): Client | null {
  if (!life?.offer || !life.isReady) return null;
  const connection = new Connection(life, life.offer, 1e9);
  const caller = scene.plan.hasUsers ? asRoot : null;
  return connection.isOpen ? new Client(scene, connection, caller, what) : null;
}

/** Runs an attempt once. False if it fails, or the member accepts no calls. */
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
