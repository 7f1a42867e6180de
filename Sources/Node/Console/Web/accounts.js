// The view of the accounts: one level of the tree of their names.

import { open } from "./actions.js";
import { get, may } from "./api.js";
import { accountLink, address, button, card, facts, field, filters, given, h, heading, input, link, money, note, pager, table } from "./dom.js";
import { count } from "./format.js";

/**
 * Links to the levels above a name.
 * @param {string} name
 */
export function trail(name) {
  const parts = name.match(/[^/]*\//g) ?? [];
  return h("p", { class: "trail" }, link("accounts", {}, "All accounts"), ...parts.flatMap((part, place) =>
    [" › ", link("accounts", { prefix: parts.slice(0, place + 1).join("") }, part)]));
}

/** @type {import("./types.js").View} */
export async function accounts(query) {
  const prefix = query.get("prefix") ?? "";
  /** @type {[{branches: import("./types.js").Branch[], next_cursor: ?string}, {totals: import("./types.js").Total[]}]} */
  const [page, { totals }] = await Promise.all([
    get("v1/branches", { prefix, cursor: query.get("cursor"), limit: 50 }), get("v1/totals", { prefix }),
  ]);
  const level = prefix.lastIndexOf("/") + 1;
  const rows = page.branches.flatMap((branch) => branch.totals.map((total) => [
    branch.is_account ? accountLink(branch.name, total.currency)
      : h("a", { class: "branch", href: address("accounts", { prefix: branch.name }) }, given(branch.name.slice(level))),
    count(total.accounts), money(total.held_out), money(total.available), money(total.balance, total.currency),
  ]));
  return [
    prefix && trail(prefix),
    heading(prefix && "Accounts", prefix || "Accounts", may("accounts") && button("Open an account…", () => open(prefix), true)),
    facts(totals.map((total) => [
      `${count(total.accounts)} ${total.accounts === 1 ? "account" : "accounts"}`, money(total.balance, total.currency),
    ]), "figures"),
    card("By name",
      filters("accounts", query, "Show", field("Names that begin with", input("prefix", prefix))),
      rows.length ? table(["Name", ">Accounts", ">Held", ">Available", ">Balance"], rows) : note("There is no such account yet."),
      pager("accounts", query, page.next_cursor)),
  ];
}
