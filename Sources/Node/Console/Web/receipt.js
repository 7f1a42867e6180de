// Receipts, verified in the browser against the trust policy that the user has pinned.

import { Problem, optional, request } from "./api.js";
import { banner, button, card, columns, facts, field, fill, form, given, h, heading, link, note, refresh, save } from "./dom.js";
import { Unproven, conclusion, describe, fingerprint, verifyReceipt } from "./evidence.js";

const policyName = "syncpay.policy";

/** @param {string} text @param {string} [id] The operation that it must be of. */
async function verdict(text, id) {
  const policy = localStorage.getItem(policyName);
  if (!policy) return [banner("warning", "Not verified: ", link("receipt", {}, "pin a trust policy"), " first.")];
  try {
    const proven = await verifyReceipt(text, policy, await optional(request("v1/succession")) ?? "");
    if (id !== undefined && proven.record.id !== id) throw new Unproven("it is the receipt of another operation");
    return [banner(proven.outcome?.code === "applied" ? "good" : "warning", `Verified in this browser: ${conclusion(proven)}.`),
      facts(describe(proven).map(([name, value]) => [name, given(value)]))];
  } catch (error) {
    if (!(error instanceof Unproven || error instanceof Problem)) throw error;
    return [banner("bad", given(`Not proven: ${error.message}.`))];
  }
}

/**
 * The receipt of an operation. It comes later, when a checkpoint covers it.
 * @param {string} id @param {AbortSignal} signal
 */
export function receiptCard(id, signal) {
  const place = h("div", { class: "stack" }, note("Waiting for a signed checkpoint…"));
  request(`v1/receipts/${encodeURIComponent(id)}`, {}, { signal }).then(
    async (text) => fill(place, ...await verdict(text, id), h("p", {}, button("Save the receipt", () => save(`${id}.receipt`, text)))),
    (error) => fill(place, banner("warning", given(error.message))));
  return card("Receipt", place);
}

/**
 * A text that is typed, or read from a file.
 * @param {string} label @param {string} name
 */
function textOrFile(label, name) {
  const area = h("textarea", { name, rows: 7, required: true, spellcheck: "false" });
  const file = h("input", { type: "file", change: async () => { area.value = await file.files?.[0]?.text() ?? ""; } });
  return { area, fields: [field(label, area), field(`${label} from a file`, file)] };
}

/** @type {import("./types.js").View} */
export async function receipt() {
  const pinned = localStorage.getItem(policyName);
  const [policy, proof] = [textOrFile("Policy", "policy"), textOrFile("Receipt", "receipt")];
  const [result, refusal] = [h("div", { class: "stack", "aria-live": "polite" }), h("div", { "aria-live": "polite" })];
  policy.area.value = pinned ?? "";
  proof.area.addEventListener("input", () => fill(result));
  /** @param {Error} error */
  const refuse = (error) => fill(refusal, banner("bad", given(`It cannot be pinned: ${error.message}.`)));
  return [heading("", "Receipts"), columns(
    card("Trust policy",
      pinned ? banner("good", "Pinned in this browser: ", h("code", {}, await fingerprint(pinned)))
        : banner("warning", "None is pinned. A trust policy lists the keys whose signatures you accept."),
      form((typed) => fingerprint(typed.policy).then(() => {
        localStorage.setItem(policyName, typed.policy);
        refresh();
      }, refuse), ...policy.fields, refusal, h("div", { class: "tools" },
        button("Take this node's", () => request("v1/trust-policy").then((text) => { policy.area.value = text; }, refuse)),
        h("button", { class: "primary" }, "Pin"))),
      note("This page is only as honest as the node that serves it. To rely on no node, use your own copy of the policy " +
        "with tools/verify_receipt.html, which works offline.")),
    card("Verify a receipt",
      form(async (typed) => fill(result, ...await verdict(typed.receipt)), ...proof.fields,
        h("div", { class: "tools" }, h("button", { class: "primary" }, "Verify"))), result))];
}
