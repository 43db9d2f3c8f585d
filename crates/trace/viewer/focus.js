// Pages replace their elements at every step. This keeps the keyboard's focus from falling to the page's body.

/** @param {() => HTMLElement | null} findHome Takes the focus from an element that is gone, unless that lay in a viewer that is still there. */
export function keepFocus(findHome) {
  /** @type {HTMLElement | undefined} */
  let holder;
  /** @type {HTMLElement | null | undefined} */
  let stage;
  /** Whether the holder only stands in, until `findHome` has something better. */
  let isStandIn = false;
  /** @type {(one: HTMLElement | null | undefined) => boolean} */
  const isUsable = (one) => Boolean(one?.checkVisibility() && !one.matches(':disabled'));
  addEventListener('focusin', ({ target }) => {
    holder = target instanceof HTMLElement ? target : undefined;
    stage = holder?.closest('.viewer')?.querySelector('.stage');
    isStandIn = false;
  });
  addEventListener('pointerdown', () => { isStandIn = false; });
  new MutationObserver(() => {
    if (!holder || (isUsable(holder) && !isStandIn)) return;
    const home = isUsable(stage) ? stage : findHome();
    home?.focus({ preventScroll: true });
    isStandIn = !stage;
  }).observe(document.body, { subtree: true, childList: true, attributeFilter: ['hidden', 'disabled', 'data-state'] });
}
