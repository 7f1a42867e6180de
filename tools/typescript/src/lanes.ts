// Bounds the connections of a client, whose callers can be thousands.

import type { Reply } from "./transport.js";
import { pause } from "./waiting.js";

/** The most reads that are under way to one node, and the most writes. */
const connectionCount = 64;

const unsent = (cause: string): Reply => ({ status: 0, cause, mayHaveRecorded: false });

/** The attempts of one kind to one node. Those beyond the limit wait for their turn. */
export class Lane {
  #busyCount = 0;
  /** Each function hands a connection to an attempt that waits. */
  readonly #waiting = new Set<(turn: true) => void>();
  /** When an attempt has last ended with a response, and when one has ended without. */
  #answered = 0;
  #failed = 0;

  async run(once: () => Promise<Reply>, deadline: number, signal?: AbortSignal): Promise<Reply> {
    const began = performance.now();
    if (this.#busyCount < connectionCount) this.#busyCount += 1;
    else if (!(await this.#turn(deadline, signal))) return unsent("no free connection in time");
    try {
      // Otherwise each of the waiting attempts would find out for itself that a node is frozen.
      if (this.#failed > began && began > this.#answered) {
        return unsent("earlier requests have got no response");
      }
      const reply = await once();
      if (reply.httpStatus) this.#answered = performance.now();
      else if (!signal?.aborted) this.#failed = performance.now();
      return reply;
    } finally {
      const [next] = this.#waiting;
      if (this.#waiting.delete(next)) next(true);
      else this.#busyCount -= 1;
    }
  }

  /** Returns whether a connection was handed over before the deadline or an abort. */
  async #turn(deadline: number, signal?: AbortSignal): Promise<boolean> {
    let wake: (turn: true) => void = () => undefined;
    const turn = new Promise<true>((resolve) => {
      wake = resolve;
    });
    this.#waiting.add(wake);
    // A timer holds at most 2^31 ms.
    await pause(Math.min(deadline - performance.now(), 2 ** 31 - 1), signal, turn);
    return !this.#waiting.delete(wake);
  }
}
