// Keeps the page's state in the browser's history. Writing an address takes a moment, so the writes wait in a queue.

import { readAddress, writeAddress } from './address.js';

/** @import { State } from './address.js' */

/** Safari refuses more than 100 changes of the address in ten seconds. */
const ADDRESS_PAUSE_MS = 150;
const STORAGE_KEY = `state ${location.pathname}`;

export class StateHistory {
  #snapshot;
  #queue = Promise.resolve();
  #timer = 0;
  /** @type {{ hash: string } | undefined} The entry that the state belongs to. Unset while one is being read. */
  #entry;

  /** @param {() => State} snapshot Gives the whole state. */
  constructor(snapshot) {
    this.#snapshot = snapshot;
    addEventListener('pagehide', () => this.#store());
  }

  /** The state of the current entry. Rejects if its address is damaged. */
  async read() {
    this.#entry = undefined;
    const { hash } = location;
    try {
      return takeStored(hash) ?? await readAddress(hash);
    } finally {
      this.#entry = { hash };
    }
  }

  /** Brings the address up to date soon, also while changes keep coming. */
  update() {
    if (this.#timer) return;
    this.#timer = setTimeout(() => {
      this.#timer = 0;
      this.#write();
    }, ADDRESS_PAUSE_MS);
  }

  /** Leaves the present state behind, for Back. */
  push() {
    this.#write(() => history.pushState(null, '', location.href));
  }

  back() {
    this.#write(() => history.back());
  }

  /** @param {() => void} [afterwards] */
  #write(afterwards) {
    const entry = this.#entry;
    if (!entry) return;
    const fragment = writeAddress(this.#snapshot());
    this.#queue = this.#queue.then(async () => {
      const address = `#${await fragment}`;
      // The user has gone to another entry meanwhile.
      if (entry !== this.#entry || entry.hash !== location.hash) return;
      if (address !== location.hash) history.replaceState(null, '', address);
      entry.hash = location.hash;
      afterwards?.();
    }).catch(reportError);
  }

  /** A page that is being left has no time to write its address. */
  #store() {
    try {
      if (this.#entry) sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ hash: this.#entry.hash, state: this.#snapshot() }));
    } catch {
      // Without room or permission to store, the address lacks at most the last pause.
    }
  }
}

let isFirstRead = true;

/** @type {(hash: string) => State | undefined} The state in which this page was left, if the user has reloaded it or come back to it. */
function takeStored(hash) {
  if (!isFirstRead) return undefined;
  isFirstRead = false;
  try {
    const stored = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? 'null');
    const [{ type }] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType('navigation'));
    // The address may still have changed after the reload had begun.
    return type === 'reload' || (type === 'back_forward' && stored?.hash === hash) ? stored?.state : undefined;
  } catch {
    return undefined;
  }
}
