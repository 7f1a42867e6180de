// Parts of an operation that several views show.

import { accountLink, badge, banner, given, h, money, operationLink, outcome, table } from "./dom.js";
import { capital, exactTime, words } from "./format.js";

/** @typedef {import("./types.js").Operation} Operation */
/** @typedef {import("./types.js").Step} Step */
/** @typedef {import("./types.js").Entry} Entry */

/**
 * The accounts that a step names.
 * @param {Step} step
 */
export const parties = ({ sender, receiver, account, currency }) => sender && receiver
  ? h("span", {}, accountLink(sender, currency), " → ", accountLink(receiver, currency))
  : account && accountLink(account, currency);

/**
 * The id of the hold or the payment that a step names.
 * @param {Step} step
 */
export const originalOf = (step) => step.hold ?? step.payment;

/**
 * The members of a group, or the operation itself.
 * @param {Operation} operation @returns {Step[]}
 */
export const membersOf = (operation) => operation.operations ?? [operation];

/**
 * The same, but the refund of a whole group is a step for each payment that it returns, as far as
 * its entries show them.
 * @param {Operation} operation @returns {Step[]}
 */
export const stepsOf = (operation) => membersOf(operation).flatMap((step, place) => {
  const entries = (operation.entries ?? []).filter((entry) => (entry.member ?? 0) === place);
  if (step.type !== "refund" || step.sender || entries.length === 0) return [step];
  const isDebit = (/** @type {Entry} */ entry) => entry.amount.startsWith("-");
  const steps = [];
  for (let entry = entries.shift(); entry; entry = entries.shift()) {
    // The sender's entry comes first. A client may be allowed to read only one of the two.
    const [next] = entries;
    const isPair = next && !isDebit(next) && next.account === entry.other_account && next.other_account === entry.account;
    const [sender, receiver] = isPair || isDebit(entry) ? [entry.account, entry.other_account] : [entry.other_account, entry.account];
    if (isPair) entries.shift();
    steps.push({ ...step, sender, receiver, amount: entry.amount.replace("-", ""), currency: entry.currency });
  }
  return steps;
});

/** @param {Operation} operation */
export const timeOf = (operation) => exactTime(BigInt(operation.event.stamp.corrected));

/**
 * Why an operation is rejected, and what helps.
 * @param {Operation} operation
 */
export const cause = ({ code, error = "", member, operations }) => banner("bad",
  h("strong", {}, `Rejected: ${words(code)}${operations ? `, in step ${member}` : ""}. `),
  given(`${capital(error.replace(/^.*? is rejected[^:]*: /, ""))}.`));

/**
 * What an entry has changed. A hold and its end move no money.
 * @param {Entry} entry @param {string} [held]
 */
export function change({ type, amount, force }, held) {
  const effect = { hold: " held", adjust_hold: " in total", void: " released", expiry: " released" }[type];
  if (held && effect) return h("span", { class: "aside" }, force && forced(), force && " ", money(held), effect);
  return force ? h("span", {}, forced(), " ", money(amount)) : money(amount);
}

/** @param {import("./tables.js").SpendingLimit | null | undefined} limit */
export const spendingLimit = (limit) => limit ? h("span", {}, money(limit.amount), ` per ${limit.per}`,
  limit.restore_released && h("small", { class: "aside" }, " less what holds release")) : "none";

export const forced = () => badge("warning", "forced");

/** @param {Operation} operation */
export const entryTable = (operation) => table(["Account", "Type", ">Change", ">Available", ">Balance"], (operation.entries ?? []).map((entry) => [
  accountLink(entry.account, entry.currency), entry.type, change(entry, membersOf(operation)[entry.member ?? 0]?.amount),
  money(entry.available), money(entry.balance, entry.currency),
]));

/**
 * One line of an operation.
 * @param {Step} step @param {...import("./dom.js").Child} more
 */
export const stepLine = (step, ...more) => h("div", { class: "step" },
  h("span", { class: "kind" }, step.hidden ? "hidden" : words(step.type)),
  h("span", { class: "what" }, parties(step), step.operation && operationLink(step.operation), step.force && forced(), step.reference && h("q", {}, given(step.reference)), ...more),
  step.amount && money(step.amount, step.currency));

/**
 * An operation in a list.
 * @param {Operation} operation @param {HTMLElement[]} lines
 */
export const item = (operation, lines = stepsOf(operation).map((step) => stepLine(step))) => h("li", {},
  h("div", { class: "head" }, operationLink(operation.transaction_id),
    operation.operations && operation.reference && h("q", {}, given(operation.reference)),
    h("time", {}, timeOf(operation).slice(0, 19)), operation.value_date && h("small", { class: "aside" }, `dated ${operation.value_date}`),
    operation.status !== "applied" && outcome(operation)),
  h("div", {}, ...lines));
