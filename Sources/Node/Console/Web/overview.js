// The view of the cluster's health, as this node sees it.

import { pay } from "./actions.js";
import { Problem, get, health, may, repeat, request } from "./api.js";
import { interval, liveChart } from "./chart.js";
import { badge, banner, button, card, columns, facts, fill, h, heading, money, note, table } from "./dom.js";
import { capital, count, duration, size } from "./format.js";
import { Metrics } from "./metrics.js";

/** @typedef {import("./types.js").Members} Members */

/**
 * The samples of the last minute. They outlive the view.
 * @type {Metrics[]}
 */
let history = [];
const sampleCount = 62;
const operationRoutes = /"(\/pay|\/payment|\/v1\/(payments|operations|groups|holds)|.*\/(capture|void|refund))"/;

/** @template T @param {boolean} isAllowed @param {() => Promise<T>} ask @returns {Promise<?T>} */
const unlessRefused = async (isAllowed, ask) => !isAllowed ? null : ask().catch((error) => {
  if (error instanceof Problem && error.status !== 0) return null;
  throw error;
});

/** @param {import("./types.js").Health} own @param {?Members} cluster
 * @param {import("./types.js").Finding[]} findings */
function sentence(own, cluster, findings) {
  if (own.payments_refused) return banner("bad", `${own.node_id} accepts no payments: ${own.payments_refused.reason}.`);
  const lost = cluster?.members.filter((member) => member.health !== "healthy").map((member) => member.name) ?? [];
  const leads = cluster?.leader ? `, and ${cluster.leader} leads` : "";
  if (lost.length) return banner("warning", `Payments are accepted${leads}, but there is no response from ${lost.join(" and ")}.`);
  const problem = findings.find((finding) => finding.level === "problem");
  if (problem) return banner("warning", `Payments are accepted, but there is a problem: ${problem.finding}.`);
  const nodes = cluster && cluster.members.length > 1 ? `All ${cluster.members.length} nodes are` : "The node is";
  return banner("good", `${nodes} up${leads}. Payments are accepted.`);
}

/** @param {(now: Metrics, earlier: Metrics) => ?number} change */
const series = (change) => history.slice(1).map((now, place) => change(now, history[place]));

/** @param {RegExp} labels */
const operations = (labels) => series((now, earlier) => now.rate(earlier, "ledger_operations_total", labels));

/** @param {number} share */
const latency = (share) => series((now, earlier) =>
  now.quantile(earlier, "http_request_duration_seconds", operationRoutes, share));

/** @param {Members} cluster */
const members = (cluster) => [
  table(["Node", "Role", "State", ">Batches behind"], cluster.members.map((member) => [
    member.name + (member.name === cluster.node_id ? " (this one)" : ""),
    member.name === cluster.leader ? h("strong", {}, "leader") : member.role,
    badge(member.health === "healthy" ? "good" : member.health === "down" ? "bad" : "warning", member.health),
    member.lag_batches === null ? "–" : count(member.lag_batches),
  ])),
  note(`Term ${cluster.term}.${cluster.leader === cluster.node_id ? "" : " Only the leader knows how far the others are behind."}`),
];

/** @param {import("./types.js").Status} status @param {number} [tolerance] */
function clocks({ node_id: name, clock, peer_health: peers }, tolerance) {
  const all = [
    { name, offset: -clock.correction, bound: clock.bound },
    ...Object.entries(peers).flatMap(([name, peer]) => peer.clock_offset === null || !peer.healthy ? []
      : [{ name, offset: peer.clock_offset, bound: peer.clock_offset_bound ?? 0 }]),
  ].sort((a, b) => a.name.localeCompare(b.name));
  const range = Math.max(tolerance ?? 0, ...all.map(({ offset, bound }) => Math.abs(offset) + bound));
  const reference = { external: "time servers", cluster: "the nodes' median" }[clock.reference] ?? "its own host";
  return [
    h("div", { class: "clocks" }, ...all.flatMap(({ name, offset, bound }) => [
      h("span", {}, name), interval(offset, bound, range, tolerance),
      h("span", { class: "money" }, `${duration(offset)} ± ${duration(bound)}`,
        !!tolerance && Math.abs(offset) > tolerance && badge("warning", "off")),
    ])),
    note(`Each host's clock against corrected time${tolerance ? `; the dashes are the tolerance of ${duration(tolerance)}` : ""}. ` +
      `${name} is ${clock.status}, and follows ${reference}.`),
  ];
}

/** @param {string} text @param {Metrics} metrics */
function checkpoint(text, metrics) {
  const [, events, root] = text.split("\n");
  const signers = [...new Set([...text.matchAll(/^— \S+\/\S+\/(\S+) /gm)].map((match) => match[1]))].sort();
  return facts([
    ["Events", count(Number(events))],
    ["Age", metrics.samples.length ? duration(Math.ceil(metrics.sum("checkpoint_age_seconds") ?? 0)) : "unknown"],
    ["Signed by", signers.join(", ")], ["Root", h("code", {}, root)],
  ]);
}

/** @param {Metrics} metrics */
function disk(metrics) {
  const full = metrics.sum("disk_full_seconds");
  return facts([
    ["Log", size(metrics.sum("log_bytes") ?? 0)], ["Free", size(metrics.sum("disk_free_bytes") ?? 0)],
    ["Reserve", size(metrics.sum("disk_reserve_bytes") ?? 0)], ["Full in", full ? duration(full) : "not in sight"],
  ]);
}

