// The simulator and the library of `quorate playground`, in place of backend.js. All addresses are relative, so they have the secret.

const POLL_INTERVAL_MS = 400;

/** @type {(name: string, options?: RequestInit) => Promise<Response>} */
async function ask(name, options) {
  const response = await fetch(name, options);
  if (!response.ok) throw new Error((await response.text()).trim());
  return response;
}

const fetchVersion = async () => (await ask('version')).text();
let version = '';

export async function fetchLibrary() {
  version = await fetchVersion();
  return (await ask('library.json')).json();
}

/** This library has all texts from the start. */
export const loadTexts = undefined;

/** @type {(saved: () => Promise<void>) => Promise<never>} Calls `saved` after each change of the user's files. Rejects once the server is gone. */
export async function watchFiles(saved) {
  for (;;) {
    await new Promise((later) => { setTimeout(later, POLL_INTERVAL_MS); });
    if (await fetchVersion() !== version) await saved();
  }
}

export class Simulator {
  #running = new AbortController();

  /**
   * Cancels the previous request. The last message that `receive` gets is of the kind `done` or `crash`.
   * @param {object} request
   * @param {(message: { kind: string, message?: string }) => void} receive
   */
  async ask(request, receive) {
    this.cancel();
    const { signal } = this.#running = new AbortController();
    try {
      // Under the page's policy `no-referrer`, some browsers would send the origin "null".
      const { body } = await ask('run', { method: 'POST', body: JSON.stringify(request), referrerPolicy: 'strict-origin', signal });
      const reader = /** @type {NonNullable<typeof body>} */ (body).pipeThrough(new TextDecoderStream()).getReader();
      for (let rest = '', next = await reader.read(); !next.done; next = await reader.read()) {
        const lines = next.value.split('\n');
        lines[0] = rest + lines[0];
        rest = lines.pop() ?? '';
        for (const line of lines) if (line && !signal.aborted) receive(JSON.parse(line));
      }
    } catch (error) {
      if (!signal.aborted) receive({ kind: 'crash', message: `The command did not answer (${error}). Is it still running?` });
    }
  }

  /** Closing the connection ends the run. */
  cancel() {
    this.#running.abort();
  }
}
