// The frame around the views: the address, the user, and whether the node answers.

import { account } from "./account.js";
import { accounts } from "./accounts.js";
import { Problem, get, hasKey, health, identity, repeat, setKey } from "./api.js";
import { books } from "./books.js";
import { address, banner, button, card, field, fill, form, given, h, heading, input, note, refresh, values } from "./dom.js";
import { operation } from "./operation.js";
import { operations } from "./operations.js";
import { order } from "./order.js";
import { overview } from "./overview.js";
import { receipt } from "./receipt.js";
import { search, suggest } from "./search.js";
import { settings } from "./settings.js";

/** @type {Map<string, import("./types.js").View>} */
const views = new Map(Object.entries({
  "": overview, accounts, account, books, operations, feed: operations, operation, order, receipt, settings, search,
}));
const part = (/** @type {string} */ selector) => /** @type {HTMLElement} */ (document.querySelector(selector));

let shown = new AbortController();
/** Whether the view could not be made, for a reason that may pass. */
let isBroken = false;
/** @type {import("./types.js").Member[]} */
let others = [];

/** @param {Problem} reason */
const keyForm = (reason) => [heading("", "Sign in"), h("div", { class: "narrow" }, card("Your key",
  (hasKey() || reason.body.code === "origin_unknown") && banner("bad", reason.message),
  form(({ key }) => {
    setKey(key.trim());
    refresh();
  }, field("API key or token", input("key", "", { type: "password", required: true, pattern: " *[!-~]+ *" })),
  h("button", { class: "primary" }, "Sign in")),
  note("The key stays in this tab, and goes only to this node. The console can do what the key can, and no more.")))];

async function identify() {
  Object.assign(identity, { principal: null, rules: null }, await get("v1/identity"));
  fill(part("#sandbox"), identity.sandbox && banner("warning", h("strong", {}, "This is a sandbox."),
    " Its clock can be moved, and its data is removed when it ends."));
  get("v1/members").then((/** @type {import("./types.js").Members} */ cluster) => {
    others = cluster.members.filter((member) => member.name !== cluster.node_id && member.client);
  }, () => {});
}

/** @param {boolean} [isRequested] Whether the user has asked for the view, which then gets the focus. */
async function show(isRequested = false) {
  shown.abort();
  const { signal } = shown = new AbortController();
  const [, name = "", query = ""] = /^#\/(\w*)\??(.*)/.exec(location.hash) ?? [];
  const [main, focused] = [part("main"), document.activeElement];
  main.setAttribute("aria-busy", "true");
  let contents;
  let status = 200;
  try {
    // Without a leader the node knows no rights, but its health still shows.
    await identify().catch((error) => { if (error.status !== 503 || name !== "") throw error; });
    contents = await views.get(name)?.(new URLSearchParams(query), signal) ?? [heading("", "There is no such page")];
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    status = error.status;
    const isStranger = [401, 429].includes(status) || ["certificate_required", "origin_unknown"].includes(error.body.code ?? "");
    if (isStranger) identity.principal = null;
    const title = status === 404 ? "Not found" : status === 403 ? "Not allowed" : "This cannot be shown";
    contents = isStranger ? keyForm(error) : [heading("", title), banner("bad", given(error.message))];
  }
  if (signal.aborted) return;
  isBroken = status === 0 || status >= 500;
  // Somebody who has begun to type in the search box meanwhile keeps the focus.
  const takesFocus = main.contains(document.activeElement) || (isRequested && [focused, document.body].includes(document.activeElement));
  fill(main, ...contents).removeAttribute("aria-busy");
  document.title = `${part("h1").textContent} · syncpay`;
  if (takesFocus) part("h1").focus();
  for (const link of document.querySelectorAll("nav a")) {
    const isHere = [address(name), address(`${name.replace(/^(order|feed)$/, "operation")}s`)].includes(link.getAttribute("href") ?? "");
    link.setAttribute("aria-current", isHere ? "page" : "false");
  }
  fill(part("#user"), identity.principal && given(identity.principal), hasKey() && button("Sign out", () => {
    setKey(null);
    refresh();
  }));
}

let heard = new Date();

/** Marks the page while the node is silent, and makes it again afterwards. */
async function watch() {
  // A refusal is an answer too.
  const answer = await health().catch((error) => error.status === 403 ? { payments_refused: null } : null);
  const wasSilent = document.body.classList.contains("stale");
  document.body.classList.toggle("stale", !answer);
  if (answer) {
    heard = new Date();
    fill(part("#silence"));
    if (wasSilent || (isBroken && !answer.payments_refused)) await show();
  } else if (!wasSilent) {
    const links = others.flatMap(({ name, client }) => {
      const origin = /^https?:\/\//.test(client ?? "") ? client : `http://${client}`;
      return [" ", h("a", { href: `${origin}/console${location.hash}` }, `Try ${name}.`)];
    });
    fill(part("#silence"), banner("bad", h("strong", {}, "This node does not respond."),
      ` What you see is stale, from ${heard.toISOString().slice(11, 19)} UTC. The page recovers by itself.`, ...links));
  }
}

part("#search").addEventListener("submit", (event) => {
  event.preventDefault();
  location.hash = address("search", { q: values(/** @type {HTMLFormElement} */ (event.target)).q.trim() });
});
suggest(part("#search"));
addEventListener("keydown", (event) => {
  if (event.key !== "/" || document.activeElement?.matches("input, textarea, select")) return;
  event.preventDefault();
  part("#search input").focus();
});
addEventListener("hashchange", () => {
  document.querySelector("dialog")?.close();
  show(true);
});
show();
repeat(1000, new AbortController().signal, watch);
