// Holds the page's state, and connects the panel to the results. The address, a link and a pinned run are all made from `snapshot`.

import { writeAddress } from './address.js';
import { fetchLibrary, watchFiles } from './backend.js';
import { announce, byId, copyText, element, fill, showNotice, showTabs } from './dom.js';
import { showProblems, showText } from './editor.js';
import { StateHistory } from './history.js';
import { FEATURED, arrange } from './library.js';
import { DEFAULT_SEED_COUNT, Pane } from './pane.js';
import { Panel, keyOf } from './panel.js';
import { openPicker } from './picker.js';
import { statusOf } from './result.js';
import { keepFocus } from './viewer/focus.js';

const VIEWS = [['overview', 'Overview'], ['diagram', 'Diagram'], ['costs', 'Costs'], ['report', 'Report'], ['seeds', 'Many seeds']];
const DIGEST_DIGITS = 8;
const TYPING_PAUSE_MS = 350;
const SLIDER_PAUSE_MS = 60;

const library = await fetchLibrary().then(arrange).catch((error) => {
  showNotice(`The scenarios could not be loaded: ${error.message}`);
  throw error;
});

let state;
/** The digest that the opened link promises, until the first result has been compared with it. */
let promisedDigest;
/** Set while a change waits for a pause in typing or sliding. The current result is then out of date. */
let drawTimer;
/** The state after the latest intervention, which is taken back if the simulator refuses it. */
let tentative;

const view = () => (VIEWS.some(([name]) => name === state.view) ? state.view : 'overview');
const hasScenario = ({ scenario, text }) => text !== undefined || library.scenarios.has(scenario);
const currentReport = () => current.result?.run ?? current.result?.seeds;

/** The state, with what the results add to it: the digest, and the views of the viewers. */
function snapshot() {
  const digest = drawTimer ? undefined : currentReport()?.digest.slice(0, DIGEST_DIGITS) ?? promisedDigest;
  return { ...state, digest, viewer: current.viewerView, pin: state.pin && { ...state.pin, viewer: pinned.viewerView } };
}

const stateHistory = new StateHistory(snapshot);

function change(fields, delayMs = 0) {
  state = { ...state, ...fields };
  promisedDigest = undefined;
  showNotice('');
  clearTimeout(drawTimer);
  if (delayMs) drawTimer = setTimeout(draw, delayMs);
  else draw();
  stateHistory.update();
}

/** Replaces the scenario, with an entry in the browser's history. */
function navigate(fields) {
  stateHistory.push();
  state = { set: [], pin: state.pin };
  change(fields);
}

/** A change that takes some of the user's work away. Back, Undo and Ctrl-Z restore it. */
function discard(notice, fields) {
  stateHistory.push();
  change(fields);
  showNotice(`${notice} `, element('button.small', { id: 'restore', onclick: restore }, 'Undo'));
}

function restore() {
  showNotice('');
  stateHistory.back();
}

/** The user's file may change, so its text is pinned too. */
function pin() {
  const { scenario, text, set, steer, seed, seeds, first, from, until, nodes, past, viewer } = snapshot();
  const ownText = scenario === library.own ? library.scenarios.get(scenario)?.text : undefined;
  const digest = drawTimer ? undefined : current.result?.run?.digest.slice(0, DIGEST_DIGITS);
  change({ pin: { scenario, text: text ?? ownText, set, steer, seed, seeds, first, from, until, nodes, past, digest, viewer } });
}

/** The fields that open one of many seeds. The set keeps its first seed. */
const oneOfMany = (seed, { scenario }) => ({ seed, first: scenario.seed, steer: [], digest: undefined });

/** `typedKeys` are short forms of `key` that a link has set. */
function override(key, value, typedKeys = []) {
  const others = state.set.filter((entry) => ![key, ...typedKeys].includes(keyOf(entry)));
  change({ set: value === undefined ? others : [...others, `${key}=${value}`] }, SLIDER_PAUSE_MS);
}

function steer(intervention) {
  change({ steer: [...state.steer ?? [], intervention] });
  tentative = state;
}

const undo = () => state.steer?.length > 0 && change({ steer: state.steer.slice(0, -1) });

/** On a narrow screen, the result is below the lesson or above the controls. */
function revealResult() {
  if (matchMedia('(max-width: 860px)').matches) byId('output').scrollIntoView();
}

function openLesson(lesson, step) {
  navigate({ lesson, step: String(step), pin: undefined });
  byId('lesson').querySelector('h2').focus({ preventScroll: true });
  byId('lesson').scrollTop = 0;
  scrollTo(0, 0);
}

const panel = new Panel(library, {
  change,
  discard,
  override,
  open: openLesson,
  run(fields) {
    navigate({ ...fields, lesson: state.lesson, step: state.step });
    revealResult();
  },
});

