// The view of the rules, the rights and the settings. It changes nothing.

import { get, identity, may, optional } from "./api.js";
import { card, columns, given, h, heading, note, table } from "./dom.js";

/** @param {string} text */
const code = (text) => h("code", {}, given(text));

/** @param {{principals: {principal: string, rules: string[]}[], keys: {id: string, principal: string, expires: ?string}[]}} access */
const rights = ({ principals, keys }) => [
  table(["Principal", "Rules"], principals.map(({ principal, rules }) => [given(principal), code(rules.join("  "))])),
  table(["Key", "Of", "Expires"], keys.map(({ id, principal, expires }) => [code(id), given(principal), expires?.slice(0, 10) ?? "never"])),
];

/** @type {import("./types.js").View} */
export async function settings() {
  const [rules, access, config] = await Promise.all([
    (may("operate") || may("policy")) && optional(get("v1/policy")),
    identity.principal && may("access") && optional(get("v1/access")),
    may("operate") && optional(get("config")),
  ]);
  const set = Object.entries(config || {}).flatMap(([section, keys]) => typeof keys === "object"
    ? Object.entries(keys).map(([key, value]) => [code(`${section}.${key}`), given(String(value).replace(/,/g, ", ") || "–")]) : []);
  return [heading("", "Settings"), columns(
    h("div", { class: "stack" },
      card("Your rights", identity.rules ? h("p", {}, code(identity.rules.join("  ")))
        : note("This node requires no credentials: anyone who reaches it may pay and read.")),
      card("Rules of the cluster", !rules ? note("This needs the role operate.")
        : table(["Rule", "Value"], rules.policy.map((/** @type {{key: string, value: ?string, set: boolean}} */ rule) =>
          [code(rule.key), rule.set ? h("strong", {}, `${rule.value} (set)`) : rule.value ?? "as the leader's settings say"]))),
      card("Rights of clients", ...access ? rights(access) : [note("This needs a key with the role access.")])),
    card("Settings of this node", config ? table(["Setting", "Value"], set) : note("This needs the role operate."))),
  ];
}
