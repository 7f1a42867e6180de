// The view of all operations, the newest first. Its first page follows what happens.

import { Problem, filledPage, pairFilter, repeat } from "./api.js";
import { address, banner, button, card, changed, choice, field, fill, filters, given, h, heading, input, note, pager, save } from "./dom.js";
import { count } from "./format.js";
import { item, originalOf, stepsOf, timeOf } from "./steps.js";
import { operationTypes, postingTypes } from "./tables.js";

/** @typedef {import("./types.js").OperationPage} OperationPage */

const pageCount = 50;
const savedCountMax = 100000;
// The types that make postings come first.
const types = [...new Set([...postingTypes, "group", ...operationTypes])].filter((type) => operationTypes.includes(type));
const names = ["reference", "pair", "account", "currency", "type", "status", "first", "last", "original", "includes", "force", "value_date_from", "value_date_through", "prefix", "amount"];

/**
 * The filters of the API for those of the address.
 * @param {URLSearchParams} query
 */
function asked(query) {
  const { pair, first, last, ...rest } = Object.fromEntries(names.map((name) => [name, query.get(name)]));
  if (pair && !pairFilter(pair)) throw new Problem(400, { error: "Write metadata as key:value, such as order:17" });
  const to = last && (new Date(Date.parse(last) + 86400000).toJSON()?.slice(0, 10) ?? last);
  return { ...rest, ...pairFilter(pair), currency: rest.currency?.toUpperCase(), from: first, to };
}

/**
 * A cell of CSV. An apostrophe keeps a spreadsheet from computing a text.
 * @param {string | number | undefined} value
 */
export const cell = (value) => `"${String(value ?? "").replace(/^[=+\-@\t\r]/, "'$&").replace(/"/g, '""')}"`;

/**
 * A row for each step.
 * @param {import("./types.js").Operation} operation
 */
const rows = (operation) => stepsOf(operation).filter((step) => !step.hidden).map((step) => {
  const metadata = { ...operation.metadata, ...step.metadata };
  return [
    operation.event.sequence, `${timeOf(operation).replace(" ", "T")}Z`, operation.transaction_id, step.type, operation.status, operation.code,
    step.sender ?? step.account, step.receiver, step.amount, step.currency, step.reference ?? operation.reference, originalOf(step) ?? step.operation,
    operation.value_date, Object.keys(metadata).length > 0 ? JSON.stringify(metadata) : "", operation.principal, step.force ? "true" : "",
    operation.annotations && JSON.stringify(operation.annotations), operation.annotations_truncated ? "true" : "",
    operation.total, step.rest ? "true" : "", step.amount_max,
  ].map(cell).join(",");
});

/** @param {import("./api.js").Query} filter @param {HTMLElement} remark @param {AbortSignal} signal */
async function download(filter, remark, signal) {
  const lines = ["sequence,time,transaction_id,type,status,code,sender,receiver,amount,currency,reference,original,value_date,metadata,principal,force,annotations,annotations_truncated,total,rest,amount_max"];
  let [cursor, total] = [/** @type {?string} */ (null), 0];
  try {
    do {
      fill(remark, note(`Reading, ${count(total)} operations so far…`));
      /** @type {OperationPage} */
      const page = await filledPage("operations", { ...filter, cursor }, 1000, signal);
      lines.push(...page.operations.flatMap(rows));
      [cursor, total] = [page.next_cursor, total + page.operations.length];
    } while (cursor && total < savedCountMax);
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    return void fill(remark, banner("bad", given(`Nothing was saved. ${error.message}.`)));
  }
  if (cursor) return void fill(remark, banner("bad", `More than ${count(savedCountMax)} operations match. Choose fewer days, or use syncpay find.`));
  fill(remark);
  save("operations.csv", `\ufeff${lines.join("\r\n")}\r\n`);
}

/** @param {URLSearchParams} query */
function filterForm(query) {
  const text = (/** @type {string} */ label, /** @type {string} */ name, more = {}) => field(label, input(name, query.get(name), more));
  const setCount = names.filter((name) => query.get(name)).length;
  return h("details", { open: innerWidth > 832 }, h("summary", {}, setCount ? `Filters (${setCount} set)` : "Filters"),
    filters("operations", query, "Filter", text("Reference", "reference"), text("Metadata", "pair", { placeholder: "order:17" }),
      text("Account", "account"), text("Names under", "prefix", { placeholder: "wallets/" }),
      text("Amount", "amount", { inputmode: "decimal", placeholder: "with a currency" }), text("Currency", "currency"),
      text("Of the hold or payment", "original", { placeholder: "its id" }),
      field("Type", choice("type", query.get("type"), types)), field("Outcome", choice("status", query.get("status"), ["applied", "rejected"])),
      text("Logged from (UTC)", "first", { type: "date" }), text("Logged through", "last", { type: "date" }),
      field("Is or contains", choice("includes", query.get("includes"), types)), field("Forced", choice("force", query.get("force"), ["true"])),
      text("Value date from", "value_date_from", { type: "date" }), text("Value date through", "value_date_through", { type: "date" })));
}

/** @type {import("./types.js").View} */
export async function operations(query, signal) {
  const [list, remark, end] = [h("ol", { class: "operations" }), h("div", { "aria-live": "polite" }), h("div")];
  const cursor = query.get("cursor");
  let [isPaused, newest] = [query.has("paused"), 0];
  query.delete("paused");

  /**
   * Rows that are there stay, with their focus and selection.
   * @param {OperationPage} page
   */
  function show({ operations, next_cursor: next }) {
    list.prepend(...operations.filter(({ event }) => event.sequence > newest).map((operation) => item(operation)));
    while (list.children.length > operations.length) list.lastChild?.remove();
    if (newest === operations[0]?.event.sequence) return;
    newest = operations[0]?.event.sequence ?? 0;
    fill(end, operations.length === 0 && note(next ? "No match so far. The next page continues the search." : "There is no such operation."),
      pager("operations", query, next));
  }

  const read = () => filledPage("operations", { ...asked(query), cursor }, pageCount, signal);
  const pause = button(isPaused ? "Go on" : "Pause", () => {
    isPaused = !isPaused;
    pause.textContent = isPaused ? "Go on" : "Pause";
    history.replaceState(null, "", address("operations", changed(query, { paused: isPaused ? "yes" : null })));
  });
  try {
    show(await read());
  } catch (error) {
    if (!(error instanceof Problem) || !(error.status === 400 || error.body.code === "account_not_allowed")) throw error;
    return [heading("", "Operations"), card("The newest first", filterForm(query), banner("bad", given(error.message)))];
  }
  if (!cursor) repeat(1000, signal, async () => {
    const page = !isPaused && !document.hidden && await read();
    if (page && !isPaused) show(page);
  });
  return [heading("", "Operations", !cursor && pause, button("Download CSV", () => download(asked(query), remark, signal))),
    card("The newest first, in UTC", filterForm(query), remark, list, end)];
}
