/** Reads the theme's colours, and computes their perceived differences. */

import { theme } from '../../../src/observe/pages/theme.ts';

export type Rgb = readonly [red: number, green: number, blue: number];

const [lightRules = '', darkRules = ''] = theme.split('prefers-color-scheme: dark');

/** Looks up a theme colour by its CSS variable name, without the leading dashes. */
export function colourOf(name: string, scheme: 'light' | 'dark'): Rgb {
  const rules = scheme === 'light' ? lightRules : darkRules;
  const hex = new RegExp(`--${name}: #([0-9a-f]{6})`).exec(rules)?.[1];
  if (hex === undefined) throw new Error(`no colour --${name} in the ${scheme} theme`);
  const value = Number.parseInt(hex, 16);
  return [value >> 16, (value >> 8) & 255, value & 255];
}

type Matrix = readonly [Rgb, Rgb, Rgb];

/**
 * Linear RGB matrices that simulate normal vision and each kind of colour blindness. From Machado, Oliveira and
 * Fernandes, "A Physiologically-based Model for Simulation of Color Vision Deficiency" (2009).
 */
export const visionMatrices: { readonly [name: string]: Matrix } = {
  full: [
    [1, 0, 0],
    [0, 1, 0],
    [0, 0, 1],
  ],
  protanopia: [
    [0.152286, 1.052583, -0.204868],
    [0.114503, 0.786281, 0.099216],
    [-0.003882, -0.048116, 1.051998],
  ],
  deuteranopia: [
    [0.367322, 0.860646, -0.227968],
    [0.280085, 0.672501, 0.047413],
    [-0.01182, 0.04294, 0.968881],
  ],
  tritanopia: [
    [1.255528, -0.076749, -0.178779],
    [-0.078411, 0.930809, 0.147602],
    [0.004733, 0.691367, 0.3039],
  ],
};

const multiply = (matrix: Matrix, [a, b, c]: Rgb): Rgb => {
  const [x, y, z] = matrix.map(([p, q, r]) => p * a + q * b + r * c);
  return [x ?? 0, y ?? 0, z ?? 0];
};

const linear = (part: number): number =>
  part <= 10.31475 ? part / 3294.6 : ((part / 255 + 0.055) / 1.055) ** 2.4;

/** Converts a colour, as seen with the given kind of vision, to CIELAB with the sRGB white point. */
function labOf([red, green, blue]: Rgb, vision: Matrix): Rgb {
  const seen = multiply(vision, [linear(red), linear(green), linear(blue)]);
  const [r, g, b] = seen.map((part) => Math.min(1, Math.max(0, part)));
  const xyz = multiply(
    [
      [0.4124564, 0.3575761, 0.1804375],
      [0.2126729, 0.7151522, 0.072175],
      [0.0193339, 0.119192, 0.9503041],
    ],
    [r ?? 0, g ?? 0, b ?? 0],
  );
  const curve = (part: number): number =>
    part > 216 / 24_389 ? Math.cbrt(part) : (24_389 / 27 / 116) * part + 16 / 116;
  const [x, y, z] = [curve(xyz[0] / 0.95047), curve(xyz[1]), curve(xyz[2] / 1.08883)];
  return [116 * y - 16, 500 * (x - y), 200 * (y - z)];
}

/** The perceived difference between two colours (CIE 1976). Below 10, they are hard to tell apart. */
export function difference(a: Rgb, b: Rgb, vision: Matrix): number {
  const [first, second] = [labOf(a, vision), labOf(b, vision)];
  return Math.hypot(first[0] - second[0], first[1] - second[1], first[2] - second[2]);
}
