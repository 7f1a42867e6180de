// Parts of an operation that several views show.

import { accountLink, banner, given, h, money, table } from "./dom.js";
import { capital, words } from "./format.js";

/**
 * The accounts that a step names.
 * @param {import("./types.js").Step} step
 */
export const parties = ({ sender, receiver, account, currency }) => sender && receiver
  ? h("span", {}, accountLink(sender, currency), " → ", accountLink(receiver, currency))
  : account && accountLink(account, currency);

/**
 * Why an operation is rejected, and what helps.
 * @param {import("./types.js").Operation} operation
 */
export const cause = ({ code, error = "", member, operations }) => banner("bad",
  h("strong", {}, `Rejected: ${words(code)}${operations ? `, in member ${member}` : ""}. `),
  given(`${capital(error.replace(/^.*? is rejected[^:]*: /, ""))}.`));

/** @param {import("./types.js").Entry[]} entries */
export const entryTable = (entries) => table(["Account", "Type", ">Change", ">Available", ">Balance"], entries.map((entry) => [
  accountLink(entry.account, entry.currency), entry.type, money(entry.amount), money(entry.available),
  money(entry.balance, entry.currency),
]));