/** @param {import("./types.js").Finding[]} findings */
const advice = (findings) => findings.length === 0 ? note("This node has found no problems.")
  : h("ul", { class: "findings" }, ...findings.map(({ level, node, finding, cure, section }) => h("li", {},
    badge(level === "problem" ? "bad" : "warning", level), ` ${node ? `${node}: ${finding}` : capital(finding)}.`,
    h("p", { class: "note" }, ...cure.split("`").map((part, place) => place % 2 ? h("code", {}, part) : part),
      " To read more, run ", h("code", {}, `syncpay manual '${section}'`), "."))));

/**
 * What has moved today, and what is held. The node reads all accounts for it.
 * @param {AbortSignal} signal
 */
async function moneyTable(signal) {
  const [{ today, zone }, all] = await Promise.all([get("v1/periods", {}, signal), get("v1/totals", {}, signal)]);
  /** @type {{totals: {currency: string, received: string, sent: string}[]}} */
  const dated = await get("v1/trial-balance", { from: today, through: today, limit: 1 }, signal);
  /** @type {import("./types.js").Total[]} */
  const totals = all.totals;
  // Within the whole ledger, all that is sent is received.
  const isWhole = may("read:balance", "");
  const titles = isWhole ? [">Moved today", ">Held now"] : [">Received today", ">Sent today", ">Outgoing holds"];
  return totals.length === 0 ? [note("There is no account yet.")] : [table(["Currency", ...titles], totals.map(({ currency, held_out: held }) => {
    const { received = "0", sent = "0" } = dated.totals.find((total) => total.currency === currency) ?? {};
    return [currency, ...[received, ...isWhole ? [] : [sent], held].map((amount) => money(amount))];
  })), note(`Operations dated ${today} in the books, whose time zone is ${zone}.`)];
}

/** @param {AbortSignal} signal */
function moneyCard(signal) {
  const place = h("div", { class: "stack" }, note("Adding up…"));
  let next = 0;
  async function update() {
    const start = performance.now();
    if (start < next) return;
    fill(place, ...await moneyTable(signal).catch((error) => {
      if (!(error instanceof Problem)) throw error;
      return [note(`${error.message}.`)];
    }));
    // A large ledger is asked seldom.
    next = start + Math.max(2000, 30 * (performance.now() - start));
  }
  update().then(() => repeat(1000, signal, update));
  return card("Money", place);
}

/** @type {import("./types.js").View} */
export async function overview(_, signal) {
  const [state, rest] = [h("div", { role: "status" }), h("div", { class: "stack" })];
  const absent = (/** @type {boolean} */ isAllowed, /** @type {string} */ role) =>
    note(isAllowed ? "This is not available right now." : `This needs the role ${role}.`);
  const isOperator = may("operate");
  const isAuditor = may("audit") || may("backup");
  async function update() {
    const [own, measured, cluster, status, signed, found] = await Promise.all([
      health(), unlessRefused(isOperator || may("metrics"), Metrics.read), unlessRefused(true, () => get("v1/members")),
      unlessRefused(isOperator || isAuditor, () => get("status")),
      unlessRefused(isAuditor || may("read:events"), () => request("v1/checkpoint")),
      unlessRefused(isOperator, () => get("v1/findings")),
    ]);
    const metrics = measured ?? new Metrics("");
    const unmeasured = () => absent(isOperator || may("metrics"), "metrics");
    const recent = history.filter((sample) => metrics.milliseconds - sample.milliseconds < 90000);
    history = [...recent, metrics].slice(-sampleCount);
    const said = sentence(own, cluster, found?.findings ?? []);
    // A screen reader speaks each change.
    if (said.textContent !== state.textContent) fill(state, said);
    fill(rest,
      columns(
        card("Operations a second", !measured ? unmeasured() : liveChart("Applied and rejected operations a second",
          { applied: operations(/outcome="applied"/), rejected: operations(/outcome="(?!applied|duplicate)/) },
          (rate) => count(Number(rate.toPrecision(3))))),
        card(`Response time at ${own.node_id}`, !measured ? unmeasured() : liveChart("Median and 99th percentile of the response time",
          { median: latency(0.5), "99 %": latency(0.99) }, duration))),
      columns(
        card("Nodes", ...cluster ? members(cluster) : [absent(true, "")]),
        card("Clocks", ...status ? clocks(status, metrics.sum("clock_tolerance_seconds"))
          : [absent(isOperator || isAuditor, "operate")])),
      columns(
        card("Newest checkpoint", signed ? checkpoint(signed, metrics) : absent(isAuditor || may("read:events"), "audit")),
        card(`Disk of ${own.node_id}`, measured ? disk(metrics) : unmeasured()),
        card("Needs attention", found ? advice(found.findings) : absent(isOperator, "operate"))));
    return cluster;
  }
  const cluster = await update();
  repeat(1000, signal, async () => { await update(); });
  return [heading("Cluster", cluster?.cluster ?? "syncpay", may("pay") && button("Pay…", () => pay(), true)), state,
    may("read:balance") && moneyCard(signal), rest];
}
