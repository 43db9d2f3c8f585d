// The simulator and the library of the published page. `quorate playground` serves native.js under this name instead.

export { fetchLibrary, loadTexts } from './assets.js';
export { Simulator } from './simulator.js';

/** The files of a published page never change. */
export const watchFiles = undefined;
