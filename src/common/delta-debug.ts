/** Delta debugging; see Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002. */

/**
 * Minimizes a failing input by trying to remove halves of it, then quarters, and finally single items.
 *
 * @param items returns the remaining items
 * @param attempt resolves to true if the failure still occurs with only the `kept` items. From then on, `items` must
 * return those items or a subset of them
 */
export async function deltaDebug<Item>(
  items: () => readonly Item[],
  attempt: (kept: Item[]) => Promise<boolean>,
): Promise<void> {
  for (let size = Math.ceil(items().length / 2); size >= 1; size >>= 1) {
    for (let from = 0; from < items().length;) {
      const kept = items().filter((_, at) => at < from || at >= from + size);
      if (!(await attempt(kept))) from += size;
    }
  }
}
