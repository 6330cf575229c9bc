/**
 * The script of the counterexample page. It shows the `data-tip` of an element beside the
 * pointer, and scrolls wide timelines to the impossible operation.
 */

import { showTips } from '../../../../observe/pages/browser/parts/tip.ts';

showTips();
for (const timeline of document.querySelectorAll('.timeline')) {
  const impossible = timeline.querySelector('.bar.impossible')?.getBoundingClientRect();
  const { right } = timeline.getBoundingClientRect();
  if (impossible !== undefined && impossible.right > right) {
    timeline.scrollLeft += impossible.right - right + 16;
  }
}
