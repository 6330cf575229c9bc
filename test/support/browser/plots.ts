/** An expression for a page: whether the plot whose label contains `title` has a curve. Axes and labels are grey. */
export function hasCurve(title: string): string {
  return `[...document.querySelectorAll('canvas[aria-label*="${title}"]')].some((canvas) => {
    const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    return data.some((red, at) => at % 4 === 0 && data[at + 3] > 128 && Math.abs(red - data[at + 2]) > 80);
  })`;
}
