// The view of an order: a hold or a payment with all that came of it, on a line of time.

import { holdButtons, refund } from "./actions.js";
import { get, may } from "./api.js";
import { button, card, facts, given, h, heading, money, note } from "./dom.js";
import { duration, minorUnits, moment, sum } from "./format.js";
import { names, readOrder, refundable } from "./lineage.js";
import { item, membersOf, stepLine, stepsOf, timeOf } from "./steps.js";

/** @typedef {import("./lineage.js").Part} Part */
/** @typedef {import("./lineage.js").Order} Order */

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
  // A forced capture may follow the one that has ended the hold.
  const before = parts.slice(0, parts.indexOf(part)).filter((one) => one.type === "capture" && one.hold === part.hold && one.member === part.member);
  const released = part.type === "capture" && part.final && hold?.state === "captured" && !before.some((one) => one.final) &&
    sum([hold.amount], [...before, part].flatMap((one) => one.amount ?? []));
  return [
    part.type === "adjust_hold" && h("small", {}, "new total", !!part.timeout_seconds && `, timeout of ${duration(part.timeout_seconds)}`),
    released && minorUnits(released) > 0n && h("small", {}, "released the other ", money(released)),
    part.now?.state === "open" && h("small", {}, money(part.now.remaining), part.now.expires ? ` held until ${moment(part.now.expires)}` : " still held"),
    part.refunded && minorUnits(part.refunded) > 0n && h("small", {}, money(part.refunded), " refunded"),
  ];
}

/** @param {Order} order @param {boolean} hasActions */
export function timeline({ operations, parts, isWhole }, hasActions) {
  const items = operations.map((operation) => {
    const own = parts.filter(({ id }) => id === operation.transaction_id);
    // The refund of a whole group has a line for each payment of this order that it returns.
    /** @type {HTMLElement[] | undefined} */
    const lines = operation.type === "refund" && own.length > 0
      ? stepsOf(operation).filter((step) => !step.sender || !parts.some((part) => names(step, part)) ||
        parts.some((part) => names(step, part) && part.sender === step.receiver && part.receiver === step.sender)).map((step) => stepLine(step))
      : own.length === 0 ? undefined : own.map((part) => stepLine(part, ...sequel(part, parts),
        hasActions && h("span", { class: "tools" }, ...part.now ? holdButtons(part.now) : [], refundButton(part))));
    const otherCount = own.length > 0 ? membersOf(operation).length - own.length : 0;
    if (otherCount > 0) lines?.push(note(`This group has ${otherCount} more ${otherCount === 1 ? "posting" : "postings"}, not counted here.`));
    return { time: timeOf(operation), item: item(operation, lines) };
  });
  for (const { now } of parts) {
    if (now?.state !== "expired" || !now.expires) continue;
    const time = moment(now.expires);
    const later = items.findIndex((one) => one.time.slice(0, 26) > (now.expires ?? "").replace("T", " ").slice(0, 26));
    const late = parts.filter((part) => part.force && part.hold === now.hold && part.member === now.member &&
      (part.final || operations.some((one) => one.transaction_id === part.id && timeOf(one).slice(0, 19) >= time)));
    const released = sum([now.amount, ...late.flatMap((part) => part.amount ?? [])], [now.captured]);
    items.splice(later < 0 ? items.length : later, 0, { time, item: h("li", {}, h("div", { class: "head" }, given(now.hold), h("time", {}, time)),
      stepLine({ ...now, type: "expiry", amount: released, reference: undefined })) });
  }
  return [h("ol", { class: "operations line-of-time" }, ...items.map((one) => one.item)),
    !isWhole && note("More operations may belong to this order: it is very long, or this node's index is off or behind.")];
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
  const start = await get(`v1/operations/${encodeURIComponent(query.get("id") ?? "")}`);
  const found = await readOrder(start, query.get("member") ? Number(query.get("member")) : undefined, signal);
  const { operations, parts, roots } = found;
  const captures = parts.filter(({ type }) => type === "capture");
  const main = captures.length > 0 ? captures : roots.filter(({ type }) => type === "payment");
  const currencies = [...new Set(parts.flatMap(({ amount, currency }) => amount ? [currency] : []))];
  const ids = [...new Set(roots.map(({ id }) => id))];
  const texts = [...operations.filter((one) => ids.includes(one.transaction_id)), ...roots].flatMap(({ reference, metadata = {} }) =>
    [...reference ? [reference] : [], ...Object.entries(metadata).map((pair) => pair.join(": "))]);
  return [
    heading(ids.length > 1 ? "Orders of" : "Order", ids.length === 1 ? ids[0] : start.transaction_id,
      main.length === 1 && roots.length === 1 && refundButton(main[0], true)),
    h("p", { class: "texts" }, ...[...new Set(texts)].map((text) => given(text))),
    ...currencies.map((code) => figures(parts.filter(({ amount, currency }) => amount && currency === code), main)),
    card("What happened, in UTC", ...timeline(found, true)),
  ];
}
