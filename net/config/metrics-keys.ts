/** The zoo.cfg keys of the Prometheus endpoint, and the ports that they give. Java: PrometheusMetricsProvider. */
import type { TlsSettings } from "../tls/settings.ts";
import type { Findings } from "./findings.ts";
import { ignored, missingTrust, optional, row, tlsRows } from "./rows.ts";
import type { ConfigDraft, KeyRow, Mutable, TlsUse } from "./rows.ts";
import { flag, listenHost, oneOf, tcpPort } from "./values.ts";
import type { ValueKind } from "./values.ts";

export interface MetricsSettings {
  readonly host?: string | undefined;
  /** Of plain HTTP. Undefined if there is only the port of {@link https}. */
  readonly tcpPort: number | undefined;
  /** `plainToo`: the port also takes plain HTTP. */
  readonly https?: { readonly tcpPort: number; readonly tls: TlsSettings; readonly plainToo: boolean };
  readonly processMetrics: boolean;
}

export interface MetricsDraft {
  host?: string;
  httpPort?: number;
  httpsPort?: number;
  processMetrics?: boolean;
  needClientAuth?: boolean;
  readonly tls: Mutable<TlsSettings>;
}

const DEFAULT_PORT = 7000;
const OFF = -1;
const METRICS_TLS: TlsUse = {
  prefix: "metricsProvider.ssl.",
  peers: "scrapers",
  settings: (draft) => draft.metrics.tls,
};
/** Those of the rows for TLS that Apache's provider has. */
const TLS_KEY = /\.ssl\.((key|trust)Store\.(location|password|type)|enabledProtocols|ciphersuites)$/;
const portOrOff: ValueKind<number> = { ...tcpPort, parse: (text) => (text === "-1" ? OFF : tcpPort.parse(text)) };
const PROMETHEUS = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
const provider = oneOf(
  PROMETHEUS,
  "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider",
  "org.apache.zookeeper.metrics.impl.NullMetricsProvider",
);

export const METRICS_KEYS: readonly KeyRow[] = [
  ...[
    row(
      "metricsProvider.className",
      { ...provider, name: "a class name of Apache's metrics providers" },
      "none",
      "the Prometheus provider serves /metrics",
      (d, v) => (d.prometheus = v === PROMETHEUS),
    ),
    row(
      "metricsProvider.httpPort",
      portOrOff,
      `${DEFAULT_PORT}; none with httpsPort`,
      "port of /metrics",
      (d, v) => (d.metrics.httpPort = v),
    ),
    row(
      "metricsProvider.httpHost",
      listenHost,
      "every interface",
      "bind address of /metrics",
      (d, v) => (d.metrics.host = v),
    ),
    row(
      "metricsProvider.exportJvmInfo",
      flag,
      true,
      "export process and Node.js metrics",
      (d, v) => (d.metrics.processMetrics = v),
    ),
    row(
      "metricsProvider.httpsPort",
      portOrOff,
      "none",
      "port of /metrics with HTTPS; may equal httpPort; changed stores are reloaded without a restart",
      (d, v) => (d.metrics.httpsPort = v),
    ),
    ...tlsRows(METRICS_TLS)
      .filter(({ key }) => TLS_KEY.test(key))
      .map((each) => (each.key.endsWith("Protocols") ? { ...each, byDefault: "TLSv1.3,TLSv1.2" } : each)),
    // Not `flag`, whose invalid values are read as false.
    row(
      "metricsProvider.ssl.need.client.auth",
      oneOf("true", "false"),
      true,
      "scrapers must present a trusted certificate",
      (d, v) => (d.metrics.needClientAuth = v === "true"),
    ),
  ].map(optional),
  ignored("metricsProvider.ssl.want.client.auth", "a scraper is asked for a certificate only if it needs one"),
  ignored("metricsProvider.*", "not a setting of this Prometheus endpoint"),
];

export function metricsOf({ prometheus, metrics }: ConfigDraft): MetricsSettings | undefined {
  if (!prometheus) return undefined;
  const { host, httpPort = OFF, httpsPort = OFF, processMetrics = true, needClientAuth = true } = metrics;
  if (httpsPort === OFF) return { host, processMetrics, tcpPort: httpPort === OFF ? DEFAULT_PORT : httpPort };
  const plainToo = httpPort === httpsPort && httpPort !== 0;
  const tls: TlsSettings = { ...metrics.tls, clientAuth: needClientAuth ? "need" : "none", reload: true };
  return {
    host,
    processMetrics,
    tcpPort: plainToo || httpPort === OFF ? undefined : httpPort,
    https: { tcpPort: httpsPort, tls, plainToo },
  };
}

/** A mistake in the keys for HTTPS is an error, because the metrics would otherwise be served without it. */
export function checkMetrics(
  { prometheus, metrics }: ConfigDraft,
  written: (key: string) => boolean,
  where: (key: string) => string,
  findings: Findings,
): void {
  if (!prometheus) return;
  const add = (severity: "error" | "strict" | "warning", key: string, problem: string): void =>
    findings.add(severity, `${where(`metricsProvider.${key}`)}: ${problem}`);
  const { httpPort, httpsPort, tls, needClientAuth = true } = metrics;
  if (httpsPort === undefined && written("metricsProvider.httpsPort"))
    return add("error", "httpsPort", `is not ${tcpPort.name}`);
  if (httpsPort === undefined && tls.keyStore !== undefined)
    add("strict", "httpsPort", "is missing, so the metrics are served without HTTPS");
  if ((httpsPort ?? OFF) === OFF)
    return httpPort === OFF
      ? add("strict", "httpPort", `can be -1 only beside httpsPort (default: ${DEFAULT_PORT})`)
      : undefined;
  if (tls.keyStore === undefined)
    add("error", "ssl.keyStore.location", "is missing; HTTPS needs this server's key and certificate");
  if (!needClientAuth) return;
  const untrusting = missingTrust(tls, METRICS_TLS);
  if (untrusting !== undefined) add("error", "ssl.trustStore.location", untrusting);
  if ((httpPort ?? OFF) !== OFF)
    add("warning", "httpPort", "serves the metrics without a certificate too; remove this line to allow only HTTPS");
}
