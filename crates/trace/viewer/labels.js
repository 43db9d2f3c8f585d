// Places labels as crates/trace/src/diagram/labels.rs does: never over another label, and across as few lines as possible.

import { shape } from './elements.js';
import { clamp } from './time.js';

/** @typedef {number[]} Box Left, top, right and bottom; of a line, its two ends. */

export const LINE_HEIGHT = 14;
const ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'));
ruler.font = '12px Helvetica, Arial, sans-serif';

/** @type {(rows: string[]) => number} */
export const widthOf = (rows) => Math.max(...rows.map((row) => ruler.measureText(row).width));

/** @type {(text: string, width: number) => string[]} Breaks between words. */
export function wrap(text, width) {
  const [first, ...words] = text.split(' '), rows = [first];
  for (const word of words) {
    if (widthOf([`${rows.at(-1)} ${word}`]) > width) rows.push(word);
    else rows[rows.length - 1] += ` ${word}`;
  }
  return rows;
}

/** @type {(line: Box, box: Box) => boolean} Liang-Barsky clipping. */
function crosses(line, box) {
  let first = 0, last = 1;
  for (let axis = 0; axis < 2; axis++) {
    const delta = line[axis + 2] - line[axis] || 1e-9;
    const near = (box[axis] - line[axis]) / delta, far = (box[axis + 2] - line[axis]) / delta;
    first = Math.max(first, Math.min(near, far));
    last = Math.min(last, Math.max(near, far));
  }
  return first <= last;
}

/** @type {(line: Box, rows: string[]) => number[][]} Places for the first baseline of a label beside a line. */
export function placesBeside([x1, y1, x2, y2], rows) {
  const [width, height] = [widthOf(rows), LINE_HEIGHT * rows.length];
  const slope = Math.abs(y2 - y1) / Math.max(Math.abs(x2 - x1), 0.1);
  const [across, down] = [width / 2 + 4 + (height / 2 + 1) / Math.max(slope, 0.1), (width / 2) * slope + height / 2 + 3];
  const offsets = slope < 0.3 ? [[0, -down], [0, down]] : [[across, 0], [-across, 0]];
  return [0.5, 0.35, 0.65, 0.25, 0.75, 0.17, 0.83, 0.1, 0.9].flatMap((part) =>
    offsets.map(([dx, dy]) => [x1 + (x2 - x1) * part + dx - width / 2, y1 + (y2 - y1) * part + dy - height / 2 + 11]));
}

export class Labels {
  /** @type {Box[]} */
  #boxes = [];
  /** @type {Box[]} The lines that labels avoid. */
  lines = [];
  /** @type {Element[]} */
  shapes = [];

  /** @param {Box} bounds */
  constructor(bounds) {
    this.bounds = bounds;
  }

  /** @param {Box} box No label may cover it. */
  reserve(box) {
    this.#boxes.push(box);
  }

  /**
   * Returns whether there was room.
   * @param {string[]} rows
   * @param {number[][]} places For the start of the first baseline, the best first.
   * @param {{ tone?: string, colour?: string, rivals?: Box[], isFixed?: boolean }} [options] A label with `rivals` crosses no line, and
   *   keeps its distance from those, to which it does not apply.
   */
  add(rows, places, { tone = '', colour, rivals, isFixed = Boolean(rivals) } = {}) {
    const [width, [left, top, right, bottom]] = [widthOf(rows), this.bounds];
    let [best, lowestCost] = [/** @type {Box} */ ([]), Infinity];
    for (const [rank, [wanted, baseline]] of places.entries()) {
      if (rank >= lowestCost) break;
      const x = clamp(wanted, left, right - width), box = [x, baseline - 11, x + width, baseline - 11 + LINE_HEIGHT * rows.length];
      if ((isFixed && x !== wanted) || box[2] > right + 1 || box[1] < top || box[3] > bottom) continue;
      if (this.#boxes.some((other) => box[0] < other[2] + 6 && other[0] < box[2] + 6 && box[1] < other[3] && other[1] < box[3])) continue;
      const surroundings = [box[0] - 14, box[1], box[2] + 14, box[3]];
      if (rivals && (this.lines.some((line) => crosses(line, box)) || rivals.some((line) => crosses(line, surroundings)))) continue;
      const cost = rank + 8 * this.lines.filter((line) => crosses(line, box)).length;
      if (cost < lowestCost) [best, lowestCost] = [box, cost];
    }
    if (!best.length) return false;
    this.#boxes.push(best);
    rows.forEach((row, index) => this.shapes.push(shape(`text.${colour ? 'tinted' : tone}`, { x: best[0], y: best[1] + 11 + LINE_HEIGHT * index, color: colour }, row)));
    return true;
  }
}
