// The view of what happens now.

import { get, repeat } from "./api.js";
import { address, button, card, changed, field, filters, given, h, heading, input, money, note, operationLink, outcome, row, table } from "./dom.js";
import { count, exactTime, words } from "./format.js";
import { parties } from "./steps.js";

const rowCountMax = 100;
const types = ["payment", "hold", "capture", "void", "expiry", "refund", "group", "open_account", "change_account", "define_currency"];
const titles = [">Event", "Time (UTC)", "Operation", "Type", "Accounts", "Reference", ">Amount", "Outcome"];

/** @param {import("./types.js").Operation} event */
function line(event) {
  const step = event.operations?.find((member) => !member.hidden) ?? event;
  return row(titles, [
    count(event.event.sequence), h("time", {}, exactTime(BigInt(event.event.stamp.corrected)).slice(11, 23)),
    operationLink(event.transaction_id), event.operations ? `group of ${event.operations.length}` : words(event.type),
    parties(step), event.reference && given(event.reference), step.amount && money(step.amount, step.currency), outcome(event),
  ]);
}

/** @type {import("./types.js").View} */
export async function feed(query, signal) {
  const [prefix, type] = [query.get("prefix"), query.get("type")];
  const list = table(titles, []);
  const remark = note("");
  const empty = note("Nothing has happened lately.");
  const end = async () => Number((await get("v1/events", { after: "end" }, signal)).next);
  /** The event at which the list stands still; null while it follows. */
  let pausedAt = query.get("until");
  const last = pausedAt === null ? await end() : Number(pausedAt) || 0;
  let after = Math.max(0, last - (prefix || type ? 1000 : rowCountMax));

  /** @param {number} wait Seconds. @param {number} until */
  async function read(wait, until = Infinity) {
    /** @type {import("./types.js").EventPage} */
    const page = await get("v1/events", { after, prefix, type, wait, limit: 1000, entries: "false" }, signal);
    if (wait && pausedAt !== null) return;
    const events = page.events.filter(({ event }) => event.sequence <= until);
    list.tBodies[0].prepend(...events.slice(-rowCountMax).reverse().map(line));
    while (list.tBodies[0].rows.length > rowCountMax) list.tBodies[0].deleteRow(-1);
    empty.hidden = list.tBodies[0].rows.length > 0;
    const isBehind = wait > 0 && events.length === 1000;
    remark.textContent = isBehind ? "More happens than can be shown: some events are left out." : "";
    after = isBehind ? await end() : Math.min(page.next, until);
  }

  const pause = button(pausedAt === null ? "Pause" : "Go on", () => {
    pausedAt = pausedAt === null ? String(after) : null;
    pause.textContent = pausedAt === null ? "Pause" : "Go on";
    history.replaceState(null, "", address("feed", changed(query, { until: pausedAt })));
  }, true);
  await read(0, last);
  repeat(400, signal, async () => { if (pausedAt === null) await read(8); });
  query.delete("until");
  return [heading("", "Feed", pause), card("The newest first",
    filters("feed", query, "Filter", field("Accounts that begin with", input("prefix", prefix)),
      field("Type", h("select", { name: "type" }, new Option("all", ""),
        ...types.map((value) => h("option", { value, selected: value === type }, words(value)))))),
    remark, list, empty)];
}
