// Times, which are nanoseconds, and the scale that shortens idle periods.

/** @type {[string, number][]} */
const UNITS = [['s', 1e9], ['ms', 1e6], ['µs', 1e3], ['ns', 1]];

/** @param {number} nanos */
export function formatTime(nanos, digits = 7) {
  const [name, unit] = UNITS.find(([, unit]) => nanos >= unit) ?? UNITS[0];
  return `${Number((nanos / unit).toPrecision(digits))} ${name}`;
}

/** @param {string} text Such as `1.5 s`. The result is NaN for anything else. */
export function parseTime(text) {
  const [, number, name] = text.trim().replace('us', 'µs').match(/^([\d.]+)\s*(\S+)$/) ?? [];
  return Math.round(Number(number) * (new Map(UNITS).get(name) ?? NaN));
}

/**
 * The number of leading items for which `isBefore` holds, by binary search.
 * @template Item
 * @param {Item[]} items
 * @param {(item: Item) => boolean} isBefore
 */
export function countBefore(items, isBefore) {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(items[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @type {(value: number, low: number, high: number) => number} */
export const clamp = (value, low, high) => Math.max(low, Math.min(value, high));

/** @type {(from: number[], to: number[], value: number) => number} */
function interpolate(from, to, value) {
  const index = clamp(countBefore(from, (stop) => stop <= value) - 1, 0, from.length - 2);
  return to[index] + clamp((value - from[index]) / (from[index + 1] - from[index]), 0, 1) * (to[index + 1] - to[index]);
}

/** Maps times to places on an axis. Gaps up to a limit are to scale, and longer ones take at most three times its width. */
export class TimeScale {
  /**
   * @param {number[]} times At least two different ones.
   * @param {number} limit
   */
  constructor(times, limit) {
    this.times = [...Float64Array.from(new Set(times)).sort()];
    this.places = [0];
    /** @type {[number, number][]} */
    this.idlePeriods = [];
    this.times.slice(1).forEach((time, index) => {
      const gap = time - this.times[index];
      if (gap > 3 * limit) this.idlePeriods.push([time - gap, time]);
      this.places.push(this.places[index] + (gap <= limit ? gap : limit * (3 - 2 * (limit / gap) ** 0.25)));
    });
    this.length = this.places[this.places.length - 1];
  }

  /** @param {number} time */
  place(time) {
    return interpolate(this.times, this.places, time);
  }

  /** @param {number} place */
  time(place) {
    return Math.round(interpolate(this.places, this.times, place));
  }
}
