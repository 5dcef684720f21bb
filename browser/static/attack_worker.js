// This module talks to the web worker that runs a student's code for the board (browser/runtime/attack.py).

/**
 * @typedef {object} Connection
 * @property {(news: string) => void} tell
 * @property {() => void} stop
 *
 * @typedef {{reply?: string, failed?: string, status?: number}} News
 * @typedef {{run: (order: object, hear: (news: News) => void) => Promise<Connection>}} Python see python.js
 */

// Python stops most endless loops itself, by counting lines. These limits are for the others, such as a loop that catches
// every exception. They are seconds for which the student watches one request run, and allow for a slow phone.
const LIMITS_S = { load: 120, search: 180, position: 60 };
export const TOO_LONG = "Running your code took too long, so it was stopped.";

/**
 * Calls a function when the page has been in sight for so many seconds. A browser may freeze the worker of a hidden tab,
 * and a device may sleep, so this counts the ticks of a timer and reads no clock.
 * @param {number} seconds
 * @param {() => void} onEnd
 * @returns {number} the timer, for `clearInterval`
 */
export function afterVisibleSeconds(seconds, onEnd) {
  let left = seconds;
  return setInterval(() => {
    if (!document.hidden && --left === 0) onEnd();
  }, 1000);
}

export class AttackWorker {
  #python;
  /** @type {Promise<Connection> | null} */
  #connection = null;
  /** @type {{resolve: (result: unknown) => void, reject: (error: Error) => void} | null} */
  #waiting = null;
  /** @type {Promise<unknown>} */
  #queue = Promise.resolve();

  /** @param {Python} python */
  constructor(python) {
    this.#python = python;
  }

  /** Whether Python is still busy with a request. */
  get isBusy() {
    return this.#waiting !== null;
  }

  /**
   * Calls a method of `Attack` after all earlier calls have ended, and starts Python if necessary.
   * @param {keyof typeof LIMITS_S} method
   * @param {unknown[]} given
   * @returns {Promise<any>} rejects with a sentence for the student
   */
  call(method, ...given) {
    const result = this.#queue.then(async () => {
      const connection = await (this.#connection ??= this.#connect());
      const timer = afterVisibleSeconds(LIMITS_S[method], () => this.stop(TOO_LONG));
      connection.tell(JSON.stringify([method, ...given]));
      return this.#nextReply().finally(() => clearInterval(timer));
    });
    this.#queue = result.catch(() => {}); // the caller gets the error
    return result;
  }

  /**
   * Ends Python at once, whatever it does. The next call starts it again, without any code.
   * @param {string} reason the error of the call that is waiting
   */
  stop(reason) {
    this.#connection?.then((connection) => connection.stop(), () => {});
    this.#waiting?.reject(new Error(reason));
    this.#connection = this.#waiting = null;
  }

  #nextReply() {
    return new Promise((resolve, reject) => (this.#waiting = { resolve, reject }));
  }

  async #connect() {
    const ready = this.#nextReply();
    const own = this.#waiting;
    const started = this.#python.run({ act: "browser.runtime.attack:serve", given: [] }, (news) => {
      if (isCurrent) this.#hear(news);
    });
    let isCurrent = true;
    try {
      return (await Promise.all([started, ready]))[0];
    } catch (error) {
      isCurrent = false;
      started.then((connection) => connection.stop(), () => {});
      if (this.#waiting === own) this.#connection = this.#waiting = null;
      throw error;
    }
  }

  /** @param {News} news */
  #hear({ reply, failed, status }) {
    if (failed !== undefined || status !== undefined) {
      this.stop(`Python has stopped: ${failed?.trim().split("\n").at(-1) ?? "your code has ended it"}`);
    } else if (reply !== undefined) {
      const [{ result, error }, waiting] = [JSON.parse(reply), this.#waiting];
      this.#waiting = null;
      if (error) waiting?.reject(new Error(error));
      else waiting?.resolve(result);
    }
  }
}
