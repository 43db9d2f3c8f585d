// The parts of a result: verdict, metrics, figures, diagram, costs and report.

import { copyText, element, picture, saveButton } from './dom.js';
import { distribution, seedGrid } from './seeds.js';
import { steeringCard } from './steering.js';

const MARKS = { held: '✓', failed: '✕', undecided: '?' };
const capitalise = (text) => text[0].toUpperCase() + text.slice(1);

export function problemsBox(heading, problems, note) {
  return element('div.problems', element('h2', heading), problems.map(({ text }) => element('pre', text)), note && element('p', note));
}

export function verdictSentence(result) {
  const { verdict, overview } = result.run ?? result.seeds;
  return `${capitalise(verdict)}: ${overview.reason}`;
}

export function verdictBanner(result) {
  const { verdict, overview } = result.run ?? result.seeds;
  const seeds = result.seeds ? `${result.seedVerdicts.length} seeds from ${result.scenario.seed}` : `seed ${result.scenario.seed}`;
  return element(`div.verdict.${verdict}`,
    element('span.mark', { 'aria-hidden': 'true' }, MARKS[verdict]),
    element('h2', element('b', capitalise(verdict)), ' ', overview.reason),
    element('span.subject', seeds));
}

/** `hint` goes below the verdict. `baseline` has the metrics of a pinned run. `fetchPart` asks the simulator for more. */
export function resultParts(result, view, { openSeed, hint, baseline, viewer, undo, fetchPart }) {
  const { run, seeds, scenario, diagram, request: { steer } } = result;
  const views = {
    overview: () => [evidence(run), tiles(run, baseline), diagramCard(result, viewer), facts(run), figures(run)],
    diagram: () => [diagramCard(result, viewer), element('p.caption', 'Each node has a line, time runs to the right, and each arrow is a message. ',
      saveButton('Save as SVG', `${scenario.name}.svg`, () => fetchPart('svg')))],
    costs: () => run.sections.map(section),
    report: () => report(run),
    seeds: () => [
      seedGrid(result, openSeed),
      evidence(seeds),
      element('div.distributions', seeds.metrics.map((metric) => distribution(metric, openSeed))),
      figures(seeds),
      facts(seeds),
      element('details', element('summary', 'The whole report'), report(seeds)),
    ],
  };
  const { command, digest } = run ?? seeds;
  const warnings = scenario.warnings.map((warning) => element('p.hint', warning));
  const save = (label) => scenario.file && saveButton(label, scenario.file, () => fetchPart('file'));
  const steering = steer.length > 0 && steeringCard(steer, run, [undo && element('button.small', { onclick: undo }, 'Undo'), save('Download')]);
  return [hint, warnings, steering, views[view](), commandCard((view === 'diagram' && diagram?.command) || command, digest, save(`Save ${scenario.file}`))];
}

const report = ({ report: text }) => element('pre.card.report', { tabindex: 0, role: 'region', 'aria-label': 'Report' }, text);
const figures = ({ figures: markups }) => markups.length > 0 && element('div.figures', markups.map((markup) => element('figure.card', picture(markup))));

function evidence({ overview }) {
  const text = overview.evidence.replace(/^ {2}/gm, '').trim();
  return text !== '' && element('pre.card.evidence', { tabindex: 0, role: 'region', 'aria-label': 'Evidence' }, text);
}

function facts({ overview }) {
  return element('dl.card.facts', overview.facts.map(([label, text]) => [element('dt', label), element('dd', text)]));
}

function tiles({ metrics }, baseline) {
  const tile = ({ name, value, summary }) => {
    const pinned = baseline?.[name];
    const comparison = pinned !== undefined && element('small', pinned === value ? 'same as pinned' : `pinned: ${pinned}`);
    return element('div.card', { title: summary }, element('dt', name), element('dd', value, comparison));
  };
  return metrics.length > 0 && element('dl.tiles', metrics.map(tile));
}

function diagramCard({ diagram, isRunning }, viewer) {
  if (diagram?.problems) return problemsBox('The diagram cannot be drawn', diagram.problems);
  return diagram || isRunning ? viewer() ?? element('div.card.empty.pending', 'Drawing the diagram…') : null;
}

function section({ heading, parts }) {
  const row = (cells) => element('tr', cells.map((cell, index) => element(index ? 'td' : 'th', { scope: index ? null : 'row' }, cell)));
  const part = ({ label, text, header, rows }) => {
    if (!rows) return element('p', label && element('b', `${label} `), text);
    const head = header && element('thead', element('tr', header.map((cell) => element('th', { scope: 'col' }, cell))));
    return element('table', head, element('tbody', rows.map(row)));
  };
  return element('section.card.section', { tabindex: 0, 'aria-label': heading }, element('h3', heading), parts.map(part));
}

function commandCard(command, digest, save) {
  return element('div.card.command',
    element('p', 'The same run in a terminal', element('span.digest', `digest ${digest}`)),
    element('div',
      element('code', command),
      save,
      element('button.small', { 'aria-label': 'Copy the command', onclick: ({ target }) => copyText(target, command) }, 'Copy')));
}
