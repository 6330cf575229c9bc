/** Applies the reader's actions to the session, and updates the views. */

import { element } from '../../../observe/pages/browser/parts/data.ts';
import { Animator } from './animator.ts';
import { renderMembers, renderRequests } from './captions.ts';
import { type CardState, renderCard } from './card.ts';
import { Catalog, guides, type ScenarioFile, type ScenarioInfo } from './catalog.ts';
import { type ClickContext, ClickHandler } from './click-handler.ts';
import { ClusterView } from './cluster-view.ts';
import { cutLinks, nextAutoplayCommand } from './commands.ts';
import { Controls, type ControlsContext } from './controls.ts';
import { CutTool } from './cut-tool.ts';
import { showCatalog, showNewCluster, showScript, showSplit } from './dialogs.ts';
import { renderLogs } from './logs.ts';
import { renderMessageList } from './message-list.ts';
import { renderNodePanel } from './node-panel.ts';
import { type Pace, Player } from './player.ts';
import { renderScript } from './script-view.ts';
import { reasonOf, Session } from './session.ts';
import { type FragmentTarget, formatFragment, parseFragment } from './url-fragment.ts';
import { emptyViewModel, type ViewModel } from './view-model.ts';

const freePlayScript = 'cluster n1 n2 n3 n4 n5';

/** The state of an entry in the browser's history that follows another one of this page. */
const hasEarlierState = 'hasEarlierState';

export class Theatre implements ControlsContext, ClickContext {
  readonly #catalog: Catalog;
  readonly #view = new ClusterView(element<SVGSVGElement>('#cluster-view'));
  readonly #animator = new Animator(this.#view);
  readonly #clickHandler: ClickHandler;
  readonly #dialog = element<HTMLDialogElement>('#dialog');
  readonly #cutTool: CutTool;
  readonly #player: Player;
  readonly #controls: Controls;
  #session = new Session(freePlayScript);
  #scenario: ScenarioInfo | null = null;
  /** The step at which the reader deviated from the scenario. */
  #deviatedAt: number | null = null;
  #selected: string | null = null;
  /** The cluster state that is currently rendered. It lags behind the session during an animation. */
  #shown: ViewModel = emptyViewModel;
  #notice = '';

