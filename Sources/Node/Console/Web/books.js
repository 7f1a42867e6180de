// The view of the books: one level of the trial balance or an account's entries by date, and the closings.

import { closePeriod } from "./actions.js";
import { accountPath, get, may } from "./api.js";
import { accountLink, address, badge, banner, button, card, field, fill, filters, given, h, heading, input, link, money, note, operationLink, pager, save, table } from "./dom.js";
import { moment } from "./format.js";
import { cell } from "./operations.js";

/** @typedef {{from: string, through: string}} Period */
/** @typedef {{name?: string, currency: string, opening: string, received: string, sent: string, closing: string, closing_debit: string, closing_credit: string}} Row */
/** @typedef {{rows: Row[], totals: Row[], final: boolean, sequence: number, ledger: string, zone: string, filter: {prefixes: string[], accounts?: string[]}, next_cursor: ?string}} Sheet */
/** @typedef {{date: string, transaction_id: string, type: string, other_account: string, reference: ?string, amount: string, balance: string}} Line */
/** @typedef {{zone: string, today: string, closed_through: ?string, closings: {through: string, transaction_id: string, time: string}[]}} Periods */

/** @param {string} day @param {number} count */
const later = (day, count) => new Date((Date.parse(day) || 0) + count * 86400000).toISOString().slice(0, 10);

/** @param {boolean} isFinal */
const standing = (isFinal) => h("p", {}, isFinal ? badge("good", "Closed: these figures never change") : badge("plain", "Open"));

/** @param {Sheet} page */
const scope = ({ filter: { prefixes, accounts } }) => (accounts ? `${accounts.join(", ")}, and ` : "")
  + (prefixes.length === 0 ? "no accounts" : prefixes[0] === "" ? "all accounts" : `accounts that begin with ${prefixes.join(" or ")}`);

/**
 * Saves all accounts below a prefix, with the columns of `syncpay trial-balance`.
 * @param {Period} period @param {string} prefix
 */
async function download(period, prefix) {
  const amounts = /** @type {const} */ (["opening", "received", "sent", "closing", "closing_debit", "closing_credit"]);
  const lines = [`name,currency,${amounts},ledger,from,through,zone,filter,final`];
  /** @type {?string} */
  let cursor = null;
  do {
    /** @type {Sheet} */
    const page = await get("v1/trial-balance", { ...period, prefix, limit: 10000, cursor });
    const about = [page.ledger, period.from, period.through, page.zone, cell(scope(page)), page.final];
    lines.push(...page.rows.map((row) => [cell(row.name), row.currency, ...amounts.map((name) => row[name]), ...about].join(",")));
    cursor = page.next_cursor;
  } while (cursor);
  save(`trial-balance-${period.from}-${period.through}.csv`, `\ufeff${lines.join("\r\n")}\r\n`);
}

/** @param {Sheet} page @param {Period} period @param {string} prefix @param {URLSearchParams} query */
function level(page, period, prefix, query) {
  const depth = prefix.split("/").length;
  const sums = (/** @type {Row} */ row) =>
    [money(row.opening), money(row.sent), money(row.received), money(row.closing, row.currency), money(row.closing_debit), money(row.closing_credit)];
  const rows = (/** @type {string} */ currency) => page.rows.filter((row) => row.currency === currency).map((row) => {
    const name = row.name ?? "";
    return [name.split("/").length > depth
      ? h("a", { class: "branch", href: address("books", { ...period, prefix: name }) }, given(name.slice(prefix.lastIndexOf("/") + 1)))
      : link("books", { ...period, prefix, account: name, currency: row.currency }, name), ...sums(row)];
  });
  const remark = h("div", { "aria-live": "polite" });
  const saveAll = () => download(period, prefix).then(() => fill(remark), (error) => fill(remark, banner("bad", given(`Nothing was saved. ${error.message}.`))));
  return [
    standing(page.final), note(`It covers ${scope(page)} of the ledger ${page.ledger}, by the days of ${page.zone}.`),
    ...page.totals.map((total) => table([`Name in ${total.currency}`, ">Opening", ">Debit (sent)", ">Credit (received)", ">Closing", ">Debit balances", ">Credit balances"],
      [...rows(total.currency), [h("strong", {}, page.next_cursor || query.has("cursor") ? "Total of all pages" : "Total"), ...sums(total)]])),
    pager("books", query, page.next_cursor), page.totals.length === 0 ? note("No money has moved up to that day.") : h("p", {}, button("Download CSV", saveAll)), remark,
  ];
}

/** @param {Period} period @param {string} account @param {string | undefined} currency */
async function entries({ from, through }, account, currency) {
  /** @type {{entries: Line[], opening: {balance: string}, closing: {balance: string}}} */
  const statement = await get(`${accountPath(account)}/statement`, { currency, from, to: later(through, 1), dates: "value" });
  const [shown, hiddenCount] = [statement.entries.slice(0, 1000), statement.entries.length - 1000];
  return [
    h("p", {}, accountLink(account, currency), " from ", money(statement.opening.balance), " to ", money(statement.closing.balance, currency)),
    shown.length === 0 ? note("It has no entry in these days.")
      : table(["Date", "Operation", "Type", "With", "Reference", ">Amount", ">Balance"], shown.map((line) => [
        h("time", {}, line.date), operationLink(line.transaction_id), line.type, accountLink(line.other_account, currency),
        given(line.reference ?? ""), money(line.amount), money(line.balance),
      ])),
    hiddenCount > 0 && note(`${hiddenCount} later entries are not shown. Choose fewer days.`),
  ];
}

/** @type {import("./types.js").View} */
export async function books(query) {
  /** @type {Periods} */
  const periods = await get("v1/periods");
  const through = query.get("through") || periods.today;
  const period = { from: query.get("from") || `${through.slice(0, 8)}01`, through };
  const [prefix, account] = [query.get("prefix") ?? "", query.get("account")];
  const parts = prefix.match(/[^/]*\//g) ?? [];
  const lastOver = through < periods.today ? through : later(`${periods.today.slice(0, 8)}01`, -1);
  /** @type {?Sheet} */
  const page = account ? null : await get("v1/trial-balance", { ...period, prefix, depth: prefix.split("/").length, limit: 50, cursor: query.get("cursor") });
  return [
    (prefix || account) && h("p", { class: "trail" }, link("books", period, "All accounts"), ...parts.flatMap((part, place) =>
      [" › ", link("books", { ...period, prefix: parts.slice(0, place + 1).join("") }, part)])),
    heading("", "Books", may("policy") && button("Close a period…", () => closePeriod(lastOver, page?.sequence), true)),
    card(account ? "Entries by date" : "Trial balance",
      filters("books", query, "Show", field("First day", input("from", period.from, { type: "date" })),
        field("Last day", input("through", through, { type: "date" }))),
      ...page ? level(page, period, prefix, query) : await entries(period, account ?? "", query.get("currency") ?? undefined)),
    card("Closings", note(`Days are in the time zone ${periods.zone}.`),
      periods.closings.length === 0 ? note("No day is closed.")
        : table(["Through", "Closed at (UTC)", "Operation"], periods.closings.slice(-24).reverse().map((closing) =>
          [closing.through, moment(closing.time), operationLink(closing.transaction_id)]))),
  ];
}