/** If a planted mistake went unnoticed, offers the run that its family's planted.tsv lists for it. */
function plantedHint({ scenario, run, seeds }) {
  const example = library.planted.find(({ protocol, variant }) => protocol === scenario.protocol && variant === scenario.variant);
  if (!example || (run?.changes ?? run ?? seeds).verdict !== 'held') return null;
  const onclick = () => navigate({ ...example.fields, lesson: state.lesson, step: state.step, panel: state.panel });
  return element('p.hint', 'A bug needs the right faults at the right moment. ', element('button.small', { onclick }, 'Show a run that catches it'));
}

function caption(label, editedText, { request, scenario }) {
  const seed = scenario?.seed ?? request.seed, seeds = request.seeds ? `${request.seeds} seeds from ${seed}` : `seed ${seed}`;
  const changes = [request.edited && editedText, ...request.set, request.steer.length && 'steered'];
  const text = [request.scenario ?? 'scenario', seed && seeds, ...changes].filter(Boolean).join(', ');
  return state.pin && element('p.pane-caption', { title: text }, element('b', label), text);
}

let offlineRegistration;

/**
 * Downloads the other protocols in the background, so it is called only once the first result is complete. Browsers allow service
 * workers only on secure origins. Elsewhere the page loads each protocol when it is needed, and does not work offline.
 */
function storeForOfflineUse() {
  offlineRegistration ??= navigator.serviceWorker?.register('offline.js').catch(() => {});
}

const figureStyle = new CSSStyleSheet();
document.adoptedStyleSheets = [figureStyle];

const current = new Pane(byId('current'), library, {
  changed(message) {
    // An answer to an earlier position must not pull back a slider that is still moving.
    if (drawTimer) return;
    if (message.kind === 'scenario') {
      panel.showScenario(message);
      figureStyle.replaceSync(message.style);
      byId('seed').value = message.seed;
    }
    if (message.kind === 'problems' && tentative === state) {
      undo();
      return showNotice(`That is not possible: ${message.problems[0].text}`);
    }
    if (message.kind === 'run') tentative = undefined;
    if (message.kind === 'problems') showProblems(message.problems);
    if (message.kind === 'done' && !watchFiles) storeForOfflineUse();
    const digest = currentReport()?.digest;
    if (digest && promisedDigest && !digest.startsWith(promisedDigest)) {
      showNotice('This is not the run that the link was made for. The link was edited, or it comes from another version of quorate.');
    }
    if (digest) promisedDigest = undefined;
    showStatus();
    stateHistory.update();
  },
  moved: () => stateHistory.update(),
  restart: draw,
  steer,
  undo,
  openSeed: (seed) => navigate({ ...state, ...oneOfMany(seed, current.result), view: 'overview' }),
  openDiagram: (fields) => change({ ...fields, view: 'diagram' }),
  caption: (result) => caption('Current', 'edited text', result),
  extras: (result) => ({ isCompared: Boolean(state.pin), hint: plantedHint(result), baseline: pinned.result?.run?.values }),
});

const pinned = new Pane(byId('pinned'), library, {
  changed({ kind, digest }) {
    if (kind !== 'run') return;
    if (!digest.startsWith(state.pin.digest ?? '')) showNotice('This is no longer the run that was pinned, because its code or its data files have changed.');
    current.draw();
  },
  moved: () => stateHistory.update(),
  restart: draw,
  openSeed: (seed) => navigate({ ...state, pin: { ...state.pin, ...oneOfMany(seed, pinned.result) }, view: 'overview' }),
  openDiagram: (fields) => change({ pin: { ...state.pin, ...fields }, view: 'diagram' }),
  caption: (result) => caption('Pinned', 'pinned text', result),
  extras: () => ({ isCompared: true }),
});

/** Tells screen readers the verdict, and keeps it in sight on a narrow screen. */
function showStatus() {
  const { result } = current, problem = result?.problems?.problems[0].text ?? result?.crash?.message;
  const { tone, text } = currentReport() ? statusOf(result) : { tone: 'failed', text: problem };
  if (!text && result?.isRunning) return;
  fill(Object.assign(byId('status'), { hidden: !text, className: tone }), element('span', text));
  if (text !== byId('announcement').textContent) announce(text ?? '');
}

