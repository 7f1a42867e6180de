// The view of an order: a hold or a payment with all that came of it, on a line of time.

import { holdButtons, refund } from "./actions.js";
import { filledPage, get, may, optional } from "./api.js";
import { button, card, facts, given, h, heading, money, note } from "./dom.js";
import { minorUnits, moment, sum } from "./format.js";
import { item, membersOf, originalOf, stepLine, timeOf } from "./steps.js";

/** @typedef {import("./types.js").Operation} Operation */
/** @typedef {import("./types.js").Hold} Hold */
/** @typedef {import("./types.js").Step & {id: string, place?: number, refunded?: string, now?: ?Hold}} Part An applied step as it is now. */
/** @typedef {{operations: Operation[], parts: Part[], isWhole: boolean}} Order */

const operationCountMax = 100;

/**
 * The operations that one names, and all that name these, oldest first.
 * @param {Operation} start @param {AbortSignal} signal
 */
async function related(start, signal) {
  const found = new Map([[start.transaction_id, start]]);
  let isWhole = true;
  // Both loops also visit what they add.
  for (const operation of found.values()) {
    for (const id of membersOf(operation).map(originalOf)) {
      if (!id || found.has(id) || found.size >= operationCountMax) continue;
      const original = await optional(get(`v1/operations/${encodeURIComponent(id)}`, {}, signal));
      if (original) found.set(id, original);
    }
  }
  for (const operation of found.values()) {
    if (operation.status !== "applied" || !membersOf(operation).some(({ type }) => ["hold", "payment", "capture"].includes(type))) continue;
    const query = { original: operation.transaction_id, order: "asc" };
    /** @type {?import("./types.js").OperationPage} */
    const page = found.size >= operationCountMax ? null : await filledPage("operations", query, operationCountMax - found.size, signal)
      .catch((error) => { if (!["not_indexed", "index_building"].includes(error.body?.code)) throw error; });
    isWhole = page?.next_cursor === null;
    for (const later of page?.operations ?? []) found.set(later.transaction_id, later);
    if (!isWhole) break;
  }
  return { operations: [...found.values()].sort((a, b) => a.event.sequence - b.event.sequence), isWhole };
}

/** @param {Operation} start @param {AbortSignal} signal @returns {Promise<Order>} */
export async function readOrder(start, signal) {
  const { operations, isWhole } = await related(start, signal);
  /** @type {Part[]} */
  const parts = [];
  for (const operation of operations.filter(({ status }) => status === "applied")) {
    for (const [member, step] of membersOf(operation).entries()) {
      const [id, place, original] = [operation.transaction_id, operation.operations && member, originalOf(step)];
      // A group may also capture the holds of other orders.
      const isOwn = !original || operation === start || parts.some((part) => part.id === original && (step.member ?? part.place) === part.place);
      if (step.hidden || !isOwn) continue;
      const refunded = operation.refunded ?? operation.refunded_members?.find((one) => one.member === member)?.refunded;
      const now = step.type === "hold" ? await optional(get(`v1/holds/${encodeURIComponent(id)}`, { member: place }, signal)) : null;
      parts.push({ ...step, id, place, refunded, now });
    }
  }
  return { operations, parts, isWhole };
}

/**
 * What can still be refunded of a step.
 * @param {{amount?: string, refunded?: string}} part
 */
export const refundable = ({ amount, refunded }) => amount && refunded && minorUnits(amount) > minorUnits(refunded) ? sum([amount], [refunded]) : null;

/** @param {Part} part @param {boolean} isPrimary */
function refundButton(part, isPrimary = false) {
  const rest = refundable(part);
  return rest && may("pay", part.receiver) && button("Refund…", () => refund(part.id, part.place, rest), isPrimary);
}

/**
 * What has become of a step.
 * @param {Part} part @param {Part[]} parts
 */
