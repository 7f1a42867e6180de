// Which steps belong to one order. A group may have steps of several.

import { filledPage, get, optional } from "./api.js";
import { minorUnits, sum } from "./format.js";
import { membersOf, originalOf } from "./steps.js";

/** @typedef {import("./types.js").Operation} Operation */
/**
 * A step as it is now. `place` is its position in a group.
 * @typedef {import("./types.js").Step & {id: string, place?: number, refunded?: string, now?: ?import("./types.js").Hold}} Part
 */
/**
 * @typedef {object} Order
 * @property {Operation[]} operations Oldest first; also rejected ones that name a part.
 * @property {Part[]} parts Its applied steps.
 * @property {Part[]} roots The holds or payments with which it began.
 * @property {boolean} isWhole
 */

const operationCountMax = 100;

/** @param {Operation} operation @returns {Part[]} */
const partsOf = (operation) => membersOf(operation).map((step, member) => ({
  ...step, id: operation.transaction_id, place: operation.operations && member,
  refunded: operation.refunded ?? operation.refunded_members?.find((one) => one.member === member)?.refunded,
})).filter((part) => !part.hidden);

/** @param {Part} a @param {Part} b */
const isSame = (a, b) => a.id === b.id && a.place === b.place;

/**
 * Whether a step names a part. The refund of a whole group names its payments and captures.
 * @param {import("./types.js").Step} step @param {Part} part
 */
export const names = (step, part) => originalOf(step) === part.id &&
  (step.member === undefined ? part.place === undefined || part.refunded !== undefined : step.member === part.place);

/**
 * What can still be refunded of a step.
 * @param {Part} part
 */
export const refundable = ({ amount, refunded }) => amount && refunded && minorUnits(amount) > minorUnits(refunded) ? sum([amount], [refunded]) : null;

/**
 * Some steps with all that they name.
 * @param {Part[]} steps @param {Map<string, Operation>} found @param {AbortSignal} signal
 */
async function ancestry(steps, found, signal) {
  const all = [...steps];
  // The loop also visits what it adds.
  for (const step of all) {
    const id = originalOf(step);
    const original = id && (found.get(id) ??
      (found.size < operationCountMax && await optional(get(`v1/operations/${encodeURIComponent(id)}`, {}, signal))));
    if (!original) continue;
    found.set(original.transaction_id, original);
    all.push(...partsOf(original).filter((part) => names(step, part) && !all.some((known) => isSame(known, part))));
  }
  return all;
}

/**
 * Adds the operations that name the found ones. Returns false if there may be more.
 * @param {Map<string, Operation>} found @param {AbortSignal} signal
 */
async function addLater(found, signal) {
  for (const operation of found.values()) {
    if (operation.status !== "applied" || !membersOf(operation).some(({ type }) => ["hold", "payment", "capture"].includes(type))) continue;
    const query = { original: operation.transaction_id, order: "asc" };
    /** @type {?import("./types.js").OperationPage} */
    const page = found.size >= operationCountMax ? null : await filledPage("operations", query, operationCountMax - found.size, signal)
      .catch((error) => { if (!["not_indexed", "index_building"].includes(error.body?.code)) throw error; });
    for (const later of page?.operations ?? []) found.set(later.transaction_id, later);
    if (page?.next_cursor !== null) return false;
  }
  return true;
}

/**
 * The steps of one operation that belong to the order. A payment beside them, such as a fee, does
 * if one of their accounts pays it, and if the group serves no other order.
 * @param {Part[]} steps @param {Part[]} known @param {Part[]} earlier
 */
function ownAmong(steps, known, earlier) {
  /** @type {Part[]} */
  const own = [];
  for (const step of steps) {
    if (known.some((part) => isSame(part, step)) || [...earlier, ...own].some((part) => names(step, part))) own.push(step);
  }
  const isShared = steps.some((step) => !own.includes(step) && (step.type === "hold" || originalOf(step)));
  return steps.filter((step) => own.includes(step) ||
    (!isShared && step.type === "payment" && own.some(({ sender, receiver }) => [sender, receiver].includes(step.sender))));
}

/**
 * The order of an operation, or of one of its members.
 * @param {Operation} start @param {number | undefined} member @param {AbortSignal} signal @returns {Promise<Order>}
 */
export async function readOrder(start, member, signal) {
  const found = new Map([[start.transaction_id, start]]);
  const known = await ancestry(partsOf(start).filter(({ place }) => (member ?? place) === place), found, signal);
  const isWhole = await addLater(found, signal);
  const [operations, parts] = [/** @type {Operation[]} */ ([]), /** @type {Part[]} */ ([])];
  for (const operation of [...found.values()].sort((a, b) => a.event.sequence - b.event.sequence)) {
    const own = ownAmong(partsOf(operation), known, parts);
    if (own.length > 0) operations.push(operation);
    if (operation.status === "applied") parts.push(...own);
  }
  for (const part of parts.filter(({ type }) => type === "hold")) {
    part.now = await optional(get(`v1/holds/${encodeURIComponent(part.id)}`, { member: part.place }, signal));
  }
  const holds = parts.filter(({ type }) => type === "hold");
  const payments = parts.filter(({ type }) => type === "payment");
  // Of a group of payments, those of the first sender are the sale, and the others what follows from it.
  return { operations, parts, isWhole, roots: holds.length > 0 ? holds : payments.filter(({ id, sender }) => id === payments[0].id && sender === payments[0].sender) };
}
