// The parts that pages are made of. Strings always become text, never markup.

import { queryText } from "./api.js";
import { grouped, words } from "./format.js";

/** @typedef {Node | string | false | null | undefined} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: Event) => void)>} Attributes */

/** @template {Element} E @param {E} parent @param {...Child} children */
export function fill(parent, ...children) {
  parent.replaceChildren(...children.flatMap((child) => child ? [child] : []));
  return parent;
}

/**
 * Sets attributes; a function listens to the event of its name.
 * @template {Element} E @param {E} element @param {Attributes} attributes
 */
export function dressed(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value || value === 0) element.setAttribute(name, value === true ? "" : String(value));
  }
  return element;
}

/** @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag @param {Attributes} attributes @param {...Child} children */
export const h = (tag, attributes = {}, ...children) =>
  fill(dressed(document.createElement(tag), attributes), ...children);

/**
 * The address of a view.
 * @param {string} view @param {import("./api.js").Query} query
 */
export const address = (view, query = {}) => `#/${view}${queryText(query)}`;

/**
 * A user's text, which cannot change the direction of the text around it.
 * @param {string} [text]
 */
export const given = (text) => h("bdi", {}, text);

/** @param {string} view @param {import("./api.js").Query} query @param {string} text */
export const link = (view, query, text) => h("a", { href: address(view, query) }, given(text));

/** @param {string} name @param {string} [currency] */
export const accountLink = (name, currency) => link("account", { name, currency }, name);

/** @param {string} id */
export const operationLink = (id) => link("operation", { id }, id);

/** @param {string} amount @param {string} [currency] */
export const money = (amount, currency) =>
  h("span", { class: "money" }, grouped(amount), currency && h("small", {}, ` ${currency}`));

/** @param {string} text */
export const note = (text) => h("p", { class: "note" }, text);

/** @param {string} text @param {() => void} click @param {boolean} isPrimary */
export const button = (text, click, isPrimary = false) =>
  h("button", { type: "button", class: isPrimary && "primary", click }, text);

const signs = { good: "✓", warning: "!", bad: "✕", plain: "•" };
/** @typedef {keyof typeof signs} Tone */

/** @param {Tone} tone */
const sign = (tone) => h("span", { class: "sign", "aria-hidden": "true" }, signs[tone]);

/** @param {Tone} tone @param {string} text */
export const badge = (tone, text) => h("span", { class: `badge ${tone}` }, sign(tone), text);

/** @param {Tone} tone @param {...Child} children */
export const banner = (tone, ...children) =>
  h("div", { class: `banner ${tone}` }, sign(tone), h("div", {}, ...children));

/** @param {{status: string, code: string}} operation */
export const outcome = ({ status, code }) => badge(status === "applied" ? "good" : "bad", words(code));

/**
 * The head of a page.
 * @param {string} kind @param {string} title @param {...Child} tools
 */
export const heading = (kind, title, ...tools) => h("div", { class: "heading" },
  h("h1", { tabindex: -1 }, kind && h("small", {}, `${kind} `), given(title)),
  h("div", { class: "tools" }, ...tools));

/** @param {string} title @param {...Child} children */
export const card = (title, ...children) => h("section", { class: "card" }, h("h2", {}, title), ...children);

/** @param {...Child} cards */
export const columns = (...cards) => h("div", { class: "columns" }, ...cards);

/**
 * Names with their values. Those without a value are left out.
 * @param {[string, Child][]} pairs
 */
export const facts = (pairs, kind = "facts") => h("dl", { class: kind },
  ...pairs.map(([name, value]) => value && h("div", {}, h("dt", {}, given(name)), h("dd", {}, value))));

/**
 * A row of a table. A title that begins with ">" aligns its column to the right.
 * @param {string[]} titles @param {Child[]} cells
 */
export const row = (titles, cells) => h("tr", {}, ...cells.map((cell, place) => h("td",
  { class: titles[place].startsWith(">") && "right", "data-title": titles[place].replace(">", "") }, cell)));

/** @param {string[]} titles @param {Child[][]} rows */
export const table = (titles, rows) => h("table", { class: titles.length > 3 && "wide" },
  h("thead", {}, h("tr", {}, ...titles.map((title) =>
    h("th", { scope: "col", class: title.startsWith(">") && "right" }, title.replace(">", ""))))),
  h("tbody", {}, ...rows.map((cells) => row(titles, cells))));

/** @param {string} label @param {Node} control */
export const field = (label, control) => h("label", {}, h("span", {}, label), control);

/** @param {string} name @param {?string} [value] @param {Attributes} more */
export const input = (name, value, more = {}) =>
  h("input", { name, value, autocomplete: "off", spellcheck: "false", ...more });

/** @param {string} name @param {?string} chosen @param {string[]} values */
export const choice = (name, chosen, values) => h("select", { name }, new Option("all", ""),
  ...values.map((value) => h("option", { value, selected: value === chosen }, words(value))));

/** @param {HTMLFormElement} form @returns {Record<string, string>} */
export function values(form) {
  /** @type {Record<string, string>} */
  const found = {};
  new FormData(form).forEach((value, name) => { found[name] = String(value); });
  return found;
}

/** @param {(values: Record<string, string>) => void} submit @param {...Child} children */
export function form(submit, ...children) {
  const made = h("form", {}, ...children);
  made.addEventListener("submit", (event) => {
    event.preventDefault();
    submit(values(made));
  });
  return made;
}

/**
 * The query with some values changed.
 * @param {URLSearchParams} query @param {import("./api.js").Query} changes
 */
export const changed = (query, changes) => ({ ...Object.fromEntries(query), ...changes });

/**
 * A form that puts its values into the address.
 * @param {string} view @param {URLSearchParams} query @param {string} verb @param {...Child} fields
 */
export const filters = (view, query, verb, ...fields) => dressed(form(
  (found) => { location.hash = address(view, changed(query, { ...found, cursor: null })); },
  ...fields, h("button", {}, verb)), { class: "filters" });

/** @param {string} view @param {URLSearchParams} query @param {?string} next @param {string} name */
export const pager = (view, query, next, name = "cursor") => (next || query.has(name)) && h("p", { class: "pager" },
  query.has(name) && link(view, changed(query, { [name]: null }), "← First page"),
  next && link(view, changed(query, { [name]: next }), "Next page →"));

/**
 * Lets the user save a text.
 * @param {string} name @param {string} text
 */
export function save(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/** Makes the present view again. */
export const refresh = () => dispatchEvent(new Event("hashchange"));
