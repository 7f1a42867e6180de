// The nodes of one cluster, and the tries of a request.

import { list, object } from "./answers.js";
import { Refused, Unavailable } from "./errors.js";
import { Lane } from "./lanes.js";
import { known } from "./options.js";
import { attempt, isLasting, type Reply } from "./transport.js";
import { pause, requireLive } from "./waiting.js";

export interface ClientOptions {
  /** The time for one call, with all its tries. By default 10 seconds. */
  timeoutMs?: number;
  /** An API key or a token, or a function that returns a fresh one. */
  key?: string | (() => string | Promise<string>);
  /** Sends the requests, for example with a client's certificate or a `traceparent`. */
  fetch?: typeof fetch;
  /**
   * Whether concurrent calls of `send` share requests. By default they do, unless their credentials
   * can differ: with a function as `key`, or with any other `fetch` than Node's own.
   */
  batching?: boolean;
}

export interface CallOptions {
  /** Ends the call early, with `Unavailable` or `InDoubt`. Its reason is their `cause`. */
  signal?: AbortSignal;
}

interface Question extends CallOptions {
  /** The request of the next try. */
  request: () => { path: string; body?: string };
  isFinal: (reply: Reply) => boolean;
  /** How long a node may wait before it answers. */
  waitMs?: number;
  /** Whether another ledger at all addresses is a refusal. */
  refusesOthers?: boolean;
  /** The time of `performance.now()` at which the call ends, if it has begun earlier. */
  deadline?: number;
  /** Sends all tries, even if the global `fetch` is replaced meanwhile. */
  fetch?: typeof fetch;
}

/** Times of `performance.now()`. */
interface Span {
  began: number;
  deadline: number;
}

/** A little more than a node takes to say that an outcome is unknown. */
const tryMs = 4000;
/** So long may aborted calls wait for a node in vain, before it is checked, and then demoted. */
const patienceMs = { request: 500, check: 2000 };
const membersPath = "/v1/members";

const isLoopback = (url: string): boolean =>
  /^(localhost\.?|127(\.\d+){3}|\[::1\])$/.test(new URL(url).hostname);
const isSecure = (url: string): boolean => url.startsWith("https:");

