// The view of one account.

import { trail } from "./accounts.js";
import { block, holdButtons, pay, setLimits, setSpendingLimit, setSpendingLimits, setState } from "./actions.js";
import { Problem, accountPath, get, may, request, nodeTime } from "./api.js";
import { lineChart } from "./chart.js";
import { accountLink, address, badge, banner, button, card, columns, dressed, facts, field, fill, filters, form, given, h, heading, input, link, money, note, operationLink, pager, save, table } from "./dom.js";
import { count, grouped, minorUnits, moment } from "./format.js";
import { change, spendingLimit } from "./steps.js";

/** @typedef {import("./types.js").Account} Account */
/** @typedef {import("./types.js").Entry} Entry */

/** @param {Entry[]} newestFirst */
function balanceChart(newestFirst) {
  const entries = [...newestFirst].reverse();
  const sorted = [...entries].sort((a, b) => minorUnits(a.balance) < minorUnits(b.balance) ? -1 : 1);
  const [least, most] = [sorted[0].balance, sorted[sorted.length - 1].balance];
  const range = minorUnits(most) - minorUnits(least);
  /** @type {[number, number][]} */
  const points = entries.flatMap(({ balance }, place) => {
    // Only the share of the height becomes a Number.
    const height = range ? Number((minorUnits(balance) - minorUnits(least)) * 10000n / range) / 10000 : 0.5;
    return [[place / entries.length, height], [(place + 1) / entries.length, height]];
  });
  return lineChart(`The balance was between ${least} and ${most}`, [{ name: "after each entry of this page", points }],
    range ? [grouped(most), grouped(least)] : ["", grouped(most), ""], [moment(entries[0].time), moment(newestFirst[0].time)]);
}

/** @param {Account} found @param {string} at */
async function balanceAt({ account, currency }, at) {
  try {
    const range = await get(accountPath(account), { currency, at });
    const between = (/** @type {string} */ least, /** @type {string} */ most) => least === most
      ? money(least, currency) : h("span", {}, money(least), " to ", money(most, currency));
    return facts([
      [`At ${moment(range.at)} UTC`, between(range.balance_least, range.balance_greatest)],
      ["Clock", range.by_own_clock && "The node's own, which no time source has checked"],
      ["Entries that may be before or after", range.astride_count > 0 && count(range.astride_count)],
      [`With ${count(range.undatable_count)} entries of unknown time`, range.undatable_count > 0 &&
        between(range.balance_least_with_undatable, range.balance_greatest_with_undatable)],
    ]);
  } catch (error) {
    if (error instanceof Problem && [400, 422].includes(error.status)) return banner("bad", given(error.message));
    throw error;
  }
}

/** @param {Entry} entry */
const when = (entry) => h("span", {}, h("time", {}, moment(entry.time)),
  entry.value_date && h("small", { class: "aside" }, ` dated ${entry.value_date}`));

/**
 * Saves a statement, by default of this month.
 * @param {Account} found
 */
function statementCard({ account, currency }) {
  const month = (/** @type {number} */ ahead) =>
    new Date(Date.UTC(nodeTime.getUTCFullYear(), nodeTime.getUTCMonth() + ahead)).toISOString().slice(0, 10);
  const forms = { html: "page to print", csv: "CSV", json: "JSON", camt053: "camt.053" };
  const result = h("div", { "aria-live": "polite" });
  return card("Statement", dressed(form((query) => request(`${accountPath(account)}/statement`, { ...query, currency }).then(
    (text) => {
      fill(result);
      save(`statement-${account}-${query.from}.${query.format.replace("camt053", "xml")}`, text);
    }, (error) => fill(result, banner("bad", given(error.message)))),
  field("Entries by", h("select", { name: "dates" }, new Option("date in the books", "value"), new Option("time of logging (UTC)", "time"))),
  field("First day", input("from", month(0), { type: "date", required: true })),
  field("Day after the last", input("to", month(1), { type: "date", required: true })),
  field("Form", h("select", { name: "format" }, ...Object.entries(forms).map(([value, name]) => new Option(name, value)))),
  h("button", {}, "Download")), { class: "filters" }), result);
}

/**
 * The reference of an entry, and that of its hold or payment.
 * @param {Entry} entry
 */
const references = ({ reference, original_reference: original }) => h("span", {}, reference && given(reference),
  original && original !== reference && h("small", {}, reference ? " for " : "for ", given(original)));

