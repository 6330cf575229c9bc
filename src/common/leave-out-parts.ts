/** Delta debugging, after Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002. */

/**
 * Tries to do without halves, then quarters, and in the end single items.
 *
 * @param items what is left at the moment
 * @param attempt resolves to whether the failure remains with these items. If so, `items` must shrink to them, or to fewer
 */
export async function leaveOutParts<Item>(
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
