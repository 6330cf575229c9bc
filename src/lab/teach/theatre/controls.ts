/** The theatre's cluster-wide controls: playback, time and network buttons, and the side panel's tabs. */

import { element } from '../../../observe/pages/browser/parts/data.ts';
import { type Pace, paces } from './player.ts';
import type { Session } from './session.ts';
import type { ViewModel } from './view-model.ts';

const tabs = ['script', 'node', 'messages'] as const;
type Tab = (typeof tabs)[number];

/** The part of the theatre that the controls use: the buttons' actions, and the state that they display. */
export interface ControlsContext {
  readonly session: Session;
  readonly viewModel: ViewModel;
  readonly isPlaying: boolean;
  pace: Pace;
  choose(): void;
  showNewCluster(): void;
  showScript(): void;
  showSplit(): void;
  toggleCutTool(): void;
  moveTo(step: number): void;
  back(): void;
  next(): void;
  togglePlay(): void;
  act(...lines: readonly string[]): void;
  tickUntilEvent(): void;
}

interface ControlState {
  readonly notice: string;
  readonly canGoBack: boolean;
  readonly isCutting: boolean;
  /** Whether a predefined scenario is loaded and the user has not deviated from it. */
  readonly isScripted: boolean;
}

export class Controls {
  readonly #theatre: ControlsContext;
  readonly #slider = element<HTMLInputElement>('#slider');

  constructor(theatre: ControlsContext) {
    this.#theatre = theatre;
    const handlers: { readonly [id: string]: () => void } = {
      choose: () => theatre.choose(),
      free: () => theatre.showNewCluster(),
      share: () => theatre.showScript(),
      start: () => theatre.moveTo(1),
      back: () => theatre.back(),
      next: () => theatre.next(),
      play: () => theatre.togglePlay(),
      tick: () => theatre.act('tick'),
      wait: () => theatre.tickUntilEvent(),
      deliver: () => theatre.act('deliver'),
      settle: () => theatre.act('settle'),
      scissors: () => theatre.toggleCutTool(),
      split: () => theatre.showSplit(),
      heal: () => theatre.act('heal'),
    };
    for (const [id, act] of Object.entries(handlers)) {
      element(`#do-${id}`).addEventListener('click', act);
    }
    this.#slider.addEventListener('input', () => theatre.moveTo(Number(this.#slider.value)));
    const pace = element<HTMLSelectElement>('#pace');
    pace.addEventListener('change', () => {
      const chosen = Object.entries(paces).find(([name]) => name === pace.value);
      theatre.pace = chosen?.[1] ?? paces.normal;
    });
    this.#listenToTabs();
  }

  #listenToTabs(): void {
    for (const [at, tab] of tabs.entries()) {
      const button = element(`#tab-${tab}`);
      button.addEventListener('click', () => this.showTab(tab));
      button.addEventListener('keydown', ({ key }) => {
        const step = key === 'ArrowRight' ? 1 : key === 'ArrowLeft' ? -1 : 0;
        const other = tabs[(at + step + tabs.length) % tabs.length];
        if (step === 0 || other === undefined) return;
        this.showTab(other);
        element(`#tab-${other}`).focus();
      });
    }
  }

  showTab(shown: Tab): void {
    for (const tab of tabs) {
      element(`#${tab}`).hidden = tab !== shown;
      const button = element(`#tab-${tab}`);
      button.setAttribute('aria-selected', String(tab === shown));
      button.tabIndex = tab === shown ? 0 : -1;
    }
  }

  render({ notice, canGoBack, isCutting, isScripted }: ControlState): void {
    const { session, viewModel, isPlaying } = this.#theatre;
    const { cursor, steps } = session;
    const last = steps.length;
    this.#slider.max = String(Math.max(1, last));
    this.#slider.min = last > 0 ? '1' : '0';
    this.#slider.value = String(cursor);
    element('#count').textContent = `${cursor} / ${last}`;
    const disable = (id: string, isDisabled: boolean) => {
      element<HTMLButtonElement>(`#do-${id}`).disabled = isDisabled;
    };
    disable('start', cursor <= 1);
    disable('back', !canGoBack);
    disable('next', session.isAtEnd);
    disable('deliver', viewModel.messages.length === 0);
    disable('settle', !viewModel.messages.some(({ isHeld }) => !isHeld));
    disable('heal', viewModel.cuts.length === 0);
    disable('play', isScripted && session.isAtEnd);
    const play = element('#do-play');
    play.textContent = isPlaying ? 'Pause' : 'Play';
    play.setAttribute('aria-pressed', String(isPlaying));
    element('#do-scissors').setAttribute('aria-pressed', String(isCutting));
    element('#notice').textContent = notice;
    element('#tab-messages').textContent = `In flight (${viewModel.messages.length})`;
    this.#renderInvariantStatus();
  }

  #renderInvariantStatus(): void {
    const { session, viewModel } = this.#theatre;
    const { violation } = session.frame;
    const status = element('#judge');
    status.hidden = viewModel.nodes.length === 0;
    status.className = violation !== null ? 'broken' : viewModel.checksInvariants ? 'holds' : 'off';
    status.textContent =
      violation !== null
        ? `Invariant violated: ${violation.rule}`
        : viewModel.checksInvariants
          ? "✓ Raft's invariants hold"
          : 'invariants are not checked: the script forges logs or messages';
  }
}
