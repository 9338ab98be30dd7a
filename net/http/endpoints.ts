/** Opens the AdminServer and the Prometheus endpoint, if they are configured. Their code is loaded only then. */
import { bindAddress } from "../host/bind-address.ts";
import type { Instance } from "../instance.ts";
import type { Handler, HttpListener, HttpOptions } from "./listener.ts";

export interface Endpoints {
  readonly admin: HttpListener | undefined;
  readonly metrics: HttpListener | undefined;
}

/** If a port is busy or, as in Apache, its certificates are unusable, the server logs a warning and runs without it. */
export async function openEndpoints(instance: Instance): Promise<Endpoints> {
  const { facts } = instance;
  const { admin, metrics, where, preferIPv6 } = instance.config;
  const listen = async (options: Omit<HttpOptions, "preferIPv6">, handler: Handler): Promise<HttpListener> =>
    (await import("./listener.ts")).listenHttp({ ...options, preferIPv6 }, handler, facts);
  const openAdmin = async (): Promise<HttpListener | undefined> => {
    if (admin === undefined) return undefined;
    let tls: HttpOptions["tls"];
    if (admin.tls !== undefined) {
      const { contextSource, listening } = await import("../tls/context.ts");
      tls = listening(
        admin.tls,
        !admin.forceHttps,
        contextSource(admin.tls, { prefix: "ssl.quorum.", where }, facts.log.bind(facts)),
      );
    }
    const address = await bindAddress(admin.host, preferIPv6);
    const handler = (await import("./admin-server.ts")).adminHandler(instance, admin, address);
    const listener = await listen({ ...admin, host: address, tls }, handler);
    (await import("./open-root.ts")).watchOpenRoot(instance);
    return listener;
  };
  const openMetrics = async (): Promise<HttpListener | undefined> =>
    metrics && listen(metrics, (await import("./prometheus.ts")).prometheusHandler(instance, metrics));
  const warn =
    (key: string) =>
    (error: Error): undefined => {
      facts.log("warn", `${where(key)}: ${error.message}; continuing without this HTTP port`);
    };
  return {
    admin: await openAdmin().catch(warn("admin.serverPort")),
    metrics: await openMetrics().catch(warn("metricsProvider.httpPort")),
  };
}
