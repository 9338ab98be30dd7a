/** Opens the AdminServer and the Prometheus endpoint, if they are configured. Their code is loaded only then. */
import type { MetricsSettings } from "../config/metrics-keys.ts";
import type { AdminSettings } from "../config/monitoring-keys.ts";
import type { TlsPrefix, TlsSettings } from "../tls/settings.ts";
import { bindAddress } from "../host/bind-address.ts";
import type { Instance } from "../server/instance.ts";
import { BIND_PAUSE_MS, TRANSIENT } from "../server/listeners.ts";
import type { Handler, HttpListener, HttpOptions } from "./listener.ts";

/** Each is undefined while it is not bound. */
export type Endpoints = Partial<Record<"admin" | "metrics" | "secureMetrics", HttpListener>>;

type Bind = () => Promise<HttpListener>;

const REMINDER_TRIES = 30;

/**
 * If a port cannot be bound or, as in Apache, its certificates are unusable, the server logs a warning and runs without
 * it. A port that is busy, or whose address is not there yet, is tried until the server stops.
 */
export async function openEndpoints(instance: Instance): Promise<Endpoints> {
  const { facts } = instance;
  const { admin, metrics, where, preferIPv6, preferIPv4Stack } = instance.config;
  const listen = async (options: Omit<HttpOptions, "preferIPv6">, handler: Handler): Promise<HttpListener> =>
    (await import("./listener.ts")).listenHttp({ ...options, preferIPv6, preferIPv4Stack }, handler, facts);
  const secure = async (settings: TlsSettings, prefix: TlsPrefix, plainToo: boolean): Promise<HttpOptions["tls"]> => {
    const { contextSource, listening } = await import("../tls/context.ts");
    const tls = listening(settings, plainToo, contextSource(settings, { prefix, where }, facts.log.bind(facts)));
    instance.httpTls.push(tls);
    return tls;
  };
  const prepareAdmin = async (settings: AdminSettings): Promise<Bind> => {
    const tls = settings.tls && (await secure(settings.tls, "ssl.quorum.", !settings.forceHttps));
    return async () => {
      const address = await bindAddress(settings.host, preferIPv6);
      const handler = (await import("./admin-server.ts")).adminHandler(instance, settings, address);
      return listen({ ...settings, host: address, tls }, handler);
    };
  };
  const prepareMetrics = async (
    settings: MetricsSettings,
    tcpPort: number,
    https?: MetricsSettings["https"],
  ): Promise<Bind> => {
    const tls = https && (await secure(https.tls, "metricsProvider.ssl.", https.plainToo));
    const handler = (await import("./prometheus.ts")).prometheusHandler(instance, settings);
    return () => listen({ host: settings.host, tcpPort, tls }, handler);
  };
  const endpoints: Endpoints = {};
  const open = async (name: keyof Endpoints, key: string, prepared: Promise<Bind>, attempt = 1): Promise<void> => {
    try {
      const listener = await (await prepared)();
      if (instance.host.stopped) return listener.close();
      endpoints[name] = listener;
      if (attempt > 1) facts.log("info", "listener bound", { port: name, to: listener.port });
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const warning = `${where(key)}: ${message}; continuing without this HTTP port`;
      if (!TRANSIENT.includes(code)) return facts.log("warn", warning);
      if (attempt % REMINDER_TRIES === 1) facts.log("warn", `${warning}, and trying again`, { attempt });
      const retry = (): void => void (instance.host.stopped || open(name, key, prepared, attempt + 1));
      setTimeout(retry, BIND_PAUSE_MS).unref();
    }
  };
  if (admin !== undefined) await open("admin", "admin.serverPort", prepareAdmin(admin));
  if (metrics?.tcpPort !== undefined)
    await open("metrics", "metricsProvider.httpPort", prepareMetrics(metrics, metrics.tcpPort));
  if (metrics?.https !== undefined)
    await open(
      "secureMetrics",
      "metricsProvider.httpsPort",
      prepareMetrics(metrics, metrics.https.tcpPort, metrics.https),
    );
  return endpoints;
}
