// The marks of safety and progress. crates/run/src/report/synopsis writes their sentences.

import { button, element } from './elements.js';
import { formatTime } from './time.js';

/**
 * @typedef {{ grade: string, text: string, at: number | null }} Statement
 * @typedef {{ safety: Statement, progress: Statement, isFailureExcused: boolean }} Synopsis
 */

/** @type {Record<string, string>} */
const SYMBOLS = { held: '✓', tolerated: '✓', limited: '!', failed: '✕', undecided: '?', 'not-judged': '–' };

/** @type {(label: string, grade: string, text: string, ...buttons: unknown[]) => HTMLElement} */
export const markRow = (label, grade, text, ...buttons) => element(`div.mark.${grade}`, { 'data-mark': label },
  element('i', { role: 'img', 'aria-label': grade, title: grade }, SYMBOLS[grade]), element('b', label), element('p', element('span', text)), buttons);

/** @type {(synopsis: Synopsis, reveal: (time: number) => void) => HTMLElement[]} */
export function synopsisRows({ safety, progress }, reveal) {
  /** @type {(label: string, statement: Statement) => HTMLElement} */
  const row = (label, { grade, text, at }) => markRow(label, grade, text, at !== null && button(`Go to ${formatTime(at, 4)}`, () => reveal(at)));
  return [row('Safety', safety), row('Progress', progress)];
}
