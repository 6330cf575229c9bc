/** Delta debugging, after Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002. */

/**
 * Tries to remove halves, then quarters, and finally single items.
 *
 * @param items returns the remaining items
 * @param attempt resolves to whether the failure remains with these items. If so, `items` must shrink to them, or to
 *   fewer
 */
export async function deltaDebug<Item>(
  items: () => readonly Item[],
  attempt: (kept: Item[]) => Promise<boolean>,
): Promise<void> {
  for (let size = Math.ceil(items().length / 2); size >= 1; size >>= 1) {
    for (let from = 0; from < items().length; ) {
      const kept = items().filter((_, at) => at < from || at >= from + size);
      if (!(await attempt(kept))) from += size;
    }
  }
}
