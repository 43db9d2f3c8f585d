// One result on the page. A pane runs what its state and view need, collects the simulator's messages, and draws them.

import { Simulator, loadTexts } from './backend.js';
import { element, fill, showNotice } from './dom.js';
import { problemsBox, resultParts, verdictBanner } from './result.js';
import { seedGrid } from './seeds.js';
import { timeOf } from './steering.js';
import { formatTime } from './viewer/time.js';
import { Viewer } from './viewer/viewer.js';

export const DEFAULT_SEED_COUNT = '200';

export class Pane {
  /** The messages of the current request, by kind. */
  result;
  #node;
  #simulator = new Simulator();
  #library;
  #events;
  #view;
  #omitsSteering;
  #requestKey;
  #finished = new Map();
  #frame;
  /** The time to which a mark leads, until a viewer is there to show it. */
  #wantedTime;
  /** Identifies the state's single run, apart from its text and its steering. A viewer keeps its view as long as this is the same. */
  #runKey;
  /** The view that the address has asked for, with the key of its run, until a viewer is there to show it. */
  #wantedView;
  /** The viewer, the result that it shows, and the key of that run. */
  #shown;
  /** These answer the questions about a result. A simulator cancels its previous request, so states have their own. */
  #helpers = [new Simulator(), new Simulator()];
  #activity = element('div.activity', element('progress', { 'aria-label': 'Progress' }), element('span'),
    element('button.small', { onclick: () => this.#stop() }, 'Stop'));
  #content = element('div.content');

  /** `events` has `changed(message)`, `moved()`, `restart()`, `openSeed(seed)`, `openDiagram(fields)`, `caption(result)` and `extras(result)`, and may have `steer(intervention)`. */
  constructor(node, library, events) {
    this.#node = fill(node, this.#activity, this.#content);
    this.#library = library;
    this.#events = events;
  }

  /** The fields of the viewer's view, also while another tab is open. */
  get viewerView() {
    if (!this.#runKey) return undefined;
    if (this.#shown?.key === this.#runKey) return this.#shown.viewer.view;
    return this.#wantedView?.key === this.#runKey ? this.#wantedView.view : undefined;
  }

  /** `saves` counts the changes of the user's files. A pane without it keeps its result when they change. */
  show(state, view, saves) {
    const { scenario, set, steer = [], seed, from, until, nodes, past } = state;
    const builtIn = this.#library.scenarios.get(scenario);
    const text = state.text ?? builtIn.text;
    const edited = state.text !== undefined && state.text !== builtIn?.text;
    const selection = view === 'seeds' ? { seed: state.first ?? seed, seeds: state.seeds ?? DEFAULT_SEED_COUNT, steer: [] } : { from, until, nodes, past };
    const request = { scenario, text, edited, set, steer, seed, ...selection, saves };
    const [key, runKey] = [request, { scenario, set, seed, from, until, nodes, past }].map((fields) => JSON.stringify(fields));
    if (!this.#runKey) this.#wantedView = { key: runKey, view: state.viewer };
    this.#runKey = runKey;
    this.#view = view;
    this.#omitsSteering = request.steer.length < steer.length;
    if (key === this.#requestKey) return this.#showKnown();
    this.#requestKey = key;
    const known = this.#finished.get(view === 'seeds');
    if (known?.keys.includes(key)) {
      this.#simulator.cancel();
      this.result = known.result;
      return this.#showKnown();
    }
    const result = this.result = { isRunning: true, request, seedVerdicts: [] };
    const receive = (message) => {
      if (message.kind === 'seed') result.seedVerdicts.push(message);
      else result[message.kind] = message;
      result.isRunning = !result.done && !result.crash;
      // The last run of one seed and the last of many are kept, so that switching views repeats neither.
      // A later request may spell out the scenario's own seed.
      if (result.done) this.#finished.set('seeds' in request, { keys: [key, JSON.stringify({ ...request, seed: result.scenario?.seed ?? request.seed })], result });
      if (message.kind !== 'seed') this.#events.changed(message);
      this.#frame ??= requestAnimationFrame(() => this.draw());
    };
    if (builtIn && builtIn.text === undefined) this.#loadTextsAndRestart(builtIn.protocol, receive);
    else this.#simulator.ask({ ...request, files: this.#library.files }, receive, builtIn?.protocol);
    this.draw();
  }

  async #loadTextsAndRestart(protocol, receive) {
    const { result } = this;
    this.#simulator.cancel();
    this.#requestKey = undefined;
    const error = await loadTexts(this.#library, protocol).catch((error) => error);
    if (result !== this.result || result.isStopped) return;
    if (error) receive({ kind: 'crash', message: `The scenario could not be loaded (${error.message}). Check the connection, or reload the page.` });
    else this.#events.restart();
  }

  #showKnown() {
    [this.result.scenario, this.result.problems].filter(Boolean).forEach(this.#events.changed);
    this.draw();
  }

  /** Shows `placeholder` instead of a result. */
  clear(placeholder) {
    this.#simulator.cancel();
    this.result = this.#requestKey = this.#runKey = this.#shown = undefined;
    this.#node.dataset.state = 'empty';
    fill(this.#content, placeholder);
  }

  #stop() {
    this.#simulator.cancel();
    Object.assign(this.result, { isRunning: false, isStopped: true });
    this.#requestKey = undefined;
    this.#events.changed({ kind: 'stopped' });
    this.draw();
  }

  draw() {
    cancelAnimationFrame(this.#frame);
    this.#frame = undefined;
    const result = this.result;
    if (!result) return;
    const parts = this.#parts(result);
    // Until a new result arrives, the previous one stays on the page, dimmed, so that sliders do not make the page jump.
    this.#node.dataset.state = !result.isRunning ? 'done' : parts ? 'running' : 'stale';
    if (parts) fill(this.#content, this.#events.caption(result), parts);
    if (this.#wantedTime !== undefined && !result.isRunning) {
      if (this.#shown?.viewer.run.hasMoment(this.#wantedTime)) this.#shown.viewer.reveal(this.#wantedTime);
      this.#wantedTime = undefined;
    }
    const [progress, label] = this.#activity.children;
    if (result.request.seeds && result.scenario) {
      Object.assign(progress, { max: Number(result.request.seeds) || 1, value: result.seedVerdicts.length });
      label.textContent = `${result.seedVerdicts.length} of ${result.request.seeds} seeds`;
    } else {
      progress.removeAttribute('value');
      label.textContent = result.run ? 'Drawing' : result.scenario ? 'Running' : 'Loading';
    }
  }

  /** Records another part of the run if the trace lacks this time. */
  #reveal(time) {
    const { isPartial, start, end } = this.result.diagram?.run ?? {}, isMissing = isPartial && (time < start || time > end);
    const viewer = this.#shown?.viewer;
    if (viewer?.node.isConnected && viewer.run.hasMoment(time)) return viewer.reveal(time);
    this.#wantedTime = time;
    this.#events.openDiagram(isMissing ? { from: `${Math.max(Math.floor(time - (end - start) / 10), 0)}ns`, until: undefined } : {});
  }

  #fetchPart({ request, scenario }, part, statesFrom) {
    return new Promise((resolve, reject) => this.#helpers[Number(part === 'states')].ask({ ...request, part, statesFrom, files: this.#library.files }, ({ kind, content, problems, message }) => {
      if (kind === 'part') resolve(content);
      else if (kind !== 'done') reject(new Error(problems?.[0].text ?? message));
    }, scenario.protocol));
  }

  /** After steering or saving, the viewer stays at its moment. */
  #viewer(result) {
    const { request, scenario, diagram } = result, [previous, key] = [this.#shown, this.#runKey];
    if (previous?.result === result) previous.key = key;
    if (!diagram || previous?.result === result) return previous?.key === key ? previous.viewer.node : undefined;
    // A run that has fallen quiet can still be steered.
    const data = { ...diagram.run, end: diagram.run.isPartial ? diagram.run.end : Math.max(diagram.run.end, scenario.duration - 2) };
    data.roles = data.roles.map((role) => (role.until === diagram.run.end ? { ...role, until: data.end } : role));
    const times = request.steer.map(timeOf);
    let viewer = previous?.key === key && previous.viewer;
    if (viewer) {
      const [before, isNew] = [viewer.run, times.length === previous.result.request.steer.length + 1];
      viewer.replace(data, times, isNew ? Math.max(times.at(-1), viewer.cursor.time) : undefined);
      const changed = isNew && !request.past && viewer.run.firstDifference(before, times.at(-1));
      if (changed) showNotice(`This protocol reads its scenario in advance, so the run already differs at ${formatTime(changed.at)}.`);
    } else {
      const steer = (at, entry) => this.#shown.result === this.result && this.#events.steer(JSON.stringify({ at: `${at}ns`, ...entry }));
      viewer = new Viewer(data, {
        bill: (id) => this.#fetchPart(this.#shown.result, String(id)),
        states: (from) => this.#fetchPart(this.#shown.result, 'states', `${from}ns`),
        steer: this.#events.steer && steer,
        lacks: (time) => this.#reveal(time),
        moved: this.#events.moved,
      }, times);
      viewer.inspector.controls.request.value = scenario.usualRequest;
      viewer.showsNetwork = previous?.viewer.showsNetwork ?? false;
      viewer.node.classList.add('card');
    }
    this.#shown = { viewer, result, key };
    if (this.#wantedView?.key === key && this.#wantedView.view) viewer.view = this.#wantedView.view;
    this.#wantedView = undefined;
    return viewer.node;
  }

  #parts(result) {
    const { steer } = result.request, { undo } = this.#events;
    if (result.problems) {
      const steering = steer.length > 0 && undo && element('p.hint', 'This run is steered, which may be the cause. ', element('button.small', { onclick: undo }, 'Undo'));
      return [problemsBox('The scenario cannot run', result.problems.problems), steering];
    }
    const omission = this.#omitsSteering && element('p.hint', 'Steering belongs to one seed, so these runs are without it.');
    const crash = result.crash && problemsBox('The simulator stopped', [{ text: result.crash.message }], 'The next run starts a fresh one.');
    const report = result.run ?? result.seeds;
    const { openSeed, extras } = this.#events;
    const tools = { viewer: () => this.#viewer(result), fetchPart: (part) => this.#fetchPart(result, part), reveal: (time) => this.#reveal(time), openSeed, undo };
    if (report) return [crash, verdictBanner(result, tools), omission, resultParts(result, this.#view, { ...tools, ...extras(result) })];
    const stopped = result.isStopped
      && element('div.empty', 'Stopped. ', element('button.small', { onclick: this.#events.restart }, 'Run again'));
    const grid = result.seedVerdicts.length > 0 && seedGrid(result, openSeed);
    return crash || stopped || grid ? [crash, stopped, grid] : null;
  }
}