/** @param {Account} found */
function terms(found) {
  const limits = found.spending_limits ?? [];
  const isSimple = limits.length < 2 && !limits[0]?.restore_released;
  /** @type {[string, import("./dom.js").Child][]} */
  const spending = limits.length === 0 ? [["Spending limit", "none"]] : limits.flatMap((limit) => [
    ["Spending limit", spendingLimit(limit)], ["Spent in this period", money(limit.spent ?? "")], ["Resets", `${moment(limit.resets ?? "")} UTC`],
  ]);
  return card("Limits and state", facts([
    ["State", badge(found.state === "open" ? "good" : "warning", found.state)],
    ["Floor", found.floor === null ? "by the cluster's rule" : found.floor === "unlimited" ? "none" : money(found.floor)],
    ["Ceiling", found.ceiling === null ? "none" : money(found.ceiling)], ...spending, ["Version", count(found.version)],
    ...Object.entries(found.metadata).map(([key, value]) => /** @type {[string, Node]} */ ([key, given(value)])),
  ]), may("accounts", found.account) && h("p", { class: "tools" }, button("Change limits…", () => setLimits(found)),
    isSimple && button("Spending limit…", () => setSpendingLimit(found)), button("Limits by period…", () => setSpendingLimits(found))));
}

/** @type {import("./types.js").View} */
export async function account(query) {
  const name = query.get("name") ?? "";
  /** @type {?Account} */
  const found = await get(accountPath(name), { currency: query.get("currency") }).catch((error) => {
    const other = !query.has("currency") && error.body?.currencies?.[0];
    if (!other) throw error;
    location.replace(address("account", { name, currency: other }));
    return null;
  });
  if (!found) return [heading("Account", name)];
  const { currency } = found;
  const [from, to, reference, at] = ["from", "to", "reference", "at"].map((key) => query.get(key));
  /** @type {[{entries: Entry[], next_cursor: ?string}, {holds: import("./types.js").Hold[], next_cursor: ?string}, ?Node, {accounts: Account[]}]} */
  const [page, open, past, alike] = await Promise.all([
    get(`${accountPath(name)}/entries`, { currency, from, to, reference, order: "desc", limit: 50, cursor: query.get("cursor") }),
    get("v1/holds", { account: name, currency, limit: 10, cursor: query.get("holds") }),
    at ? balanceAt(found, at) : null, get("v1/accounts", { account: found.account }),
  ]);
  const others = alike.accounts.filter((one) => one.currency !== currency);
  const example = { placeholder: "2026-12-31T23:59:59Z" };
  return [
    trail(name),
    heading("Account", name,
      may("accounts", name) && found.state === "open" && button("Block spending…", () => block(found)),
      may("accounts", name) && button(found.state === "open" ? "Freeze…" : "Reopen…", () => setState(found)),
      may("pay", name) && button("Pay from it…", () => pay(name, currency), true)),
    facts([
      ["Balance", money(found.balance, currency)], ["Available", money(found.available)],
      ["Outgoing holds", money(found.held_out)], ["Incoming holds", money(found.held_in)],
      ["Received", money(found.received)], ["Sent", money(found.sent)],
    ], "figures"),
    others.length > 0 && h("p", { class: "texts" }, "It also has", ...others.map((one) =>
      h("a", { href: address("account", { name, currency: one.currency }) }, money(one.balance, one.currency)))),
    columns(
      page.entries.length > 0 && card("Balance", balanceChart(page.entries)), terms(found),
      card("Balance at a time", filters("account", query, "Show", field("Time", input("at", at, example))),
        past ?? note("Clocks have error bounds, so the balance may be a range."))),
    (open.holds.length > 0 || query.has("holds")) && card("Open holds",
      table(["Hold", "From", "To", "Expires (UTC)", ">Remaining", ">Actions"], open.holds.map((hold) => [
        operationLink(hold.hold), accountLink(hold.sender, currency), accountLink(hold.receiver, currency),
        hold.expires ? moment(hold.expires) : "–", money(hold.remaining), h("span", { class: "tools" }, ...holdButtons(hold)),
      ])), pager("account", query, open.next_cursor, "holds")),
    card("Entries",
      filters("account", query, "Filter", field("From", input("from", from, example)),
        field("Before", input("to", to, example)), field("Reference", input("reference", reference))),
      page.entries.length === 0 ? note("There is no such entry on this page.")
        : table([">No.", "Time (UTC)", "Operation", "Type", "With", "Reference", ">Amount", ">Available", ">Balance"], page.entries.map((entry) => [
          count(entry.number), when(entry), operationLink(entry.transaction_id), entry.type,
          accountLink(entry.other_account, currency), references(entry),
          change(entry, entry.held_amount), money(entry.available), money(entry.balance),
        ])),
      page.entries.some((entry) => entry.value_date)
        && note("Some entries are backdated. This list uses the time at which they were recorded, and the statement below uses their dates."),
      pager("account", query, page.next_cursor),
      may("read:events", name) && h("p", { class: "pager" }, link("operations", { account: name }, "Its operations, also rejected ones →"))),
    statementCard(found),
  ];
}
