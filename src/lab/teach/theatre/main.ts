/** The theatre's browser entry point: opens the scenario in the URL, and installs tooltips and keyboard shortcuts. */

import { element, readData } from '../../../observe/pages/browser/parts/data.ts';
import { Tip } from '../../../observe/pages/browser/parts/tip.ts';
import type { ScenarioFile } from './catalog.ts';
import { Theatre } from './theatre.ts';

const theatre = new Theatre(readData<readonly ScenarioFile[]>());
theatre.openFragment(location.hash);

addEventListener('hashchange', () => theatre.openFragment(location.hash));

const tip = new Tip();
addEventListener('pointermove', ({ target, clientX, clientY, pointerType }) => {
  const tipElement = target instanceof Element ? target.closest('[data-tip]') : null;
  const text = tipElement?.getAttribute('data-tip') ?? '';
  if (text === '' || pointerType === 'touch' || theatre.isMenuOpen) tip.hide();
  else tip.show(text, clientX, clientY);
});
addEventListener('pointerdown', () => tip.hide());
// Touch screens have no hover, so show the tooltip on tap for elements that do not open a menu.
addEventListener('click', ({ target, clientX, clientY }) => {
  const tipElement = target instanceof Element ? target.closest('.peer, .compacted') : null;
  if (tipElement !== null) tip.show(tipElement.getAttribute('data-tip') ?? '', clientX, clientY);
});

/** Whether the focused element handles key presses itself, in which case global shortcuts must not fire. */
function isTyping({ target }: KeyboardEvent): boolean {
  if (!(target instanceof HTMLElement)) return false;
  return (
    target.closest('input, select, textarea, dialog, [role="dialog"], [role="tablist"]') !== null
  );
}

addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event)) return;
  const isOnButton =
    event.target instanceof Element && event.target.closest('button, a, summary, [role="button"]');
  if (event.key === 'ArrowRight') theatre.next();
  else if (event.key === 'ArrowLeft') theatre.back();
  else if (event.key === 'Home') theatre.moveTo(1);
  else if (event.key === 'End') theatre.moveTo(Number.POSITIVE_INFINITY);
  else if (event.key === ' ' && !isOnButton) theatre.togglePlay();
  else return;
  event.preventDefault();
});

element('#cluster-view').setAttribute('data-ready', 'true');
