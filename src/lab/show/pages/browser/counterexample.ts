/**
 * The browser script of the counterexample page. It shows each element's `data-tip` attribute as a tooltip, and scrolls
 * wide timelines to the operation that cannot be linearized.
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
