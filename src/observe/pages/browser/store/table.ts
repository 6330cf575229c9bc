import { element } from '../parts/data.ts';
import { draw, row, type Shape } from '../parts/shapes.ts';

/** Draws a table. The header is omitted if there are no rows. */
export function drawTable(selector: string, head: readonly string[], rows: readonly Shape[]): void {
  draw(element(selector), rows.length === 0 ? [] : [row('th', head), ...rows]);
}