function draw() {
  drawTimer = undefined;
  const canRun = hasScenario(state);
  panel.show(state);
  showTabs(byId('view-tabs'), VIEWS, view(), (name) => change({ view: name }));
  byId('toolbar').hidden = !canRun;
  byId('diagram-fields').hidden = !canRun || view() !== 'diagram';
  byId('seeds-fields').hidden = !canRun || view() !== 'seeds';
  for (const name of ['from', 'until', 'nodes']) byId(name).value = state[name] ?? '';
  const seed = view() === 'seeds' ? state.first ?? state.seed : state.seed;
  if (seed) byId('seed').value = seed;
  byId('seeds').value = state.seeds ?? DEFAULT_SEED_COUNT;
  byId('past').checked = Boolean(state.past);
  byId('pin').textContent = state.pin ? 'Stop comparing' : 'Compare';
  byId('pinned').hidden = !state.pin;
  if (state.pin) pinned.show(state.pin, view());
  else pinned.clear();
  if (canRun) current.show(state, view(), library.saves);
  else current.clear(element('div.empty.invitation', element('h2', 'Predict first, then run'), 'The result of each run appears here.'));
  showStatus();
  stateHistory.update();
}

async function openAddress() {
  clearTimeout(drawTimer);
  current.clear();
  pinned.clear();
  let notice;
  const opened = await stateHistory.read().catch(() => {
    notice = 'The scenario in this link is damaged or too long. Was the link cut off?';
    return { set: [] };
  });
  if (opened.lesson && !library.lessons.some(({ name }) => name === opened.lesson)) {
    notice = `There is no lesson "${opened.lesson}".`;
    opened.lesson = undefined;
  }
  if (opened.pin && !hasScenario(opened.pin)) opened.pin = undefined;
  if (opened.scenario && !hasScenario(opened)) notice = `There is no scenario "${opened.scenario}" in this version of quorate.`;
  state = notice && !hasScenario(opened) ? { set: [] } : opened;
  if (!hasScenario(state) && !state.lesson) state.scenario = library.own ?? FEATURED[0];
  promisedDigest = state.digest;
  showNotice(notice);
  draw();
}

byId('source').oninput = ({ target: { value } }) => {
  showText(value);
  change({ text: value === library.scenarios.get(state.scenario)?.text ? undefined : value }, TYPING_PAUSE_MS);
};
/** Among many seeds, this is the first. */
const chooseSeed = (seed) => change({ seed, first: view() === 'seeds' ? undefined : state.first });
byId('seed').onchange = ({ target }) => chooseSeed(target.value.trim() || undefined);
for (const name of ['seeds', 'from', 'until', 'nodes']) {
  byId(name).onchange = ({ target }) => change({ [name]: target.value.trim() || undefined });
}
byId('past').onchange = ({ target }) => change({ past: target.checked ? 'yes' : undefined });
byId('next-seed').onclick = () => {
  const number = (id) => BigInt(/^\d+$/.test(byId(id).value) ? byId(id).value : 0);
  chooseSeed(String(BigInt.asUintN(64, number('seed') + (view() === 'seeds' ? number('seeds') : 1n))));
};
byId('pin').onclick = () => (state.pin ? discard('The pinned run is removed.', { pin: undefined }) : pin());
byId('share').onclick = async ({ target }) => copyText(target, new URL(`#${await writeAddress(snapshot())}`, location.href).href);
byId('status').onclick = revealResult;
byId('to-panel').onclick = () => byId('panel').scrollIntoView();
byId('open-scenarios').onclick = () => {
  const choice = (name) => ({ ...library.scenarios.get(name), choose: () => navigate({ scenario: name }) });
  openPicker(`Search ${library.scenarios.size} scenarios`, library.groups.map(([heading, names]) => [heading, names.map(choice)]));
};
byId('open-lessons').onclick = () => {
  const choice = ({ name, title, summary }) => ({ name: title, summary, choose: () => openLesson(name, 1) });
  openPicker('Search the lessons', [['Predict, run, change, explain', library.lessons.map(choice)]]);
};
byId('widen').onclick = ({ target }) => { target.ariaPressed = byId('main').classList.toggle('widened'); };
addEventListener('keydown', (event) => {
  if (event.key !== 'z' || !(event.ctrlKey || event.metaKey)) return;
  if (byId('restore')) restore();
  else if (event.target.matches('input, textarea')) return;
  else undo();
  event.preventDefault();
});
keepFocus(() => byId('current').querySelector('.stage') ?? document.querySelector(`${byId('toolbar').hidden ? '#panel' : '#view'}-tabs [aria-selected=true]`));
addEventListener('popstate', openAddress);
await openAddress();
watchFiles?.(async () => {
  const before = library.scenarios.get(state.scenario)?.text;
  Object.assign(library, arrange(await fetchLibrary()), { saves: (library.saves ?? 0) + 1 });
  const after = library.scenarios.get(state.scenario)?.text;
  change({ text: state.text === after ? undefined : state.text });
  if (state.text !== undefined && after !== before) {
    showNotice('The file was saved, but the page runs the text that you edited here. Remove "edited text" to run the file.');
  }
}).catch(() => showNotice('The command has ended. Start it again, and open its new address.'));
