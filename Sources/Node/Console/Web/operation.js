// The view of one operation.

import { annotate, holdButtons, refund } from "./actions.js";
import { get, may } from "./api.js";
import { accountLink, badge, banner, button, card, columns, facts, given, h, heading, link, money, note, operationLink, table } from "./dom.js";
import { capital, count, duration, exactTime, moment, words } from "./format.js";
import { readOrder, refundable } from "./lineage.js";
import { timeline } from "./order.js";
import { receiptCard } from "./receipt.js";
import { cause, entryTable, forced, originalOf, parties, spendingLimit, stepsOf } from "./steps.js";

/** @typedef {import("./types.js").Operation} Operation */
/** @typedef {import("./lineage.js").Part} Part */

/** @param {import("./types.js").Stamp} stamp */
function time({ corrected, bound, node, status, reference }) {
  const [middle, error] = [BigInt(corrected), BigInt(bound)];
  const against = { external: "time servers", cluster: "the median of the nodes' clocks" }[reference] ?? "the node's own clock";
  return card("Time", facts([
    ["Not before", `${exactTime(middle - error)} UTC`], ["Not after", `${exactTime(middle + error + 999n)} UTC`],
    ["Error bound", `± ${duration(Number(error) / 1e9)}`], ["Clock", badge(status === "synchronized" ? "good" : "warning", status)],
  ]), note(`Timestamped by ${node}, against ${against}.`));
}

/**
 * What a check demands.
 * @param {import("./types.js").Step} step
 */
const conditions = (step) => Object.entries(step).filter(([name]) => /^entry_count$|^(balance|available)_m(in|ax)$/.test(name))
  .map(([name, value]) => `, ${words(name)} ${value}`).join("");

/**
 * What a leg asked for, if it shares its group's total.
 * @param {import("./types.js").Step} step
 */
const share = ({ rest, amount_max: cap }) => rest && h("small", { class: "aside" }, " takes the rest", cap && ", up to ", cap && money(cap));

/** @param {Operation} shown @param {Part[]} own */
const members = ({ operations = [], transaction_id: id }, own) =>
  card("Steps", table([">No.", "Type", "Accounts", "Reference", "Original", ">Amount", ">Actions"], operations.map((step, member) => {
    const [original, part] = [originalOf(step), own.find(({ place }) => place === member)];
    const rest = part && may("pay", step.receiver) && refundable(part);
    return [
      String(member), step.hidden ? "hidden" : words(step.type),
      step.hidden ? "It concerns only other accounts" : h("span", {}, parties(step), conditions(step), share(step), step.force && " ", step.force && forced()),
      step.reference && given(step.reference), original && operationLink(original), step.amount && money(step.amount, step.currency),
      h("span", { class: "tools" }, ...part?.now ? holdButtons(part.now) : [], rest && button("Refund…", () => refund(id, member, rest))),
    ];
  })));

/** @param {import("./types.js").Hold} hold */
const holdCard = ({ state, captured, remaining, currency, expires }) => card("The hold now", facts([
  ["State", badge("plain", state)], ["Captured", money(captured, currency)], ["Still held", money(remaining, currency)],
  [state === "expired" ? "Expired" : "Expires", ["open", "expired"].includes(state) && (expires ? `${moment(expires)} UTC` : "never")],
]));

/**
 * The button that refunds all that remains of an operation. That of a group takes no amount.
 * @param {Operation} shown @param {Part[]} own
 */
function refundButton({ transaction_id: id, operations }, own) {
  const open = own.filter(refundable);
  return open.length > 0 && open.every(({ receiver }) => may("pay", receiver)) &&
    button(operations ? "Refund all…" : "Refund…", () => refund(id, undefined, operations ? null : refundable(open[0])));
}

/** @param {Operation} shown */
function annotateButton(shown) {
  const steps = stepsOf(shown).filter(({ type }) => ["payment", "hold", "adjust_hold", "capture", "refund"].includes(type));
  return shown.status === "applied" && steps.length > 0 && steps.every(({ sender }) => may("annotate", sender)) &&
    button("Annotate…", () => annotate(shown.transaction_id));
}

/** @param {Operation} shown */
const annotationCard = ({ transaction_id: id, annotations, annotations_truncated: isCut, annotations_unavailable: isUnknown }) =>
  isUnknown ? card("Annotations", note("This node's index is not ready, so annotations cannot be shown. Try again later."))
    : annotations && card("Annotations", facts(Object.entries(annotations).map(([key, value]) => [key, given(value)])),
      isCut && note("Only the newest pairs are shown."),
      h("p", { class: "pager" }, link("operations", { original: id, type: "annotate" }, "All annotations →")));

/** @type {import("./types.js").View} */
export async function operation(query, signal) {
  const id = query.get("id") ?? "";
  /** @type {Operation} */
  const shown = await get(`v1/operations/${encodeURIComponent(id)}`);
  const order = await readOrder(shown, undefined, signal);
  const own = order.parts.filter((part) => part.id === id);
  const hold = shown.type === "hold" && own[0]?.now;
  const [{ currency }, original] = [shown, originalOf(shown)];
  const named = (/** @type {string | undefined} */ name) => name && accountLink(name, currency);
  return [
    heading(capital(words(shown.type)), id, ...hold ? holdButtons(hold) : [], annotateButton(shown), refundButton(shown, own)),
    shown.status === "applied" ? banner("good", `Applied as event ${count(shown.event.sequence)}.`) : cause(shown),
    columns(
      card("Request", facts([
        [shown.type === "adjust_hold" ? "New total" : "Amount", shown.amount && money(shown.amount, currency)], ["From", named(shown.sender)], ["To", named(shown.receiver)],
        ["Account", named(shown.account)], ["Currency", !shown.amount && currency], ["State", shown.state],
        ["Floor", shown.floor], ["Ceiling", shown.ceiling], ["Steps", shown.operations && count(shown.operations.length)],
        ["Shared total", shown.total && money(shown.total, shown.operations?.find((step) => step.rest)?.currency)],
        [shown.hold ? "Its hold" : "Its payment", original && operationLink(original)],
        ["The rest of the hold", shown.type === "capture" && (shown.final ? "is released" : "stays reserved")],
        ["Limits", shown.force && forced()], ["New timeout", shown.type === "adjust_hold" && !!shown.timeout_seconds && duration(shown.timeout_seconds)],
        ["Expected total", shown.expected_amount && money(shown.expected_amount)],
        ["Spending limit", "spending_limit" in shown && spendingLimit(shown.spending_limit)],
        ["Spending limits", shown.spending_limits && (shown.spending_limits.length === 0 ? "none"
          : h("span", {}, ...shown.spending_limits.map((limit) => h("div", {}, spendingLimit(limit)))))],
        ["Annotated operation", shown.operation && operationLink(shown.operation)],
        ["Value date", shown.value_date], ["Closed through", shown.through], ["Zone", shown.zone],
        ["Reference", shown.reference && given(shown.reference)],
        ...Object.entries(shown.metadata ?? {}).map(([key, value]) => /** @type {[string, Node]} */ ([key, given(value)])),
        ["Sent by", given(shown.principal ?? "a client without credentials")],
      ])),
      hold && holdCard(hold), annotationCard(shown), time(shown.event.stamp)),
    shown.operations && members(shown, own),
    (order.operations.length > 1 || !order.isWhole || own.some(({ now }) => now?.state === "expired")) && card("Related", ...timeline(order, false),
      h("p", { class: "pager" }, link("order", { id }, "The whole order →"))),
    !!shown.entries?.length && card("Entries", entryTable(shown)),
    receiptCard(id, signal),
  ];
}
