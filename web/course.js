// Converts a lesson to the tree that lesson.js draws. It reads only the Markdown that docs/course/ uses.

import { commandFields } from './commands.js';

/** @typedef {{ tag: string, children?: (Tree | string)[], name?: string, text?: string, fields?: object }} Tree */

const PHASES = ['Predict', 'Run', 'Change', 'Explain'];
const INLINE = /`([^`]+)`|\*\*(.+?)\*\*|\*(\S.*?)\*|(!)?\[([^\]]*)\]\(([^)]+)\)/g;
const BLOCK = /^```(\w*)\n(.*?)\n```$|^<details>\s*<summary>(.*?)<\/summary>(.*?)^<\/details>|^(\S.*?)(?=\n\n|\n```|\n?(?!.))/gms;
/** In an answer, a picture's description takes its place. */
const PICTURE = /!\[([^\]]*)\]\([^)]+\)/g;
const LIST_ITEM = /^(?:[-*]|\d+\.) /m;

/** @type {(tag: string, children: (Tree | string)[]) => Tree} */
const tree = (tag, children) => ({ tag, children });

/** @type {(written: string) => (Tree | string)[]} Pictures are left out, because the page draws the runs. Links survive only between lessons. */
function inline(written) {
  const text = written.trim().replace(/\s+/g, ' '), children = [];
  let end = 0;
  for (const match of text.matchAll(INLINE)) {
    const [whole, code, strong, emphasis, image, label, target] = match, name = target?.match(/^(\d[\w-]*)\.md(#.*)?$/)?.[1];
    children.push(text.slice(end, match.index));
    end = match.index + whole.length;
    if (code) children.push(tree('code', [code]));
    else if (strong || emphasis) children.push(tree(strong ? 'strong' : 'em', inline(strong ?? emphasis)));
    else if (name) children.push({ ...tree('lesson', inline(label)), name });
    else if (!image) children.push(...inline(label));
  }
  return [...children, text.slice(end)].filter(Boolean);
}

/** @type {(text: string) => Tree} */
function prose(text) {
  if (text.startsWith('#')) return tree('h3', inline(text.replace(/^#+/, '')));
  if (text.search(LIST_ITEM) === 0) return tree(/^\d/.test(text) ? 'ol' : 'ul', text.split(LIST_ITEM).slice(1).map((item) => tree('li', inline(item))));
  if (!text.startsWith('|')) return tree('p', inline(text));
  const rows = text.split('\n').toSpliced(1, 1).map((line) => line.split(/(?<!\\)\|/).slice(1, -1));
  return tree('table', rows.map((cells, row) => tree('tr', cells.map((cell) => tree(row ? 'td' : 'th', inline(cell.replaceAll('\\|', '|')))))));
}

/** @type {(markdown: string) => Tree[]} */
function blocks(markdown) {
  /** @type {Tree[]} */
  const found = [];
  for (const [, language, code = '', summary, hidden, other] of markdown.matchAll(BLOCK)) {
    const text = code.replace(/\s*\\\n\s*/g, ' '), fields = language === 'sh' && commandFields(text);
    // The expected output would give the answer away, and the page shows the real one.
    if (language === 'text' && found.at(-1)?.tag === 'command') continue;
    if (fields) found.push({ tag: 'command', text, fields });
    else if (code) found.push(tree('pre', [code]));
    else if (summary) found.push(tree('details', [tree('summary', inline(summary)), ...blocks(hidden.replace(PICTURE, '$1.'))]));
    else found.push(prose(other));
  }
  return found.filter(({ children }) => children?.length !== 0);
}

/**
 * Each `## Predict` begins a step. A heading may name its exercise: `## Predict: The group dinner`.
 * @param {{ name: string, text: string }} lesson
 */
export function readLesson({ name, text }) {
  const [[title, introduction], ...sections] = text.replaceAll('\r', '').slice('# '.length).split(/^## /m).map((section) => section.split(/\n(.*)/s));
  /** @type {{ title: string, blocks: Tree[] }[]} */
  const steps = [];
  for (const [heading, body] of sections) {
    const [phase, exercise] = heading.split(/: (.*)/);
    if (phase === 'Predict' || !steps.length) steps.push({ title: exercise ?? `Exercise ${steps.length + 1}`, blocks: [] });
    steps.at(-1)?.blocks.push(PHASES.includes(phase) ? { tag: 'phase', name: phase } : tree('h3', [heading]), ...blocks(body));
  }
  // The page needs no installation.
  const opening = blocks(introduction.replace(/You\sneed\sthe\scommand\s.*?\.\s/s, ''));
  return { name, title, summary: steps.map((step) => step.title).join(' · '), introduction: opening, steps };
}
