// The view of one operation.

import { holdButtons, refund } from "./actions.js";
import { get, may, optional } from "./api.js";
import { accountLink, badge, banner, button, card, columns, facts, fill, given, h, heading, money, note, operationLink, outcome, table } from "./dom.js";
import { capital, count, duration, exactTime, minorUnits, words } from "./format.js";
import { receiptCard } from "./receipt.js";
import { cause, entryTable, parties } from "./steps.js";

/** @typedef {import("./types.js").Operation} Operation */
/** @typedef {import("./types.js").Hold} Hold */

/** @param {import("./types.js").Stamp} stamp */
function time({ corrected, bound, node, status, reference }) {
  const [middle, error] = [BigInt(corrected), BigInt(bound)];
  const against = { external: "time servers", cluster: "the median of the nodes' clocks" }[reference] ?? "the node's own clock";
  return card("Time", facts([
    ["Not before", `${exactTime(middle - error)} UTC`], ["Not after", `${exactTime(middle + error + 999n)} UTC`],
    ["Error bound", `± ${duration(Number(error) / 1e9)}`], ["Clock", badge(status === "synchronized" ? "good" : "warning", status)],
  ]), note(`Stamped by ${node}, against ${against}.`));
}

/**
 * The later operations that name this one. They are searched in the feed, some pages at a time.
 * @param {Operation} original @param {AbortSignal} signal
 */
async function relatives(original, signal) {
  const id = original.transaction_id;
  const place = h("div");
  /** @param {number} after @param {Operation[]} found */
  async function search(after, found) {
    let isAtEnd = false;
    for (let pages = 0; pages < 5 && !isAtEnd; pages++) {
      const type = "capture,void,expiry,refund,group";
      /** @type {import("./types.js").EventPage} */
      const page = await get("v1/events", { after, type, prefix: original.sender, entries: "false" }, signal).catch((error) => {
        if (error.status !== 403) throw error;
        return get("v1/events", { after, type, prefix: original.receiver, entries: "false" }, signal);
      });
      found.push(...page.events.filter((event) => [event, ...event.operations ?? []]
        .some((step) => (step.hold ?? step.payment) === id)));
      [isAtEnd, after] = [page.next === after, page.next];
    }
    fill(place, found.length > 0 && table(["Operation", "Type", "Outcome", ">Amount"], found.map((event) => {
      const step = event.operations?.find((member) => (member.hold ?? member.payment) === id) ?? event;
      return [operationLink(event.transaction_id), step.type, outcome(event), step.amount && money(step.amount, step.currency)];
    })), !isAtEnd && h("p", { class: "pager" }, button(`Search beyond event ${count(after)}`, () => search(after, [...found]))));
  }
  await search(original.event.sequence, []);
  return place;
}

/** @param {Operation} shown @param {Hold[]} holds Its own. @param {AbortSignal} signal */
async function family(shown, holds, signal) {
  const refunded = [shown, ...shown.refunded_members ?? []].some(({ refunded }) => refunded && minorUnits(refunded) > 0n);
  const hasRelatives = refunded || holds.some((hold) => hold.state !== "open" || hold.remaining !== hold.amount);
  const original = shown.hold ?? shown.payment;
  return (original || hasRelatives || holds.length > 0) && card("Family",
    facts([[shown.hold ? "Its hold" : "Its payment", original && operationLink(original)],
      ["Refunded", refunded && shown.refunded && money(shown.refunded, shown.currency)]]),
    ...holds.map((hold) => facts([
      [hold.member === undefined ? "Hold" : `Hold of member ${hold.member}`, badge("plain", hold.state)],
      ["Captured", money(hold.captured, hold.currency)], ["Remaining", money(hold.remaining, hold.currency)],
    ])),
    hasRelatives && await relatives(shown, signal));
}

/**
 * What a check demands.
 * @param {import("./types.js").Step} step
 */
const conditions = (step) => Object.entries(step).filter(([name]) => /^entry_count$|_m(in|ax)$/.test(name))
  .map(([name, value]) => `, ${words(name)} ${value}`).join("");

/** @param {Operation} shown @param {Hold[]} holds */
const members = ({ operations = [], transaction_id: id, refunded_members: refunds }, holds) =>
  card("Members", table([">No.", "Type", "Accounts", "Original", ">Amount", ">Actions"], operations.map((step, member) => {
    const [original, hold] = [step.hold ?? step.payment, holds.find((one) => one.member === member)];
    const isRefundable = refunds?.some((one) => one.member === member) && may("pay", step.receiver);
    return [
      String(member), step.hidden ? "hidden" : words(step.type),
      step.hidden ? "It concerns only other accounts" : h("span", {}, parties(step), conditions(step)),
      original && operationLink(original),
      step.amount && money(step.amount, step.currency),
      h("span", { class: "tools" }, ...hold ? holdButtons(hold) : [], isRefundable && button("Refund…", () => refund(id, member))),
    ];
  })));

/** @type {import("./types.js").View} */
export async function operation(query, signal) {
  const id = query.get("id") ?? "";
  /** @type {Operation} */
  const shown = await get(`v1/operations/${encodeURIComponent(id)}`);
  const isApplied = shown.status === "applied";
  const asked = (shown.operations ?? [shown]).flatMap((step, member) => isApplied && step.type === "hold"
    ? [optional(get(`v1/holds/${encodeURIComponent(id)}`, { member: shown.operations && member }))] : []);
  /** @type {Hold[]} */
  const holds = (await Promise.all(asked)).filter(Boolean);
  const { currency } = shown;
  const named = (/** @type {string | undefined} */ name) => name && accountLink(name, currency);
  return [
    heading(capital(words(shown.type)), id, ...shown.type === "hold" ? holds.flatMap(holdButtons) : [],
      (shown.refunded ?? shown.refunded_members?.[0]) !== undefined && may("pay", shown.receiver) && button("Refund…", () => refund(id))),
    isApplied ? banner("good", `Applied as event ${count(shown.event.sequence)}.`) : cause(shown),
    columns(
      card("What was asked", facts([
        ["Amount", shown.amount && money(shown.amount, currency)], ["From", named(shown.sender)], ["To", named(shown.receiver)],
        ["Account", named(shown.account)], ["Currency", !shown.amount && currency], ["State", shown.state],
        ["Floor", shown.floor], ["Ceiling", shown.ceiling], ["Members", shown.operations && count(shown.operations.length)],
        ["Value date", shown.value_date], ["Closed through", shown.through], ["Zone", shown.zone],
        ["Reference", shown.reference && given(shown.reference)],
        ...Object.entries(shown.metadata ?? {}).map(([key, value]) => /** @type {[string, Node]} */ ([key, given(value)])),
        ["Sent by", given(shown.principal ?? "a client without credentials")],
      ])),
      time(shown.event.stamp)),
    shown.operations && members(shown, holds),
    !!shown.entries?.length && card("Entries", entryTable(shown.entries)),
    columns(await family(shown, holds, signal), receiptCard(id, signal)),
  ];
}
