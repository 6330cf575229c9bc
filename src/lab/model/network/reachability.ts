/** Computes which nodes messages can reach, directly or through other nodes. */

/** Returns the hop count from `from` to each reachable node. */
export function distances(
  from: string,
  nodes: readonly string[],
  works: (sender: string, receiver: string) => boolean,
): ReadonlyMap<string, number> {
  const found = new Map([[from, 0]]);
  for (const [sender, distance] of found) {
    for (const receiver of nodes) {
      if (!found.has(receiver) && works(sender, receiver)) found.set(receiver, distance + 1);
    }
  }
  return found;
}

/** Nodes that cannot exchange messages with a majority, not even through other nodes. */
export function isolatedNodes(
  grudge: ReadonlyMap<string, ReadonlySet<string>>,
  nodes: readonly string[],
): string[] {
  const works = (sender: string, receiver: string): boolean => !grudge.get(receiver)?.has(sender);
  return nodes.filter((node) => {
    const there = distances(node, nodes, works);
    const back = distances(node, nodes, (sender, receiver) => works(receiver, sender));
    const connected = nodes.filter((other) => there.has(other) && back.has(other));
    return 2 * connected.length <= nodes.length;
  });
}
