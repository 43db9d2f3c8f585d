// The scenario's text: a transparent text area over a coloured copy with line numbers and marks for errors.

import { byId, element, fill } from './dom.js';

const TOKENS = /(?<comment>#.*)|(?<string>"(?:[^"\\]|\\.)*"|'[^']*')|(?<table>^\s*\[\[?[\w.-]+\]\]?)|(?<number>(?<![\w-])\d[\d_.]*|\btrue\b|\bfalse\b)/g;
/** Recorded schedules can have 100,000 lines, which would take seconds to colour after each key. */
const COLOURED_LINES_MAX = 2000;

function colour(line) {
  const parts = [];
  let end = 0;
  for (const match of line.matchAll(TOKENS)) {
    const kind = Object.keys(match.groups).find((name) => match.groups[name] !== undefined);
    parts.push(line.slice(end, match.index), element(`span.${kind}`, match[0]));
    end = match.index + match[0].length;
  }
  return [parts, line.slice(end)];
}

let highlightedText;

export function showText(text) {
  // A text area converts all line ends to \n.
  const normalised = text.replace(/\r\n?/g, '\n');
  if (byId('source').value !== normalised) byId('source').value = normalised;
  if (normalised === highlightedText) return;
  highlightedText = normalised;
  const lines = normalised.split('\n');
  const rest = lines.splice(COLOURED_LINES_MAX);
  fill(byId('highlighted'), lines.map((line) => element('div', colour(line))), rest.length > 0 && element('div', rest.join('\n')));
}

/** The wrong line that was last brought into sight. Doing that again would take the user away from the line being typed. */
let revealedLine;

export function showProblems(problems) {
  const source = byId('source');
  const wrongLines = new Set(problems.map(({ line }) => line));
  [...byId('highlighted').children].forEach((line, index) => line.classList.toggle('wrong', wrongLines.has(index + 1)));
  source.setAttribute('aria-invalid', problems.some(({ line }) => line));
  const goTo = (line) => {
    const start = source.value.split('\n').slice(0, line - 1).reduce((offset, text) => offset + text.length + 1, 0);
    source.focus({ preventScroll: true });
    source.setSelectionRange(start, start);
    byId('highlighted').children[line - 1]?.scrollIntoView({ block: 'center' });
  };
  const entry = ({ line, cause }) => element('button', { onclick: () => goTo(line) }, element('b', `Line ${line} `), cause);
  const located = problems.filter(({ line }) => line);
  fill(byId('source-problems'), located.slice(0, 3).map(entry));
  const line = source.checkVisibility() ? located[0]?.line : undefined;
  if (line !== revealedLine) byId('highlighted').children[line - 1]?.scrollIntoView({ block: 'nearest' });
  revealedLine = line;
}
