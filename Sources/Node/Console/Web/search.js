// The search box, and the view of what it finds. One find leads straight to its view.

import { Problem, filledPage, get, may, optional, pairFilter } from "./api.js";
import { accountLink, address, banner, card, fill, given, h, heading, link, money, note, table } from "./dom.js";
import { readOrder } from "./lineage.js";
import { item } from "./steps.js";

/** @typedef {import("./types.js").Account} Account */
/** @typedef {import("./types.js").Operation} Operation */

const shownCount = 20;

/**
 * The accounts whose names begin with a text, and then those that contain it.
 * @param {string} text @param {number} limit @param {AbortSignal} signal @returns {Promise<Account[]>}
 */
async function named(text, limit, signal) {
  if (!may("read:balance")) return [];
  /** @type {Account[]} */
  const first = (await optional(filledPage("accounts", { prefix: text }, limit, signal)))?.accounts ?? [];
  /** @type {Account[]} */
  const more = first.length < limit && (await optional(filledPage("accounts", { containing: text }, limit, signal)))?.accounts || [];
  return [...first, ...more.filter(({ account }) => !account.startsWith(text))].slice(0, limit);
}

/**
 * Lists accounts below the search box while the user types. The arrow keys lead through them.
 * @param {HTMLElement} form
 */
export function suggest(form) {
  const [box, list] = [/** @type {HTMLInputElement} */ (form.children[0]), form.children[1]];
  let typing = new AbortController();
  function close() {
    typing.abort();
    fill(list);
  }
  box.addEventListener("input", async () => {
    typing.abort();
    const [{ signal }, text] = [typing = new AbortController(), box.value.trim()];
    await new Promise((resolve) => setTimeout(resolve, 150));
    const found = text && !signal.aborted ? await named(text, 8, signal).catch(() => []) : [];
    if (signal.aborted) return;
    fill(list, ...found.map(({ account, currency, balance }) =>
      h("li", {}, h("a", { href: address("account", { name: account, currency }) }, given(account), money(balance, currency)))));
  });
  form.addEventListener("keydown", (event) => {
    const stops = [box, ...list.querySelectorAll("a")];
    const step = { ArrowDown: 1, ArrowUp: stops.length - 1 }[event.key];
    if (event.key === "Escape") {
      box.focus();
      close();
    } else if (step) {
      event.preventDefault();
      stops[(stops.findIndex((stop) => stop === event.target) + step) % stops.length].focus();
    }
  });
  form.addEventListener("submit", close);
  addEventListener("click", (event) => { if (event.target !== box) close(); });
  addEventListener("focusin", () => { if (!form.contains(document.activeElement)) close(); });
}

/** @param {string} text @returns {Promise<?Operation>} */
async function eventWith(text) {
  if (!/^#?[1-9][\d,]{0,18}$/.test(text)) return null;
  const sequence = BigInt(text.replace(/\D/g, ""));
  const page = await get("v1/events", { after: String(sequence - 1n), limit: 1 }).catch((error) => { if (error.status !== 409) throw error; });
  return String(page?.events[0]?.event.sequence) === String(sequence) ? page.events[0] : null;
}

/**
 * The address of the one operation or order that all hits are; null if they are not.
 * @param {Operation[]} hits @param {string} text @param {AbortSignal} signal
 */
async function destination(hits, text, signal) {
  const [first] = [...hits].sort((a, b) => a.event.sequence - b.event.sequence);
  if (!first) return null;
  const [[name, value] = []] = Object.entries(pairFilter(text) ?? {});
  const hasText = (/** @type {import("./types.js").Step} */ { reference, metadata }) =>
    reference === text || (name !== undefined && metadata?.[name.replace("metadata.", "")] === value);
  const places = hasText(first) ? [] : (first.operations ?? []).flatMap((step, place) => hasText(step) ? [place] : []);
  const [id, member] = [first.transaction_id, places.length === 1 ? places[0] : undefined];
  if (hits.length === 1 && (first.status !== "applied" || (first.operations?.[member ?? -1] ?? first).type !== "hold")) return address("operation", { id });
  const { operations } = await readOrder(first, member, signal);
  return hits.every((hit) => operations.some((one) => one.transaction_id === hit.transaction_id)) ? address("order", { id, member }) : null;
}

/** @type {import("./types.js").View} */
export async function search(query, signal) {
  const text = query.get("q") ?? "";
  const pair = pairFilter(text);
  /** @type {Set<string>} */
  const obstacles = new Set();
  /** @param {"operations" | "accounts"} name @param {?import("./api.js").Query} filter */
  const indexed = async (name, filter) => text && filter && may(name === "accounts" ? "read:balance" : "read:events") &&
    filledPage(name, filter, shownCount, signal).catch((error) => {
      if (!(error instanceof Problem) || !["not_indexed", "index_building"].includes(error.body.code ?? "")) throw error;
      obstacles.add(error.message);
    });
  const [byID, bySequence, byName, byReference, byPair, labelled] = await Promise.all([
    text && may("read:events") && optional(get(`v1/operations/${encodeURIComponent(text)}`)), may("read:events") && eventWith(text),
    named(text, shownCount, signal), indexed("operations", { reference: text }), indexed("operations", pair), indexed("accounts", pair),
  ]);
  /** @type {Operation[]} */
  const matching = [...byReference?.operations ?? [], ...byPair?.operations ?? []];
  // A number is a sequence only if it is nothing else.
  const all = byID || matching.length > 0 ? [byID, ...matching] : [bySequence];
  /** @type {Operation[]} */
  const operations = [...new Map(all.filter(Boolean).map((one) => [one.transaction_id, one])).values()];
  /** @type {Account[]} */
  const accounts = [...byName, ...labelled?.accounts ?? []];
  const more = byReference?.next_cursor ? { reference: text } : byPair?.next_cursor && { pair: text };
  // A customer's order number may be the sequence of somebody else's event, so that is never opened unasked.
  const isSequence = !byID && matching.length === 0 && operations.length > 0;
  const only = !isSequence && obstacles.size === 0 && !more && accounts.length === 0 && await destination(operations, text, signal);

  if (signal.aborted) return [];
  if (only) {
    location.replace(only);
  } else if (obstacles.size === 0 && !more && operations.length === 0 && accounts.length === 1) {
    location.replace(address("account", { name: accounts[0].account, currency: accounts[0].currency }));
  }
  return [
    heading("Search", text), ...[...obstacles].map((sentence) => banner("warning", given(`${sentence}.`))),
    operations.length + accounts.length === 0 && !more &&
      card("Found", note("No operation has this id, reference or key:value, and no account has such a name, as far as you may see."),
        note("Ids, references and metadata must match exactly, including case and spaces.")),
    isSequence && banner("warning", given(`No operation has exactly this id or reference. The one below is only the event with the sequence number ${text}.`)),
    accounts.length > 0 && card("Accounts", table(["Name", ">Available", ">Balance"], accounts.map((one) =>
      [accountLink(one.account, one.currency), money(one.available), money(one.balance, one.currency)])),
    (byName.length === shownCount || labelled?.next_cursor) && note("There may be more."),
    byName[0]?.account.startsWith(text) && h("p", { class: "pager" }, link("accounts", { prefix: text }, "All with this prefix →"))),
    (operations.length > 0 || more) && card("Operations", h("ol", { class: "operations" }, ...operations.map((one) => item(one))),
      more && h("p", { class: "pager" }, link("operations", more, "All that match →"))),
  ];
}
