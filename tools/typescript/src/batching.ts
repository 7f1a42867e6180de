// Lets concurrent calls of `send` share a request.

import { Unavailable } from "./errors.js";
import type { CallOptions, Nodes } from "./nodes.js";
import type { Operation } from "./operations.js";
import { known, optionHint } from "./options.js";
import { isNodeFetch } from "./repeats.js";
import { asLine, end, type Line, type Outcome, record, request, send } from "./sending.js";
import type { Reply } from "./transport.js";
import { abortOf, onAbort } from "./waiting.js";

/** While so many requests are under way, further calls wait, but at most so long. */
const underWayMax = 2;
const waitMs = 10;
/** The most operations and bytes in a shared request. */
const batchMax = { count: 100, bytes: 16_000 };
/** A node treats the whole request differently if it has one of these. */
const unsharedTypes: unknown[] = ["annotate", "close_period", "define_currency"];

const encoder = new TextEncoder();

/** The bytes that an operation adds to a request, with its comma. */
const sizeOf = ({ json }: Line): number =>
  1 + (/^[ -~]*$/.test(json) ? json.length : encoder.encode(json).length);

const jobs: (() => void)[] = [];
let wakeRunner: () => void;

/**
 * Runs a job in the asynchronous context in which this module was loaded. A dispatcher or a
 * subscriber of Node's fetch may add credentials from an AsyncLocalStorage, and must not find those
 * of one caller for a shared request.
 */
function outsideCallers(job: () => void): void {
  jobs.push(job);
  wakeRunner();
}

(async () => {
  for (;;) {
    await new Promise<void>((resolve) => {
      wakeRunner = resolve;
    });
    for (const job of jobs.splice(0)) job();
  }
})();

/** The calls of one request. They have begun within `waitMs`, so one deadline serves them all. */
class Batch {
  /** The calls that are still in it, each with the function that lets it go on. */
  readonly #callers = new Map<Line, () => void>();
  /** The lines of the attempt that is under way. */
  #sent: Line[] = [];
  readonly #ending = new AbortController();
  readonly #due = performance.now() + waitMs;
  #bytes = "[".length;
  #count = 0;
  #deadline = 0;

  /** `fetch`: the one that was found to add no credentials. */
  constructor(readonly fetch: typeof globalThis.fetch | undefined) {}

  hasRoom(size: number): boolean {
    const isSmall = this.#count < batchMax.count && this.#bytes + size <= batchMax.bytes;
    return isSmall && performance.now() < this.#due && !this.#ending.signal.aborted;
  }

  /** Resolves when the line has its outcome, or else must be sent alone. */
  add(line: Line, size: number, deadline: number, signal?: AbortSignal): Promise<void> {
    this.#count += 1;
    this.#bytes += size;
    this.#deadline = deadline;
    return new Promise((resolve) => {
      const forget = signal && onAbort(signal, () => this.#abort(line, signal));
      this.#callers.set(line, () => {
        forget?.();
        resolve();
      });
    });
  }

  #abort(line: Line, signal: AbortSignal): void {
    line.isInDoubt ||= this.#sent.includes(line);
    end(line, abortOf(signal));
    this.#dismiss(line);
    if (!this.#callers.size) this.#ending.abort();
  }

  #dismiss(line: Line): void {
    this.#callers.get(line)?.();
    this.#callers.delete(line);
  }

  #isFinal(reply: Reply): boolean {
    const mayStayTogether = record(reply, this.#sent);
    for (const line of this.#sent.splice(0)) {
      if (line.outcome || !mayStayTogether) this.#dismiss(line);
    }
    return !this.#callers.size;
  }

  async send(nodes: Nodes): Promise<void> {
    try {
      await nodes.ask({
        request: () => {
          this.#sent = [...this.#callers.keys()];
          return request(this.#sent, "");
        },
        isFinal: (reply) => this.#isFinal(reply),
        signal: this.#ending.signal,
        deadline: this.#deadline,
        fetch: this.fetch,
      });
    } catch (error) {
      // One operation may have caused a refusal. Alone, each call meets only its own error.
      for (const line of this.#callers.keys()) {
        line.isInDoubt ||= this.#sent.includes(line);
        if (error instanceof Unavailable) end(line, new Unavailable(error.message));
        this.#dismiss(line);
      }
    }
  }
}

/** Decides which calls share a request, and when it is sent. */
export class Batcher {
  readonly #nodes: Nodes;
  #underWayCount = 0;
  #waiting?: Batch;
  #timer?: ReturnType<typeof setTimeout>;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  async send(operation: Operation, given: CallOptions): Promise<Outcome> {
    const { signal, entries } = known(
      given as CallOptions & { entries?: boolean },
      ["signal", "entries"],
      optionHint,
    );
    const line = asLine(operation);
    const size = sizeOf(line);
    const deadline = performance.now() + this.#nodes.timeoutMs;
    const mayShare =
      this.#isOn() &&
      entries !== false &&
      !signal?.aborted &&
      size < batchMax.bytes &&
      !unsharedTypes.includes(line.type);
    const isLone = mayShare && !this.#waiting && this.#underWayCount < underWayMax;
    if (isLone) this.#underWayCount += 1;
    else if (mayShare) await this.#batchFor(size).add(line, size, deadline, signal);
    try {
      if (!line.outcome) await send(this.#nodes, [line], { signal, entries, deadline });
    } finally {
      if (isLone) this.#finish();
    }
    return line.outcome as Outcome;
  }

  /** A function for keys, or a wrapper of `fetch`, may add another user's credentials each time. */
  #isOn(): boolean {
    const { batching, key, fetch: own } = this.#nodes.options;
    return batching ?? (typeof key !== "function" && !own && isNodeFetch(globalThis.fetch));
  }

  #batchFor(size: number): Batch {
    if (!this.#waiting?.hasRoom(size)) this.#flush();
    if (!this.#waiting) {
      this.#waiting = new Batch(this.#nodes.options.batching ? undefined : globalThis.fetch);
      this.#timer = setTimeout(() => this.#flush(), waitMs);
    }
    return this.#waiting;
  }

  /** Sends the batch that waits. */
  #flush(): void {
    const batch = this.#waiting;
    if (!batch) return;
    clearTimeout(this.#timer);
    this.#waiting = undefined;
    this.#underWayCount += 1;
    outsideCallers(() => batch.send(this.#nodes).then(() => this.#finish()));
  }

  #finish(): void {
    this.#underWayCount -= 1;
    this.#flush();
  }
}
