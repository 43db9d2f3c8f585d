// Owns a worker, and replaces it to cancel a run or to recover from a panic.

/** WebAssembly memory never shrinks, so a worker that has grown beyond this is replaced. */
const KEPT_MEMORY_BYTES_MAX = 256 << 20;

export class Simulator {
  #module;
  #worker;
  #isBusy = false;

  constructor(module) {
    this.#module = module;
  }

  /** Cancels the previous request. The last message that `receive` gets is of the kind `done` or `crash`. */
  ask(request, receive) {
    this.cancel();
    this.#isBusy = true;
    this.#worker ??= new Worker('worker.js');
    let panic;
    const crash = (message) => {
      this.#discardWorker();
      receive({ kind: 'crash', message });
    };
    this.#worker.onerror = () => crash('The browser could not start the simulator. Reload the page.');
    this.#worker.onmessage = ({ data: message }) => {
      if (message.kind === 'panic') {
        panic = message.message;
      } else if (message.kind === 'trap') {
        crash(panic ?? `The run probably needs more memory than a page may have (${message.message}). Try fewer nodes or a shorter run.`);
      } else {
        if (message.kind === 'done') this.#isBusy = false;
        if (message.memoryBytes > KEPT_MEMORY_BYTES_MAX) this.#discardWorker();
        receive(message);
      }
    };
    this.#worker.postMessage({ module: this.#module, request });
  }

  cancel() {
    if (this.#isBusy) this.#discardWorker();
  }

  #discardWorker() {
    this.#worker.onmessage = this.#worker.onerror = null;
    this.#worker.terminate();
    this.#worker = undefined;
    this.#isBusy = false;
  }
}
