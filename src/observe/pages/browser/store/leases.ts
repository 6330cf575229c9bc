/** Shows the first few leases, with their TTLs and keys. */

import { formatCount } from '../../format.ts';
import { element } from '../parts/data.ts';
import { row, shape } from '../parts/shapes.ts';
import { type Gateway, reasonOf } from './gateway.ts';
import { drawTable } from './table.ts';
import { idText, shortKeyText } from './text.ts';

const shownLeases = 20;
const shownKeys = 3;

/** The LeaseLeases RPC has no pagination, so the page does not call it if there are more leases than this. */
const maxLeases = 10_000;

interface Lease {
  readonly ID: string;
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
}

/**
 * Fetches and shows the first few leases.
 *
 * @param total the total number of leases on the member
 */
export async function showLeases(gateway: Gateway, total: number): Promise<void> {
  if (total === 0) return drawLeases([], 'No leases.');
  if (total > maxLeases) return drawLeases([], `Too many leases to list (${formatCount(total)}).`);
  try {
    const { leases = [] } = await gateway.call<{ leases?: readonly Lease[] }>('lease/leases');
    const first = await Promise.all(
      leases
        .slice(0, shownLeases)
        .map(({ ID }) => gateway.call<Lease>('lease/timetolive', { ID, keys: true })),
    );
    const rest = leases.length - first.length;
    drawLeases(first, rest > 0 ? `and ${formatCount(rest)} more` : '');
  } catch (error) {
    drawLeases([], reasonOf(error));
  }
}

function drawLeases(leases: readonly Lease[], footnote: string): void {
  const rows = leases.map(({ ID, TTL = '0', grantedTTL, keys = [] }) => {
    const names = keys.slice(0, shownKeys).map((key) => shortKeyText(atob(key)));
    if (keys.length > shownKeys) names.push(`and ${formatCount(keys.length - shownKeys)} more`);
    const time = grantedTTL === undefined ? 'ended' : `${TTL} s of ${grantedTTL}`;
    return row('td', [idText(ID), time, shape('span', { class: 'name' }, names.join('\n'))]);
  });
  drawTable('#leases', ['lease', 'time left', 'keys'], rows);
  element('#more-leases').textContent = footnote;
}
