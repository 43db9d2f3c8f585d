// Turns the pointer and the wheel into taps, panning and zooming. Positions are pixels within the element.

/**
 * @param {HTMLElement} stage
 * @param {{ tap(x: number, y: number): void, hover(x: number, y: number): void, pan(pixels: number): void, zoom(factor: number, x: number): void }} actions
 */
export function listenForGestures(stage, { tap, hover, pan, zoom }) {
  /** @type {{ x: number, hasMoved: boolean } | undefined} */
  let drag;
  stage.onpointerdown = ({ offsetX, pointerId, button: pressed }) => {
    if (pressed !== 0) return;
    drag = { x: offsetX, hasMoved: false };
    stage.setPointerCapture(pointerId);
  };
  stage.onpointermove = ({ offsetX, offsetY }) => {
    if (!drag) {
      hover(offsetX, offsetY);
    } else if (drag.hasMoved || Math.abs(offsetX - drag.x) > 4) {
      pan(drag.x - offsetX);
      drag = { x: offsetX, hasMoved: true };
    }
  };
  stage.onpointerup = ({ offsetX, offsetY }) => {
    if (drag && !drag.hasMoved) tap(offsetX, offsetY);
    drag = undefined;
  };
  stage.onpointercancel = () => { drag = undefined; };
  // The plain wheel keeps scrolling the page. Pinching a touchpad counts as the wheel with Ctrl.
  stage.addEventListener('wheel', (event) => {
    const { ctrlKey, metaKey, shiftKey, deltaX, deltaY, offsetX } = event;
    if (ctrlKey || metaKey) zoom(Math.exp(deltaY * 0.004), offsetX);
    else if (shiftKey || Math.abs(deltaX) > Math.abs(deltaY)) pan(deltaX || deltaY);
    else return;
    event.preventDefault();
  }, { passive: false });
}