function sequel(part, parts) {
  const hold = parts.find(({ id, place }) => id === part.hold && place === part.member)?.now;
  const released = part.type === "capture" && part.final && hold && sum([hold.amount], [hold.captured]);
  return [
    released && minorUnits(released) > 0n && h("small", {}, "released the other ", money(released)),
    part.now?.state === "open" && h("small", {}, money(part.now.remaining), part.now.expires ? ` held until ${moment(part.now.expires)}` : " still held"),
    part.refunded && minorUnits(part.refunded) > 0n && h("small", {}, money(part.refunded), " refunded"),
  ];
}

/** @param {Order} order @param {boolean} hasActions */
export function timeline({ operations, parts, isWhole }, hasActions) {
  const items = operations.map((operation) => {
    const own = parts.filter(({ id }) => id === operation.transaction_id);
    const lines = own.length === 0 || operation.type === "refund" ? undefined : own.map((part) => stepLine(part, ...sequel(part, parts),
      hasActions && h("span", { class: "tools" }, ...part.now ? holdButtons(part.now) : [], refundButton(part))));
    return { time: timeOf(operation), item: item(operation, lines) };
  });
  for (const { now } of parts) {
    if (now?.state !== "expired" || !now.expires) continue;
    const time = moment(now.expires);
    const later = items.findIndex((one) => one.time.slice(0, 19) > time);
    items.splice(later < 0 ? items.length : later, 0, { time, item: h("li", {}, h("div", { class: "head" }, given(now.hold), h("time", {}, time)),
      stepLine({ ...now, type: "expiry", amount: sum([now.amount], [now.captured]), reference: undefined })) });
  }
  return [h("ol", { class: "operations line-of-time" }, ...items.map((one) => one.item)),
    !isWhole && note("More may belong to it: the order is very long, or this node's index is off or behind.")];
}

/**
 * The sums in one currency. With holds, payments beside the captures count apart, as fees do.
 * @param {Part[]} parts @param {Part[]} main
 */
function figures(parts, main) {
  const { currency } = parts[0];
  const holds = parts.flatMap(({ now }) => now ? [now] : []);
  const sold = parts.filter((part) => main.includes(part));
  const others = parts.filter((part) => part.type === "payment" && !main.includes(part));
  const total = (/** @type {(string | undefined)[]} */ amounts, less = /** @type {(string | undefined)[]} */ ([])) =>
    amounts.length > 0 && money(sum(amounts.flatMap((one) => one ?? []), less.flatMap((one) => one ?? [])), currency);
  const [paid, refunded] = [sold.map((part) => part.amount), sold.map((part) => part.refunded)];
  return facts([
    ["Reserved", total(holds.map((hold) => hold.amount))], [sold[0]?.type === "capture" ? "Captured" : "Paid", total(paid)],
    ["Fees and other payments", total(others.map((part) => part.amount), others.map((part) => part.refunded))],
    ["Refunded", total(refunded)], ["Left to refund", total(paid, refunded)], ["Still held", total(holds.map((hold) => hold.remaining))],
  ], "figures");
}

/** @type {import("./types.js").View} */
export async function order(query, signal) {
  const found = await readOrder(await get(`v1/operations/${encodeURIComponent(query.get("id") ?? "")}`), signal);
  const [first, { parts }] = [found.operations[0], found];
  const kind = parts.some(({ type }) => type === "capture") ? "capture" : "payment";
  const main = parts.filter(({ type }) => type === kind);
  const currencies = [...new Set(parts.flatMap(({ amount, currency }) => amount ? [currency] : []))];
  const texts = [first, ...first.operations ?? []];
  return [
    heading("Order", first.transaction_id, main.length === 1 && refundButton(main[0], true)),
    h("p", { class: "texts" }, ...[...new Set(texts.flatMap(({ reference, metadata = {} }) =>
      [...reference ? [reference] : [], ...Object.entries(metadata).map((pair) => pair.join(": "))]))].map((text) => given(text))),
    ...currencies.map((code) => figures(parts.filter(({ amount, currency }) => amount && currency === code), main)),
    card("What happened, in UTC", ...timeline(found, true)),
  ];
}
