// Applies the filters to a run: what is drawn, and at which steps the viewer stops.

import { TimeScale } from './time.js';

/** @import { Message, Run, Step } from './run.js' */
/** @typedef {{ isSelective: boolean, shortensIdle: boolean, nodes: string, hidden: Set<string>, steeredAt: number[] }} Filters */

/** If the opening period has at most this many steps that change something, it shows all of them, and not only those of the SVG. */
const FEW_STEPS = 150;
const FEW_MESSAGES = 60;
export const STATUS_TYPES = ['crash', 'restart', 'pause', 'resume'];

/** @type {(run: Run, text: string) => import('./run.js').Lane[]} */
function chooseLanes({ data: { lanes, replicas } }, text) {
  const chosen = lanes.filter(({ node, name }) => text.split(',').some((part) => {
    const [, low, high] = part.trim().match(/^n?(\d+)(?:\s*-\s*n?(\d+))?$/) ?? [];
    return part.trim() === name || (node < replicas && Number(low) <= node && node <= Number(high ?? low));
  }));
  return chosen.length ? chosen : lanes;
}

export class Scene {
  /**
   * @param {Run} run
   * @param {Filters} filters
   */
  constructor(run, { isSelective, shortensIdle, nodes, hidden, steeredAt }) {
    const { opening, typicalDelay, facts, roles, start, end } = run.data;
    this.run = run;
    this.steeredAt = steeredAt;
    this.lanes = chooseLanes(run, nodes);
    this.laneOf = new Map(this.lanes.map(({ node }, index) => [node, index]));
    /** @type {(time: number) => boolean} */
    const isInOpening = (time) => opening.from <= time && time <= opening.until;
    const ofSvg = run.messages.filter(({ isOpening }) => isOpening);
    const isCrowded = !steeredAt.length && ofSvg.length > 0 && run.steps.filter(({ at, isTold }) => isTold && isInOpening(at)).length > FEW_STEPS;
    /** @type {(step: Step) => boolean} */
    const matters = ({ at, isTold }) => !isSelective || (isTold && !(isCrowded && isInOpening(at)));
    /** @type {(message: Message) => boolean} */
    this.passes = ({ from, to, kind }) => this.laneOf.has(from) && this.laneOf.has(to) && !hidden.has(kind.name);
    /** @type {(message: Message) => boolean} */
    const hasEffect = ({ sender, receiver }) => matters(receiver ?? sender) || steeredAt.includes(sender.at);
    // The SVG has room to draw idle traffic faintly.
    const dropsIdle = !isCrowded && ofSvg.length > FEW_MESSAGES && ofSvg.some(hasEffect);
    this.messages = run.messages.filter((message) => this.passes(message) && (hasEffect(message) || (message.isOpening && !dropsIdle)));
    this.operations = run.data.operations.filter(({ id, node, from, until }) => this.laneOf.has(node)
      && (!isSelective || !isCrowded || until < opening.from || from > opening.until || (opening.operations?.includes(id) ?? true)));

    const ends = new Set(this.messages.flatMap(({ sender, receiver }) => [sender.index, receiver?.index]));
    const marked = new Set([...run.violations.map(({ step }) => step?.index), ...facts.map(([step]) => step)]);
    /** @type {(step: Step) => boolean} */
    const isVisible = (step) => ends.has(step.index) || marked.has(step.index) || STATUS_TYPES.includes(step.type)
      || steeredAt.includes(step.at) || (matters(step) && !hidden.has(step.input?.kind.name ?? ''));
    this.steps = run.steps.filter((step) => step.node < 0 || (this.laneOf.has(step.node) && isVisible(step)));
    // A message that is lost at its sender needs room too.
    /** @type {(message: Message) => number} */
    this.endOf = ({ loss, endAt, sender }) => (loss && endAt === sender.at ? endAt + typicalDelay : endAt);
    const moments = [...this.steps, ...run.violations].map(({ at }) => at);
    const times = [opening.from, opening.until, ...moments, ...this.messages.map(this.endOf), ...roles.map(({ from }) => from)];
    const limit = shortensIdle ? Math.max(typicalDelay, 1) : Infinity;
    this.scale = new TimeScale([start, Math.max(end, start + 1), ...times.filter((time) => start < time && time < end)], limit);
  }
}
