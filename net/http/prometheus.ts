/** `/metrics`. Values are read from the server at each scrape. Java: PrometheusMetricsProvider. */
import { AggregatorRegistry, collectDefaultMetrics, Registry } from "prom-client";
import type { PrometheusContentType } from "prom-client";
import type { Millis } from "../../core/actor.ts";
import { quantile } from "../../core/pipeline/summary.ts";
import type { Summary } from "../../core/pipeline/summary.ts";
import { METRICS, samplesOf } from "../../core/server/monitoring/metrics.ts";
import type { Metric } from "../../core/server/monitoring/metrics.ts";
import type { MetricsSettings } from "../config/metrics-keys.ts";
import { monotonicNow } from "../host/host.ts";
import type { Instance } from "../server/instance.ts";
import { reply } from "./listener.ts";
import type { Handler } from "./listener.ts";

const QUANTILES = [0.5, 0.9, 0.99];
/** With regular scrapes, quantiles cover the last one to two windows. */
const WINDOW: Millis = 300_000;

/** One per process: prom-client's collectors cannot be stopped. */
let processRegistry: Registry | undefined;
/** Earlier copies of each histogram's buckets. Resetting the statistics replaces the array, which drops its copies. */
const baselines = new WeakMap<number[], { at: Millis; older: number[]; newer: number[] }>();

export function prometheusHandler(instance: Instance, { processMetrics }: MetricsSettings): Handler {
  if (processMetrics && processRegistry === undefined)
    collectDefaultMetrics({ register: (processRegistry = new Registry()) });
  return async ({ method }, response, { pathname }) => {
    if (pathname !== "/metrics") return reply(response, 404, "Not found; see /metrics\n");
    if (method !== "GET" && method !== "HEAD") return reply(response, 405, "Method not allowed\n");
    const [status, now] = [instance.monitor.status(), monotonicNow()];
    const families = METRICS.flatMap((metric) => {
      const { name, help, type } = metric;
      const values = samplesOf(metric, status, now).flatMap(([key, value]): object[] => {
        const labels = key === undefined ? {} : { key };
        if (typeof value === "number") return [{ labels, value }];
        const recent = recentBuckets(value, now);
        return [
          ...QUANTILES.map((q) => ({ labels: { ...labels, quantile: q }, value: quantile(recent, q) })),
          { labels, metricName: `${name}_count`, value: value.count },
          { labels, metricName: `${name}_sum`, value: value.sum },
        ];
      });
      return namesOf(metric).map((each) => ({ name: each, help, type, values, aggregator: "first" }));
    });
    // The way to give prom-client values that were measured elsewhere.
    const own = AggregatorRegistry.aggregate<PrometheusContentType>([
      families.filter(({ values }) => values.length > 0),
    ]);
    const registry = processMetrics ? Registry.merge([own, processRegistry!]) : own;
    // prom-client writes "Nan", which Prometheus reads but stricter parsers do not.
    reply(response, 200, (await registry.metrics()).replaceAll(" Nan\n", " NaN\n"), registry.contentType);
  };
}

/**
 * Apache 3.10 ends each counter with `_total` (ZOOKEEPER-4741), and earlier releases do not. In Prometheus' text format
 * the two are separate families. In OpenMetrics they would clash, so that format must not be offered.
 */
function namesOf({ name, type }: Metric): string[] {
  return type === "counter" && !name.endsWith("_total") ? [name, `${name}_total`] : [name];
}

function recentBuckets({ buckets }: Summary, now: Millis): number[] {
  let baseline = baselines.get(buckets);
  if (baseline === undefined || now >= baseline.at + WINDOW) {
    baseline = { at: now, older: baseline?.newer ?? [], newer: [...buckets] };
    baselines.set(buckets, baseline);
  }
  const { older } = baseline;
  return buckets.map((count, i) => count - (older[i] ?? 0));
}
