/** Creates and caches hatching patterns for the canvas. */

const patterns = new Map<string, CanvasPattern | null>();

/**
 * Returns a canvas fill pattern of diagonal lines in `colour`.
 *
 * @param background the colour between the lines; null for transparent
 */
export function hatch(
  context: CanvasRenderingContext2D,
  colour: string,
  background: string | null,
): CanvasPattern | string {
  const key = `${colour} ${background}`;
  let pattern = patterns.get(key);
  if (pattern === undefined) {
    const tile = document.createElement('canvas');
    tile.width = 8;
    tile.height = 8;
    const tileContext = tile.getContext('2d');
    if (tileContext === null) return colour;
    if (background !== null) {
      tileContext.fillStyle = background;
      tileContext.fillRect(0, 0, 8, 8);
    }
    tileContext.strokeStyle = colour;
    tileContext.lineWidth = 2;
    tileContext.beginPath();
    for (const offset of [-8, 0, 8]) {
      tileContext.moveTo(offset - 2, 10);
      tileContext.lineTo(offset + 10, -2);
    }
    tileContext.stroke();
    pattern = context.createPattern(tile, 'repeat');
    patterns.set(key, pattern);
  }
  return pattern ?? colour;
}
