// The parts of a result: verdict, metrics, figures, diagram, costs and report.

import { copyText, element, picture, saveButton } from './dom.js';
import { distribution, seedGrid } from './seeds.js';
import { steeringCard, steeringHint } from './steering.js';
import { markRow, synopsisRows } from './viewer/marks.js';

const capitalise = (text) => text[0].toUpperCase() + text.slice(1);

export function problemsBox(heading, problems, note) {
  return element('div.problems', element('h2', heading), problems.map(({ text }) => element('pre', text)), note && element('p', note));
}

/** The result in one line, which may be cut off. So if the scenario holds although the system is in trouble, the trouble comes first. */
export function statusOf({ run, seeds }) {
  const { verdict, overview } = run ?? seeds, text = `${capitalise(verdict)}: ${overview.reason}`;
  if (!run) return { tone: verdict, text };
  const { safety, progress } = run.synopsis;
  const [trouble] = ['failed', 'limited'].flatMap((grade) => [safety, progress].filter((statement) => statement.grade === grade));
  if (verdict !== 'held' || !trouble) return { tone: verdict, text: `${text}. Progress: ${progress.text}` };
  return { tone: trouble.grade === 'failed' ? 'failed' : 'undecided', text: `${trouble === safety ? 'Safety' : 'Progress'}: ${trouble.text}. ${text}` };
}

/** It has the same rows before and after steering, so that nothing below it moves. */
export function verdictBanner({ run, seeds, scenario, seedVerdicts }, { reveal, undo, fetchPart }) {
  const { verdict, overview: { reason } } = run ?? seeds, text = `${capitalise(verdict)}: ${reason}`;
  if (!run) return element('div.card.marks.verdict', markRow('Verdict', verdict, text, `${seedVerdicts.length} seeds from ${scenario.seed}`));
  const isStuck = run.synopsis.progress.grade === 'failed';
  const buttons = [undo && element('button', { onclick: undo }, 'Undo'), saveButton('Download', scenario.file, () => fetchPart('file'))];
  return element('div.card.marks.verdict', synopsisRows(run.synopsis, reveal),
    run.synopsis.isFailureExcused ? markRow('Verdict', 'limited', `Failed, only because the scenario expects more than is promised here: ${reason}`)
      : markRow('Verdict', verdict === 'held' && isStuck ? 'tolerated' : verdict, text),
    (undo || run.changes) && steeringHint(run.changes && buttons));
}

/** `hint` goes below the verdict. `baseline` has the metrics of a pinned run. `fetchPart` asks the simulator for more. */
export function resultParts(result, view, { openSeed, hint, baseline, isCompared, viewer, fetchPart }) {
  const { run, seeds, scenario, diagram, request: { steer } } = result;
  const steering = run?.changes && steeringCard(steer, run.verdict, run.changes);
  const views = {
    overview: () => [isCompared && tiles(run, baseline), diagramCard(result, viewer), steering, evidence(run), !isCompared && tiles(run), facts(run), figures(run)],
    diagram: () => [diagramCard(result, viewer), steering, element('p.caption', 'Each node has a line, time runs to the right, and each arrow is a message. ',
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
  const save = saveButton(`Save ${scenario.file}`, scenario.file, () => fetchPart('file'));
  return [hint, warnings, views[view](), commandCard((view === 'diagram' && diagram?.command) || command, digest, save, scenario.needsFile)];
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

function commandCard(command, digest, save, needsFile) {
  return element('div.card.command',
    element('p', `The same run in a terminal${needsFile ? ', once you have saved the file' : ''}`, element('span.digest', `digest ${digest}`)),
    element('div',
      element('code', command),
      save,
      element('button.small', { 'aria-label': 'Copy the command', onclick: ({ target }) => copyText(target, command) }, 'Copy')));
}
