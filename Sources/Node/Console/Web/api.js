// Requests to the node that served the page, with the user's key.

import { ambiguity } from "./format.js";

/** @typedef {Record<string, string | number | null | undefined>} Query */

const keyName = "syncpay.key";
const patienceMilliseconds = 12000;

/** An answer with an error, or with the status 0 none at all. */
export class Problem extends Error {
  /** @param {number} status @param {{code?: string, error?: string, source?: string}} body */
  constructor(status, body) {
    super(body.error ?? `The node responded with status ${status}`);
    this.status = status;
    this.body = body;
  }
}

/** The node's time as of its last response. That of a sandbox can be far from the browser's. */
export let nodeTime = new Date();

/** The user. Without authentication, the principal and its rules are null. */
export const identity = {
  principal: /** @type {?string} */ (null),
  rules: /** @type {?string[]} */ (null),
  sandbox: false,
};

/**
 * Keeps a key for this tab, or forgets it.
 * @param {?string} key
 */
export function setKey(key) {
  if (key) sessionStorage.setItem(keyName, key);
  else sessionStorage.removeItem(keyName);
}

export const hasKey = () => sessionStorage.getItem(keyName) !== null;

/**
 * Whether the user has a role: for this account, or without one for any. The node decides; this only
 * hides what it would refuse.
 * @param {string} role @param {string} [account]
 */
export function may(role, account) {
  const covers = (/** @type {string} */ prefix) =>
    account === undefined || account === prefix || account.startsWith(prefix.endsWith("/") ? prefix : `${prefix}/`);
  return identity.rules?.some((rule) => rule === role ||
    (rule.startsWith(`${role}=`) && covers(rule.slice(role.length + 1)))) ?? true;
}

/**
 * The pairs that have a value.
 * @param {Query} query
 */
export function queryText(query) {
  const pairs = Object.entries(query).filter(([, value]) => (value ?? "") !== "");
  const text = pairs.map((pair) => pair.map((part) => encodeURIComponent(String(part))).join("=")).join("&");
  return text && `?${text}`;
}

/**
 * The path of an account. A browser would resolve the names "." and "..", and the node ignores a
 * space at the end.
 * @param {string} name
 */
export const accountPath = (name) => `v1/accounts/${encodeURIComponent(name.replace(/^\.\.?$/, "$& "))}`;

/**
 * @param {string} path @param {Query} query
 * @param {{method?: string, body?: object, signal?: AbortSignal}} options
 * @returns {Promise<string>}
 */
export async function request(path, query = {}, { method = "GET", body, signal } = {}) {
  const key = sessionStorage.getItem(keyName);
  const headers = new Headers(body && { "Content-Type": "application/json" });
  if (key) headers.set("Authorization", `Bearer ${key}`);
  const limit = new AbortController();
  const end = () => limit.abort();
  const timer = setTimeout(end, patienceMilliseconds);
  signal?.addEventListener("abort", end);
  let answer, text;
  try {
    const options = { method, headers, body: JSON.stringify(body), signal: limit.signal };
    answer = await fetch(path + queryText(query), { ...options, cache: "no-store" });
    text = await answer.text();
    nodeTime = new Date(answer.headers.get("Date") ?? nodeTime);
  } catch (error) {
    throw new Problem(0, { error: "The node does not respond" });
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", end);
  }
  if (answer.ok) return text;
  const isJSON = answer.headers.get("Content-Type") === "application/json";
  throw new Problem(answer.status, isJSON ? JSON.parse(text) : {});
}

/** @param {string} path @param {Query} query @param {AbortSignal} [signal] @returns {Promise<any>} */
export const get = async (path, query = {}, signal) => JSON.parse(await request(path, query, { signal }));

/**
 * Null instead of what does not exist, or what the user may not see.
 * @template T @param {Promise<T>} answer @returns {Promise<?T>}
 */
export const optional = (answer) => answer.catch((error) => {
  if (error instanceof Problem && [400, 403, 404].includes(error.status)) return null;
  throw error;
});

/**
 * A page of a list. The node's pages may be short or empty, so it joins a few.
 * @param {"operations" | "accounts"} name @param {Query} query @param {number} limit @param {AbortSignal} [signal]
 * @returns {Promise<any>}
 */
export async function filledPage(name, query, limit, signal) {
  const [doubt] = [query.amount, query.balance_min, query.balance_max].flatMap((typed) => ambiguity(String(typed)) ?? []);
  if (doubt) {
    /** @type {{currencies: {currency: string, decimals: number}[]}} */
    const { currencies } = await get("v1/currencies", {}, signal);
    if (currencies.some((one) => one.currency === query.currency && one.decimals < 3)) throw new Problem(400, { error: doubt });
  }
  const items = [];
  let { cursor } = query;
  for (let count = 0; count < 10 && items.length < limit && (cursor || count === 0); count++) {
    /** @type {any} */
    const page = await get(`v1/${name}`, { ...query, cursor, limit: limit - items.length }, signal);
    items.push(...page[name]);
    cursor = page.next_cursor;
  }
  return { [name]: items, next_cursor: cursor };
}

/**
 * The filter for a text like `order:17` or `order=17`; null for another text.
 * @param {?string} text
 */
export function pairFilter(text) {
  const [, key, value] = /^([^:=]+)[:=]\s*(.+)$/.exec(text ?? "") ?? [];
  return key ? { [`metadata.${key}`]: value } : null;
}

/** @returns {Promise<import("./types.js").Health>} */
export const health = () => get("health").catch((error) => {
  if (error instanceof Problem && "node_id" in error.body) return error.body;
  throw error;
});

/**
 * Repeats some work with a pause, until the signal. A node's failure does not end it.
 * @param {number} milliseconds @param {AbortSignal} signal @param {() => Promise<void>} work
 */
export async function repeat(milliseconds, signal, work) {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, milliseconds));
    if (signal.aborted) return;
    await work().catch((error) => {
      if (!(error instanceof Problem)) throw error;
    });
  }
}
