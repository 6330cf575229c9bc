/** Shows the cluster diagnosis from the Doctor RPC, and the member table. Stale data is never shown as healthy. */

import { formatAmount, formatCount, formatTime } from '../../format.ts';
import { element } from '../parts/data.ts';
import { draw, row, type Shape, shape } from '../parts/shapes.ts';
import { type Gateway, GatewayError } from './gateway.ts';
import type { Diagnosis, Finding, Member, MemberList, Verdict } from './responses.ts';
import { drawTable } from './table.ts';
import { escapeInvisible, idText } from './text.ts';

/** The banner at the top of the page. */
interface Banner {
  readonly tone: Verdict | 'unknown';
  readonly title: string;
  readonly text: string;
  readonly more?: readonly Shape[];
}

const titles: { readonly [verdict in Verdict]: string } = {
  well: '✓ Healthy',
  attention: '! Needs attention',
  broken: '✗ Outage',
};

const unhealthy = '✗ This member is not healthy';

/** The request timeout. It must exceed the 5 s for which `/health` waits for a quorum. */
const timeoutMs = 10_000;

export class Health {
  readonly #gateway: Gateway;
  #memberList: MemberList = {};
  /** The health banner to show; null until the Doctor RPC (the cluster diagnosis) has responded. */
  #banner: Banner | null = null;
  /** When the member stopped responding, in Unix milliseconds; null while it is responding. */
  #silentSinceMs: number | null = null;
  #latestRequestId = 0;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
  }

  get isSilent(): boolean {
    return this.#silentSinceMs !== null;
  }

  /** Records whether the member responded to the latest poll. If that has changed, discards the old diagnosis. */
  recordPoll(hasResponded: boolean): void {
    if (hasResponded !== this.isSilent) return;
    this.#silentSinceMs = hasResponded ? null : Date.now();
    this.#latestRequestId++;
    this.#discardStatus();
    this.#draw();
  }

  /** Fetches the cluster diagnosis with the Doctor RPC, and displays it. */
  async refresh(): Promise<void> {
    const requestId = ++this.#latestRequestId;
    const diagnosis = await this.#gateway
      .call<Diagnosis>('maintenance/doctor', {}, AbortSignal.timeout(timeoutMs))
      .catch((error: Error) => error);
    if (requestId !== this.#latestRequestId) return;
    if (diagnosis instanceof GatewayError && diagnosis.needsLogin) {
      element('#login').hidden = false;
      return this.#refreshUnauthenticated(requestId);
    }
    if (diagnosis instanceof Error) {
      this.#discardStatus();
      this.#banner = {
        tone: 'attention',
        title: 'No verdict',
        text: `The request for the cluster diagnosis failed: ${diagnosis.message}`,
      };
    } else {
      const { verdict = 'attention', summary = '', findings = [], facts = [] } = diagnosis;
      const more = [
        shape('p', { class: 'soft' }, escapeInvisible(facts.join(' '))),
        shape('ul', {}, findings.map(findingShape)),
      ];
      element('#login').hidden = true;
      this.#memberList = diagnosis;
      this.#banner = { tone: verdict, title: titles[verdict], text: summary, more };
    }
    this.#draw();
  }

  /** Shows the result of `/health` when no user is logged in. Unlike the Doctor RPC, it needs no authentication. */
  async #refreshUnauthenticated(requestId: number): Promise<void> {
    const advice = 'Log in to see the cluster diagnosis.';
    const unknown: Banner = { tone: 'unknown', title: 'No verdict', text: advice };
    this.#discardStatus(this.#banner?.title === unhealthy ? this.#banner : unknown);
    this.#draw();
    const signal = AbortSignal.timeout(timeoutMs);
    const reason = await fetch('health', { signal, cache: 'no-store' })
      .then(async (response) => ((await response.json()) as { reason: string }).reason)
      .catch(() => 'no answer');
    if (requestId !== this.#latestRequestId) return;
    const text = `Its health check says: ${reason}. ${advice}`;
    this.#banner = reason === '' ? unknown : { tone: 'broken', title: unhealthy, text };
    this.#draw();
  }

  /** Discards the members' status, which may be stale, but keeps their IDs, names and URLs. */
  #discardStatus(banner: Banner | null = null): void {
    const members = this.#memberList.members?.map(({ ID = '0', name = '', clientURLs = [] }) => ({
      ID,
      name,
      clientURLs,
    }));
    this.#memberList = { ...this.#memberList, members: members ?? [], links: [] };
    this.#banner = banner;
  }

  #draw(): void {
    const { header, members = [] } = this.#memberList;
    const isSelf = ({ ID }: Member): boolean => ID === header?.member_id;
    const others = members.filter((member) => !isSelf(member));
    const waiting: Banner = {
      tone: 'unknown',
      title: 'No verdict yet',
      text: 'Waiting for the cluster diagnosis.',
    };
    drawBanner(
      this.#silentSinceMs === null
        ? (this.#banner ?? waiting)
        : unreachableBanner(this.#silentSinceMs, others),
    );
    document.body.classList.toggle('stale', this.isSilent);
    const head = [
      'member',
      'state',
      'role',
      'lag',
      'version',
      'fsync p99',
      'size',
      'clients',
      'ID',
    ];
    const rows = members.map((member) =>
      memberRow(
        this.isSilent && isSelf(member) ? { ...member, state: 'unreachable' } : member,
        isSelf(member),
      ),
    );
    drawTable('#members', head, rows);
    drawRoundTrips(this.#memberList);
  }
}

/** Draws the matrix of round-trip times between members: rows are senders, and columns are receivers. */
function drawRoundTrips({ members = [], links = [] }: MemberList): void {
  const cellOf = (from: Member, to: Member): string => {
    const link = links.find((one) => one.from === from.name && one.to === to.name);
    return link === undefined
      ? '–'
      : formatAmount(Number(link.roundTripMicros ?? 0) / 1e6, 'seconds');
  };
  const rows = members.map((from) =>
    row('td', [shape('strong', {}, nameOf(from)), ...members.map((to) => cellOf(from, to))]),
  );
  const head = ['from', ...members.map((member) => `to ${nameOf(member)}`)];
  drawTable('#round-trips', head, links.length === 0 ? [] : rows);
}

function unreachableBanner(sinceMs: number, others: readonly Member[]): Banner {
  const links = others
    .filter(({ clientURLs = [] }) => clientURLs.length > 0)
    .map((other) => linkTo(other, nameOf(other)));
  return {
    tone: 'broken',
    title: '✗ This member is not responding',
    text:
      `No response since ${formatTime(sinceMs)}: the member is stopped or paused, or this browser cannot reach it. ` +
      'The state of the cluster is unknown, and the metrics below are stale. The page keeps retrying.',
    more:
      links.length === 0
        ? []
        : [shape('p', {}, [shape('span', {}, 'Try the page of another member:'), ...links])],
  };
}

function drawBanner({ tone, title, text, more = [] }: Banner): void {
  document.title = `${title} · raftwright store`;
  element('#verdict').className = tone;
  draw(element('#verdict'), [
    shape('h2', {}, title),
    shape('p', {}, escapeInvisible(text)),
    ...more,
  ]);
}

function findingShape({ severity = 'note', what = '', cause, remedy }: Finding): Shape {
  // A diagnosed problem can have several causes and suggested fixes. Show each in its own paragraph.
  const lines = (label: string, text?: string): Shape[] =>
    (text?.split('\n') ?? []).map((line) =>
      shape('p', {}, [
        shape('span', { class: 'soft' }, label),
        shape('span', {}, escapeInvisible(line)),
      ]),
    );
  return shape('li', { class: severity }, [
    shape('strong', {}, escapeInvisible(what)),
    ...lines('Cause: ', cause),
    ...lines('Remedy: ', remedy),
  ]);
}

const nameOf = ({ name, ID }: Member): string => escapeInvisible(name || idText(ID));

/**
 * Renders a link to a member's client URL. A member can advertise any URL, so one that is not HTTP or HTTPS is rendered
 * as plain text.
 */
function linkTo(
  { clientURLs: [url = ''] = [] }: Member,
  text: string = escapeInvisible(url),
): Shape {
  return /^https?:\/\//.test(url) ? shape('a', { href: url }, text) : shape('span', {}, text);
}

const stateTones = {
  up: 'well',
  unreachable: 'broken',
  'not started': 'attention',
  unknown: 'unknown',
};

function memberRow(member: Member, isSelf: boolean): Shape {
  const {
    state = 'unknown',
    role = '–',
    lag = '0',
    version = '–',
    syncMicros,
    stateBytes,
  } = member;
  const isUp = state === 'up';
  const entries = lag === '1' ? '1 entry' : `${formatCount(Number(lag))} entries`;
  return row('td', [
    shape('strong', { class: 'name' }, `${nameOf(member)}${isSelf ? ' (this one)' : ''}`),
    shape('span', { class: `state ${stateTones[state]}` }, state),
    shape('span', role === 'leader' ? { class: role } : {}, role),
    lag === '-1' || (!isUp && lag === '0') ? '–' : entries,
    escapeInvisible(version),
    syncMicros === undefined ? '–' : formatAmount(Number(syncMicros) / 1e6, 'seconds'),
    stateBytes === undefined ? '–' : formatAmount(Number(stateBytes), 'bytes'),
    linkTo(member),
    idText(member.ID),
  ]);
}