  constructor(files: readonly ScenarioFile[]) {
    this.#catalog = new Catalog(files);
    this.#player = new Player(
      () => this.#autoplayStep(),
      () => this.#renderControls(),
    );
    this.#cutTool = new CutTool(this.#view, (links, isSplit) => {
      const ids = this.#shown.nodes.map(({ id }) => id);
      this.#cutTool.isSelected = false;
      this.act(...cutLinks(links, isSplit, ids));
    });
    this.#controls = new Controls(this);
    this.#clickHandler = new ClickHandler(this, this.#view.svg, element('#logs'));
  }

  /** Whether a pop-up menu is open, in which case tooltips are suppressed. */
  get isMenuOpen(): boolean {
    return this.#clickHandler.isOpen;
  }

  get session(): Session {
    return this.#session;
  }

  get viewModel(): ViewModel {
    return this.#session.frame.viewModel;
  }

  /** Opens the scenario or script that a URL fragment specifies. Defaults to the first guided scenario. */
  openFragment(fragment: string): void {
    const target = parseFragment(fragment);
    if (target?.kind === 'script') this.#openScript(target.text, target.step);
    else this.#openScenario(target?.path ?? guides[0]?.path ?? '', target?.step ?? null);
  }

  /** Opens a scenario that the reader has chosen. Back returns to the current state. */
  open(path: string, step: number | null = null): void {
    history.pushState(hasEarlierState, '');
    this.#openScenario(path, step);
  }

  #openScenario(path: string, step: number | null): void {
    const scenario = this.#catalog.info(path);
    if (scenario === null) {
      this.#openScript(freePlayScript, null);
      this.#showNotice(`scenario ${path} not found`);
      return;
    }
    this.#begin(new Session(scenario.text), scenario, step ?? 1);
  }

  /** Opens a link's script, and plays it up to `step`, or to the end if `step` is null. */
  #openScript(text: string, step: number | null): void {
    try {
      const session = new Session(text);
      this.#begin(session, null, step ?? session.steps.length);
    } catch (error) {
      if (this.#session.cursor === 0) this.#begin(this.#session, null, 1);
      this.#showNotice(reasonOf(error));
    }
  }

  /** Plays a script that the reader has entered. If it has an error, returns that, and changes nothing. */
  #playScript(text: string): string | null {
    try {
      const session = new Session(text);
      session.moveTo(session.steps.length);
      const { failure } = session;
      if (failure !== null) return `Line ${failure.line}, "${failure.text}": ${failure.reason}`;
      history.pushState(hasEarlierState, '');
      this.#begin(session, null, session.cursor);
      return null;
    } catch (error) {
      return reasonOf(error);
    }
  }

  #begin(session: Session, scenario: ScenarioInfo | null, step: number): void {
    this.#player.stop();
    this.#animator.stop();
    this.#clickHandler.close();
    this.#session = session;
    this.#scenario = scenario;
    document.title = `${scenario?.title ?? 'Free play'} – Raft theatre`;
    this.#deviatedAt = null;
    this.#notice = '';
    session.moveTo(step);
    this.#selected = null;
    this.#shown = session.frame.viewModel;
    this.#render();
  }

  next(): void {
    this.#player.stop();
    void this.#move(this.#session.cursor + 1);
  }

  back(): void {
    if (this.#session.cursor <= 1 && history.state === hasEarlierState) history.back();
    else this.moveTo(this.#session.cursor - 1);
  }

  moveTo(step: number): void {
    this.#player.stop();
    this.#session.moveTo(Math.max(this.#session.steps.length > 0 ? 1 : 0, step));
    this.#render();
  }

  togglePlay(): void {
    this.#player.toggle();
  }

  get isPlaying(): boolean {
    return this.#player.isPlaying;
  }

  get pace(): Pace {
    return this.#player.pace;
  }

  set pace(pace: Pace) {
    this.#player.pace = pace;
  }

  /** Stops autoplay, and runs the script commands for a user action. */
  act(...lines: readonly string[]): void {
    this.#player.stop();
    void this.#act(() => this.#session.act(...lines));
  }

  tickUntilEvent(): void {
    this.#player.stop();
    void this.#wait();
  }

  select(id: string): void {
    this.#selected = id;
    this.#controls.showTab('node');
    this.#render();
    // On a small screen the panel with the node's actions is further down.
    if (matchMedia('(max-width: 960px)').matches) {
      element('.side').scrollIntoView({ block: 'start', behavior: 'smooth' });
    }
  }

  toggleCutTool(): void {
    this.#cutTool.isSelected = !this.#cutTool.isSelected;
    this.#renderControls();
  }

  choose(): void {
    const current = this.#scenario?.path ?? null;
    showCatalog(this.#dialog, this.#catalog, current, (path) => this.open(path));
  }

  showScript(): void {
    const link = `${location.href.replace(/#.*$/, '')}${formatFragment(this.#target)}`;
    showScript(this.#dialog, this.#session.text, link, (script) => this.#playScript(script));
  }

  showSplit(): void {
    showSplit(this.#dialog, this.viewModel, (line) => this.act(line));
  }

  showNewCluster(): void {
    showNewCluster(this.#dialog, (line) => this.#playScript(line));
  }

  /** What a link needs in order to show the current step. */
  get #target(): FragmentTarget {
    const { cursor: step, text } = this.#session;
    const path = this.#deviatedAt === null ? this.#scenario?.path : undefined;
    return path === undefined ? { kind: 'script', text, step } : { kind: 'scenario', path, step };
  }

  /** Keeps the current step in the URL, so that a reload returns to it. */
  #updateFragment(): void {
    const target = this.#target;
    const isStart =
      target.kind === 'scenario' && target.path === guides[0]?.path && target.step === 1;
    const fragment = isStart ? '' : formatFragment(target);
    const base = location.href.replace(/#.*$/, '');
    if (location.href === base + fragment) return;
    try {
      history.replaceState(history.state, '', base + fragment);
    } catch {
      // Some browsers reject replaceState for file: URLs. Leave the URL unchanged in that case.
    }
  }

  #showNotice(notice: string): void {
    this.#notice = notice;
    this.#renderControls();
  }

  /**
   * Plays one autoplay step: the script's next step, or else a generated one. Returns the step's narration, or null to
   * stop autoplay.
   */
  async #autoplayStep(): Promise<string | null> {
    if (!this.#session.isAtEnd) {
      await this.#move(this.#session.cursor + 1);
      return this.#session.failure === null
        ? (this.#session.step?.narration.join(' ') ?? '')
        : null;
    }
    if (this.#scenario !== null && this.#deviatedAt === null) return null;
    const move = nextAutoplayCommand(this.viewModel);
    if (move === null) return (await this.#wait()) ? '' : null;
    await this.#act(() => this.#session.act(move));
    return this.#session.failure === null ? '' : null;
  }

  async #wait(): Promise<boolean> {
    let hasActed = false;
    await this.#act(() => {
      hasActed = this.#session.tickUntilEvent();
    });
    if (!hasActed) this.#showNotice('The cluster is idle: no node acts when time passes.');
    return hasActed;
  }

  async #move(step: number): Promise<void> {
    this.#renderPicture(); // completes the previous step
    const before = this.#session.cursor;
    this.#session.moveTo(step);
    if (this.#session.cursor === before + 1) await this.#animateStep();
    else this.#render();
  }

  async #act(action: () => void): Promise<void> {
    this.#renderPicture(); // completes the previous step
    const { cursor } = this.#session;
    this.#notice = '';
    action();
    if (this.#session.failure !== null) return this.#render();
    if (this.#scenario !== null) this.#deviatedAt ??= cursor;
    await this.#animateStep();
  }

  /** Animates the last step. */
  async #animateStep(): Promise<void> {
    const { frame } = this.#session;
    this.#view.scrollIntoView();
    this.#renderPanels();
    const isOver = await this.#animator.play(this.#shown, frame, this.pace.waveMs);
    if (isOver) this.#renderPicture();
  }

  goBack(): void {
    const { path } = this.#scenario ?? {};
    if (path !== undefined) this.open(path, this.#deviatedAt);
  }

  #render(): void {
    this.#renderPicture();
    this.#renderPanels();
  }

  #renderPicture(): void {
    this.#animator.stop();
    this.#shown = this.viewModel;
    this.#view.render(this.#shown, this.#selected);
    renderLogs(element('#logs'), this.#shown, this.#selected);
    renderRequests(element('#requests'), this.#shown);
    renderMembers(element('#members'), this.#shown);
  }

  /** The panels never lag behind the session, because their buttons act on it. */
  #renderPanels(): void {
    renderMessageList(element('#messages'), this.viewModel, (...lines) => this.act(...lines));
    renderNodePanel(
      element('#node'),
      this.viewModel,
      this.#selected,
      (id) => this.select(id),
      (...lines) => this.act(...lines),
    );
    const state: CardState = {
      scenario: this.#scenario,
      hasDeviated: this.#deviatedAt !== null,
      nextGuide: this.#scenario === null ? null : this.#catalog.next(this.#scenario.path),
    };
    renderCard(element('#card'), this.#session, state, {
      begin: () => {
        // The button is about to disappear, so let the keyboard go on with "Next".
        element('#do-next').focus();
        this.next();
      },
      open: (path) => this.open(path),
      goBack: () => this.goBack(),
      choose: () => this.choose(),
    });
    renderScript(element('#script'), this.#session, (step) => this.moveTo(step));
    this.#renderControls();
    this.#updateFragment();
  }

  #renderControls(): void {
    this.#controls.render({
      notice: this.#notice,
      canGoBack: this.#session.cursor > 1 || history.state === hasEarlierState,
      isCutting: this.#cutTool.isSelected,
      isScripted: this.#scenario !== null && this.#deviatedAt === null,
    });
  }
}
