// Charts. Lines are SVG that stretches; labels are text beside it, so they keep their size.

import { dressed, fill, h } from "./dom.js";

/** @param {string} tag @param {import("./dom.js").Attributes} attributes @param {...Element} children */
const svg = (tag, attributes, ...children) =>
  fill(dressed(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes), ...children);

/**
 * @param {string} description For those who cannot see it.
 * @param {{name: string, points: (?[number, number])[]}[]} lines Both coordinates are from 0 to 1;
 *   null is a gap.
 * @param {string[]} heights Labels from the top to the bottom.
 * @param {string[]} widths Labels from the left to the right.
 */
export function lineChart(description, lines, heights, widths) {
  const paths = lines.map(({ points }, number) => svg("path", {
    class: `line line${number}`,
    d: points.map((point, place) => point
      ? `${points[place - 1] ? "L" : "M"}${(point[0] * 100).toFixed(2)},${(100 - point[1] * 100).toFixed(2)}h0` : "")
      .join(""),
  }));
  const labels = (/** @type {string[]} */ texts) => texts.map((text) => h("span", {}, text));
  return h("div", { class: "chart" },
    h("div", { class: "heights" }, ...labels(heights)),
    svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img", "aria-label": description },
      svg("path", { class: "rule", d: "M0,0H100M0,50H100M0,100H100" }), ...paths),
    h("div", { class: "widths" }, ...labels(widths)),
    h("div", { class: "legend" }, ...lines.map(({ name }, number) => h("span", {},
      svg("svg", { viewBox: "0 0 24 8", "aria-hidden": "true" }, svg("path", { class: `line line${number}`, d: "M1,4H23" })),
      name))));
}

/**
 * The last values of some series, which are a second apart.
 * @param {string} description @param {Record<string, (?number)[]>} series
 * @param {(value: number) => string} text
 */
export function liveChart(description, series, text) {
  const seconds = Math.max(10, ...Object.values(series).map((all) => all.length - 1));
  const greatest = Math.max(0, ...Object.values(series).flat().map((value) => value ?? 0)) || 1;
  const power = 10 ** Math.floor(Math.log10(greatest));
  const top = power * ([1, 2, 4, 6, 8].find((factor) => power * factor >= greatest) ?? 10);
  const lines = Object.entries(series).map(([name, all]) => {
    const last = all.filter((value) => value !== null).pop() ?? null;
    return {
      name: last === null ? name : `${name}: ${text(last)}`,
      points: all.map((value, place) => value === null ? null
        : /** @type {[number, number]} */ ([1 - (all.length - 1 - place) / seconds, value / top])),
    };
  });
  return lineChart(description, lines, [top, top / 2, 0].map(text), [`${seconds} s ago`, "now"]);
}

/**
 * An interval on a scale from -range to range, with marks at 0 and at ± limit.
 * @param {number} middle @param {number} bound @param {number} range @param {number} [limit]
 */
export function interval(middle, bound, range, limit) {
  const x = (/** @type {number} */ value) => 50 + 48 * value / range;
  return svg("svg", { class: "interval", viewBox: "0 0 100 20", preserveAspectRatio: "none", "aria-hidden": "true" },
    svg("path", { class: "rule", d: "M0,10H100M50,0V20" }),
    svg("path", { class: "limit", d: limit ? `M${x(-limit)},0V20M${x(limit)},0V20` : "" }),
    svg("path", { class: "span", d: `M${x(middle - bound)},10H${x(middle + bound)}` }));
}