function nodeUrl(text: string): string {
  const url = (text.includes("://") ? text : `http://${text}`).replace(/\/+$/, "");
  if (/^https?:\/\/[^@?#\s]+$/.test(url)) {
    try {
      return new URL(url).href.replace(/\/$/, "");
    } catch {}
  }
  // The text may have a password.
  throw new TypeError(`${text.replace(/^.*@/s, "")} is not a node's URL; write http://HOST:PORT`);
}

/** Without a scheme it is HTTPS if the key would leave the host. */
function seedUrl(text: string, hasKey: boolean): string {
  const url = nodeUrl(text);
  return !text.includes("://") && hasKey && !isLoopback(url) ? nodeUrl(`https://${text}`) : url;
}

function authorization(key: string): string {
  // A key from a file ends with a line break. Errors of fetch would quote the header.
  if (/^[!-~]+$/.test(key.trim())) return `Bearer ${key.trim()}`;
  throw new TypeError("the key has a space, or a character that is not ASCII");
}

/** Finds the members, and sends nothing to an address before it has shown its cluster. */
export class Nodes {
  readonly options: ClientOptions;
  readonly timeoutMs: number;
  #urls: string[];
  readonly #isSecret: boolean;
  /** Whether the key may go to other hosts without TLS. */
  readonly #mayBePlain: boolean;
  readonly #confirmed = new Set<string>();
  readonly #memberKeys = new Set<unknown>();
  /** How long aborted calls have waited for each node since its last reply, and until when. */
  readonly #unanswered = new Map<string, { waitedMs: number; until: number }>();
  readonly #lanes = new Map<string, Lane>();
  /** Requests name it, and a node of another ledger refuses them. */
  #ledger?: string;

  constructor(seeds: readonly string[], options: ClientOptions) {
    this.#urls = seeds.map((seed) => seedUrl(seed, Boolean(options.key)));
    if (!seeds.length) throw new TypeError("give the URL of at least one node");
    if (!((options.timeoutMs ?? 1) > 0)) throw new RangeError("timeoutMs must be more than 0");
    if (options.key && typeof options.key === "string") authorization(options.key);
    if (!["boolean", "undefined"].includes(typeof options.batching)) {
      throw new TypeError("batching is true or false");
    }
    this.options = known(options, ["timeoutMs", "key", "fetch", "batching"]);
    this.timeoutMs = this.options.timeoutMs ?? 10_000;
    this.#isSecret = this.#urls.some(isSecure);
    this.#mayBePlain = !options.key || seeds.some((seed) => seed.startsWith("http://"));
  }

  async #try(url: string, question: Question, { began, deadline }: Span): Promise<Reply> {
    const { key: given, fetch: send = question.fetch ?? fetch } = this.options;
    const headers: Record<string, string> = { "Content-Type": "application/json" };
    // Later tries wait longer, so that a slow answer arrives.
    const limitMs = Math.max(tryMs, performance.now() - began);
    try {
      let key = given;
      if (typeof key === "function") {
        const made = Promise.resolve(key()).then((text) => text ?? "");
        key = await pause(Math.min(limitMs, deadline - performance.now()), question.signal, made);
        if (key === undefined) throw new Error("its function has not returned in time");
      }
      if (key && (isSecure(url) || !this.#isSecret)) headers.Authorization = authorization(key);
    } catch (error) {
      // If this were thrown, the caller would not learn that an earlier try is in doubt.
      return { status: 0, cause: `there is no key: ${error}`, mayHaveRecorded: false };
    }
    if (this.#ledger) headers["Syncpay-Ledger"] = this.#ledger;
    const { path, body } = question.request();
    const silenceMs = limitMs + (question.waitMs ?? 0);
    const { signal } = question;
    const once = async (): Promise<Reply> => {
      const sent = performance.now();
      const reply = await attempt(send, {
        url: url + path,
        headers,
        body,
        silenceMs,
        deadline,
        signal,
      });
      if (signal?.aborted && !reply.httpStatus) this.#noteAborted(url, sent, path);
      else this.#unanswered.set(url, { waitedMs: 0, until: performance.now() });
      return reply;
    };
    if (question.waitMs) return once();
    // Reads have their own lane, so that slow ones leave connections for payments.
    const name = `${body !== undefined || path === membersPath} ${url}`;
    const lane = this.#lanes.get(name) ?? new Lane();
    this.#lanes.set(name, lane);
    return lane.run(once, deadline, signal);
  }

  /** A node that has failed is asked last from now on, and may be another node by then. */
  #demote(url: string): void {
    this.#urls = [...this.#urls.filter((other) => other !== url), url];
    this.#confirmed.clear();
  }

  /**
   * An aborted call says nothing about a node, but all callers' deadlines may be too short to find
   * it frozen. So after a long silence, the next call first asks for the members, which a node
   * answers at once. The node is demoted only if that stays unanswered too.
   */
  #noteAborted(url: string, sent: number, path: string): void {
    const until = performance.now();
    const known = this.#unanswered.get(url) ?? { waitedMs: 0, until: sent };
    const waitedMs = known.waitedMs + until - Math.max(sent, known.until);
    const isPatient = waitedMs < patienceMs[path === membersPath ? "check" : "request"];
    this.#unanswered.set(url, { waitedMs: isPatient ? waitedMs : 0, until });
    if (isPatient) return;
    this.#confirmed.delete(url);
    if (path === membersPath) this.#demote(url);
  }

  /** Learns the members from a node. Returns the failure if it is none of this cluster. */
  async #confirm(url: string, question: Question, span: Span): Promise<Reply | undefined> {
    const request = () => ({ path: membersPath });
    const reply = await this.#try(url, { ...question, request, waitMs: 0 }, span);
    const failure = (cause: string): Reply => ({ status: 0, cause, mayHaveRecorded: false });
    if (reply.status !== 200) return { ...reply, mayHaveRecorded: false };
    try {
      const { ledger, members: all } = object(reply.body);
      const members = list(object)(all);
      const keys = members.map((member) => member.public_key).filter(Boolean);
      const isKnown = ledger !== undefined && ledger === this.#ledger;
      if (!isKnown && this.#memberKeys.size && !keys.some((key) => this.#memberKeys.has(key))) {
        return failure("it belongs to another cluster");
      }
      for (const key of keys) this.#memberKeys.add(key);
      if (typeof ledger === "string") this.#ledger ??= ledger;
      // A cluster has no ledger at its very start.
      if (this.#ledger) this.#confirmed.add(url);
      for (const { client } of members) {
        const found = client ? nodeUrl(String(client)) : url;
        const mayBePlain = this.#mayBePlain || isLoopback(found);
        const isSafe = isSecure(found) || (mayBePlain && !this.#isSecret);
        const isReachable = isLoopback(url) || !isLoopback(found);
        if (!this.#urls.includes(found) && isSafe && isReachable) this.#urls.push(found);
      }
      return undefined;
    } catch {
      return failure("no syncpay node responds there");
    }
  }

  /** Asks one node after the other, until a reply is final. Throws Refused or Unavailable. */
  async ask(question: Question): Promise<void> {
    const { signal } = question;
    const began = performance.now();
    const deadline = question.deadline ?? began + this.timeoutMs + (question.waitMs ?? 0);
    const causes = new Map<string, string>();
    for (let pauseMs = 50; ; pauseMs *= 2) {
      const asked = new Set<string>();
      const next = (): string | undefined => this.#urls.find((url) => !asked.has(url));
      let [restMs, isOtherLedger] = [pauseMs, question.refusesOthers];
      for (let url = next(); url; url = next()) {
        asked.add(url);
        requireLive(signal);
        if (performance.now() >= deadline) {
          throw new Unavailable([...causes].map((cause) => cause.join(": ")).join("; "));
        }
        const failure = this.#confirmed.has(url)
          ? undefined
          : await this.#confirm(url, question, { began, deadline });
        const reply = failure ?? (await this.#try(url, question, { began, deadline }));
        if (question.isFinal(reply)) return;
        if (isLasting(reply)) throw reply.problem;
        causes.set(url, reply.cause);
        if (!signal?.aborted) this.#demote(url);
        restMs = Math.max(restMs, reply.retryAfterMs ?? 0);
        isOtherLedger &&= reply.problem?.code === "other_ledger";
      }
      if (isOtherLedger) {
        throw new Refused(421, "other_ledger", "Another cluster is at the nodes' addresses");
      }
      const drawn = Math.min(restMs, 1000) * (0.5 + Math.random() / 2);
      await pause(Math.min(drawn, deadline - performance.now()), signal);
    }
  }
}
