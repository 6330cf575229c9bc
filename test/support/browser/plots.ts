/**
 * A browser expression that tests whether the plot labelled with `title` shows any data. It looks for coloured pixels,
 * because axes and labels are grey.
 */
export function hasCurve(title: string): string {
  return `[...document.querySelectorAll('canvas[aria-label*="${title}"]')].some((canvas) => {
    const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    return data.some((red, at) => at % 4 === 0 && data[at + 3] > 128 && Math.abs(red - data[at + 2]) > 80);
  })`;
}
