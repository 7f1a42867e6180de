// The view of the accounts: one level of the tree of their names.

import { open } from "./actions.js";
import { Problem, filledPage, get, may } from "./api.js";
import { accountLink, address, banner, button, card, choice, facts, field, filters, given, h, heading, input, link, money, note, pager, table } from "./dom.js";
import { count, words } from "./format.js";

const filterNames = ["pattern", "state", "currency", "balance_min", "balance_max"];

/**
 * Links to the levels above a name.
 * @param {string} name
 */
export function trail(name) {
  const parts = name.match(/[^/]*\//g) ?? [];
  return h("p", { class: "trail" }, link("accounts", {}, "All accounts"), ...parts.flatMap((part, place) =>
    [" › ", link("accounts", { prefix: parts.slice(0, place + 1).join("") }, part)]));
}

/**
 * Lists single accounts, whatever their depth, by a pattern, their state or their balance.
 * @param {URLSearchParams} query @param {AbortSignal} signal
 */
async function matching(query, signal) {
  const filter = Object.fromEntries(["prefix", "cursor", ...filterNames].map((name) => [name, query.get(name)]));
  try {
    /** @type {{accounts: import("./types.js").Account[], next_cursor: ?string}} */
    const page = await filledPage("accounts", { ...filter, currency: filter.currency?.toUpperCase() }, 50, signal);
    const rows = page.accounts.map((one) =>
      [accountLink(one.account, one.currency), words(one.state), money(one.available), money(one.balance, one.currency)]);
    return [rows.length ? table(["Name", "State", ">Available", ">Balance"], rows)
      : note(page.next_cursor ? "No match so far. The next page continues the search." : "No account matches."), pager("accounts", query, page.next_cursor)];
  } catch (error) {
    if (error instanceof Problem && error.status === 400) return [banner("bad", given(error.message))];
    throw error;
  }
}

/**
 * Lists the next level of the tree of names.
 * @param {URLSearchParams} query @param {string} prefix
 */
async function branches(query, prefix) {
  /** @type {{branches: import("./types.js").Branch[], next_cursor: ?string}} */
  const page = await get("v1/branches", { prefix, cursor: query.get("cursor"), limit: 50 });
  const level = prefix.lastIndexOf("/") + 1;
  const rows = page.branches.flatMap((branch) => branch.totals.map((total) => [
    branch.is_account ? accountLink(branch.name, total.currency)
      : h("a", { class: "branch", href: address("accounts", { prefix: branch.name }) }, given(branch.name.slice(level))),
    count(total.accounts), money(total.held_out), money(total.available), money(total.balance, total.currency),
  ]));
  return [rows.length ? table(["Name", ">Accounts", ">Held", ">Available", ">Balance"], rows) : note("There is no such account yet."),
    pager("accounts", query, page.next_cursor)];
}

/** @type {import("./types.js").View} */
export async function accounts(query, signal) {
  const prefix = query.get("prefix") ?? "";
  /** @type {[import("./dom.js").Child[], {totals: import("./types.js").Total[]}]} */
  const [list, { totals }] = await Promise.all([
    filterNames.some((name) => query.get(name)) ? matching(query, signal) : branches(query, prefix),
    // The list reports an invalid pattern.
    get("v1/totals", { prefix, pattern: query.get("pattern") }).catch((error) => error.body?.field === "pattern" ? { totals: [] } : Promise.reject(error)),
  ]);
  const text = (/** @type {string} */ label, /** @type {string} */ name) => field(label, input(name, query.get(name)));
  return [
    prefix && trail(prefix),
    heading(prefix && "Accounts", prefix || "Accounts", (may("accounts") || may("open")) && button("Open an account…", () => open(prefix), true)),
    facts(totals.map((total) => [
      `${count(total.accounts)} ${total.accounts === 1 ? "account" : "accounts"}`, money(total.balance, total.currency),
    ]), "figures"),
    card("By name",
      filters("accounts", query, "Show", text("Names that begin with", "prefix"),
        field("Pattern", input("pattern", query.get("pattern"), { placeholder: "customers/*/promo" })),
        field("State", choice("state", query.get("state"), ["open", "receive_only", "frozen", "closed"])),
        text("Currency", "currency"), text("Balance at least", "balance_min"), text("Balance at most", "balance_max")),
      ...list),
  ];
}
