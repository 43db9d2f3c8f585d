// Owns a worker, and replaces it to cancel a run, to recover from a panic, or to run another protocol.

import { loadModule } from './assets.js';

/** WebAssembly memory never shrinks, so a worker that has grown beyond this is replaced. */
const KEPT_MEMORY_BYTES_MAX = 256 << 20;

export class Simulator {
  /** A promise of the module, which has the code of `#protocol` only. */
  #module;
  #protocol;
  /** Whether the module includes the part `rare`. */
  #isComplete = false;
  #worker;
  #isBusy = false;

  /**
   * Cancels the previous request. The last message that `receive` gets is of the kind `done` or `crash`.
   * If a part has to be loaded on the way, the messages `scenario` and `run` may come twice.
   * Only the simulator can tell which protocol a request needs, but a right `likelyProtocol` makes the first result come sooner.
   */
  ask(request, receive, likelyProtocol) {
    this.cancel();
    if (!this.#module) this.#load(likelyProtocol);
    this.#isBusy = true;
    const worker = this.#worker ??= new Worker('worker.js');
    let panic;
    const crash = (message) => {
      this.#discardWorker();
      receive({ kind: 'crash', message });
    };
    const failToLoad = (reason) => {
      if (worker !== this.#worker) return;
      this.#module = undefined;
      crash(`The simulator could not be loaded (${reason}). Check the connection, or reload the page.`);
    };
    worker.onerror = () => failToLoad('worker.js did not start');
    const handle = (message) => {
      if (message.kind === 'needs') {
        this.#load(message.protocol);
        this.ask(request, receive);
      } else if (message.kind === 'panic') {
        panic = message.message;
      } else if (message.kind === 'trap' && panic === undefined && !this.#isComplete) {
        this.#isComplete = true;
        this.#load(this.#protocol);
        this.ask(request, receive);
      } else if (message.kind === 'trap') {
        crash(panic ?? `The run probably needs more memory than a page may have (${message.message}). Try fewer nodes or a shorter run.`);
      } else {
        if (message.kind === 'done') this.#isBusy = false;
        if (message.memoryBytes > KEPT_MEMORY_BYTES_MAX) this.#discardWorker();
        receive(message);
      }
    };
    worker.onmessage = ({ data: messages }) => messages.forEach(handle);
    const loaded = this.#protocol ?? '';
    this.#module.then((module) => worker.postMessage({ module, request: { ...request, loaded } }), (error) => failToLoad(error.message));
  }

  cancel() {
    if (this.#isBusy) this.#discardWorker();
  }

  #load(protocol) {
    this.#protocol = protocol;
    this.#module = loadModule(protocol, this.#isComplete);
  }

  #discardWorker() {
    this.#worker.onmessage = this.#worker.onerror = null;
    this.#worker.terminate();
    this.#worker = undefined;
    this.#isBusy = false;
  }
}
