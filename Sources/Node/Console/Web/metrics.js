// The node's metrics, and how they change.

import { request } from "./api.js";

export class Metrics {
  /** @param {string} text In the format of Prometheus. */
  constructor(text) {
    this.milliseconds = performance.now();
    this.samples = [...text.matchAll(/^syncpay_(\w+)(\{.*\})? (\S+)$/gm)]
      .map(([, name, labels = "", value]) => ({ name, labels, value: Number(value) }));
  }

  static async read() { return new Metrics(await request("metrics")); }

  /**
   * The sum of the samples whose labels match; undefined if there is none.
   * @param {string} name @param {RegExp} labels
   */
  sum(name, labels = /(?:)/) {
    const found = this.samples.filter((sample) => sample.name === name && labels.test(sample.labels));
    return found.length ? found.reduce((sum, sample) => sum + sample.value, 0) : undefined;
  }

  /**
   * A counter's growth a second; null after a restart.
   * @param {Metrics} earlier @param {string} name @param {RegExp} [labels]
   */
  rate(earlier, name, labels) {
    const growth = (this.sum(name, labels) ?? 0) - (earlier.sum(name, labels) ?? 0);
    return growth < 0 ? null : growth * 1000 / (this.milliseconds - earlier.milliseconds);
  }

  /**
   * A quantile of what a histogram has counted meanwhile; null if that is nothing.
   * @param {Metrics} earlier @param {string} name @param {RegExp} wantedLabels @param {number} share
   */
  quantile(earlier, name, wantedLabels, share) {
    /** @type {Map<number, number>} */
    const counts = new Map();
    for (const metrics of [this, earlier]) {
      for (const { labels, value } of metrics.samples.filter((sample) => sample.name === `${name}_bucket`)) {
        if (!wantedLabels.test(labels)) continue;
        const bound = Number(/le="([^"]+)"/.exec(labels)?.[1].replace("+Inf", "Infinity"));
        counts.set(bound, (counts.get(bound) ?? 0) + (metrics === this ? value : -value));
      }
    }
    const wanted = share * (counts.get(Infinity) ?? 0);
    let [lower, below] = [0, 0];
    for (const [bound, count] of wanted > 0 ? [...counts].sort((a, b) => a[0] - b[0]) : []) {
      if (count >= wanted) return bound === Infinity ? lower : lower + (bound - lower) * (wanted - below) / (count - below);
      [lower, below] = [bound, count];
    }
    return null;
  }
}
