// Shows a lesson, one exercise at a time. course.js converts docs/course/*.md into the trees that are drawn here.

import { element, fill } from './dom.js';

/** `actions` has `run(fields)` and `open(lessonName, step)`. Steps count from 1. */
export function showLesson(node, lessons, lesson, step, actions) {
  const draw = (tree) => {
    if (typeof tree === 'string') return tree;
    const { tag, children = [] } = tree;
    if (tag === 'command') {
      const label = tree.fields.view === 'diagram' ? 'Draw' : 'Run';
      const onclick = ({ currentTarget }) => {
        node.querySelector('.example.last')?.classList.remove('last');
        currentTarget.parentElement.classList.add('last');
        actions.run(tree.fields);
      };
      return element('div.example', element('code', tree.text), element('button.primary', { onclick, 'aria-label': `${label}: ${tree.text}` }, label));
    }
    if (tag === 'lesson') return element('button.link', { onclick: () => actions.open(tree.name, 1) }, children.map(draw));
    if (tag === 'phase') return element(`h3.phase.${tree.name.toLowerCase()}`, tree.name);
    return element(tag, children.map(draw));
  };
  const next = lessons[lessons.indexOf(lesson) + 1];
  const link = (selector, label, name, target) => element(selector, { onclick: () => actions.open(name, target) }, label);
  const { title, blocks } = lesson.steps[step - 1];
  fill(node,
    step === 1 && lesson.introduction.map(draw),
    element('h2', { tabindex: -1 }, title, element('small', `${step} of ${lesson.steps.length}`)),
    blocks.map(draw),
    element('div.lesson-steps',
      step > 1 && link('button', 'Back', lesson.name, step - 1),
      step < lesson.steps.length
        ? link('button.primary', `Next: ${lesson.steps[step].title}`, lesson.name, step + 1)
        : next && link('button.primary', next.title, next.name, 1)));
}
