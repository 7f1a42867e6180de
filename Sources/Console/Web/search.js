// The view of what the search box finds. One find leads straight to its view.

import { get, may, optional } from "./api.js";
import { address, card, given, h, heading, note, table } from "./dom.js";

/** @type {import("./types.js").View} */
export async function search(query) {
  const text = query.get("q") ?? "";
  const sequence = /^#?[1-9][\d,]{0,18}$/.test(text) ? BigInt(text.replace(/\D/g, "")) : 0n;
  const [operation, named, page] = await Promise.all([
    may("read:events") && optional(get(`v1/operations/${encodeURIComponent(text)}`)),
    may("read:balance") && optional(get("v1/accounts", { prefix: text, limit: 20 })),
    may("read:events") && sequence > 0n && get("v1/events", { after: String(sequence - 1n), limit: 1 })
      .catch((error) => { if (error.status !== 409) throw error; }),
  ]);
  /** @type {import("./types.js").Account[]} */
  const accounts = named?.accounts ?? [];
  const event = page?.events?.[0];
  const finds = [
    ...operation ? [["operation", text, address("operation", { id: text })]] : [],
    ...accounts.filter(({ account }) => account === text).map(({ currency }) =>
      [`account in ${currency}`, text, address("account", { name: text, currency })]),
    ...String(event?.event.sequence) === String(sequence)
      ? [[`event ${sequence}`, event.transaction_id, address("operation", { id: event.transaction_id })]] : [],
    ...accounts.some(({ account }) => account !== text)
      ? [["accounts that begin so", `${text}…`, address("accounts", { prefix: text })]] : [],
  ];
  if (finds.length === 1) location.replace(finds[0][2]);
  return [heading("Search", text), card("Found", finds.length
    ? table(["Name", "What"], finds.map(([kind, name, href]) => [h("a", { href }, given(name)), kind]))
    : note("No operation has this id or sequence, and no account begins so, as far as you may see."))];
}
