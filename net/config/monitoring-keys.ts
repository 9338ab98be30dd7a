/**
 * The zoo.cfg keys of the AdminServer, the Prometheus endpoint and the audit log, as table rows (see rows.ts). A setter
 * `(d, v)` stores the parsed value in the draft configuration.
 */
import net from "node:net";
import { ignored, only, row } from "./rows.ts";
import type { KeyRow } from "./rows.ts";
import { flag, integer, list, listenHost, milliseconds, tcpPort, text } from "./values.ts";
import type { ValueKind } from "./values.ts";
import type { TlsSettings } from "../tls/settings.ts";
import { METRICS_KEYS } from "./metrics-keys.ts";

export interface AdminSettings {
  /** Undefined: every interface. */
  readonly host?: string;
  readonly tcpPort: number;
  /** As {@link canonicalHost} returns them. */
  readonly allowedHosts: readonly string[];
  /** The address of each member's status page, by its id. */
  readonly memberPages: ReadonlyMap<number, string>;
  readonly commandUrl: string;
  readonly idleTimeout: number;
  readonly forceHttps: boolean;
  readonly portUnification: boolean;
  readonly needClientAuth: boolean;
  readonly snapshot: boolean;
  readonly restore: boolean;
  readonly restoreInterval: number;
  readonly restoreMaxBytes: number;
  /** `ssl.quorum.*`, as in Apache. Set if the port speaks HTTPS. */
  readonly tls?: TlsSettings;
}

export const ADMIN_DEFAULTS: AdminSettings = {
  tcpPort: 8080,
  allowedHosts: [],
  memberPages: new Map(),
  commandUrl: "/commands",
  idleTimeout: 30_000,
  forceHttps: false,
  portUnification: false,
  needClientAuth: false,
  snapshot: true,
  restore: true,
  restoreInterval: 300_000,
  restoreMaxBytes: 1024 ** 3,
};

function admin<K extends Exclude<keyof AdminSettings, "tls" | "allowedHosts" | "memberPages">>(
  key: string,
  field: K,
  kind: ValueKind<AdminSettings[K]>,
  meaning: string,
): KeyRow {
  return row(`admin.${key}`, kind, ADMIN_DEFAULTS[field] ?? "every interface", meaning, (d, v) => (d.admin[field] = v));
}

const urlPath: ValueKind<string> = {
  name: "a URL path",
  example: "/commands",
  parse: (value) => (/^(\/[\w.~/-]*)?$/.test(value) ? value.replace(/\/$/, "") : undefined),
};
const hostNames: ValueKind<readonly string[]> = {
  name: "a comma-separated list of host names without ports",
  example: "zk.example.com",
  parse(value) {
    const names = list("").parse(value)!.map(canonicalHost);
    return names.every((name) => name !== undefined) ? names : undefined;
  },
};
const pagesById: ValueKind<ReadonlyMap<number, string>> = {
  name: "a comma-separated list of id=http[s]://host[:port]",
  example: "1=http://zk1:8080,2=http://zk2:8080",
  parse(value) {
    const pages = new Map<number, string>();
    for (const item of list("").parse(value)!) {
      const [, id, origin = ""] = /^(\d{1,15})=(https?:\/\/[^/?#@]+)\/?$/.exec(item) ?? [];
      const url = URL.parse(origin);
      if (url === null || canonicalHost(url.hostname) === undefined || pages.has(Number(id))) return undefined;
      pages.set(Number(id), url.href);
    }
    return pages;
  },
};

/** A name or address as a browser writes it, without brackets or a final dot. Undefined if `host` is neither. */
export function canonicalHost(host: string): string | undefined {
  const written = net.isIPv6(host) ? `[${host}]` : host;
  if (!/^(\[[\da-f:.]+\]|[\p{L}\p{N}_.-]+)$/iu.test(written)) return undefined;
  return URL.parse(`http://${written}`)?.hostname.replace(/^\[|\]$|\.$/g, "");
}

export const MONITORING: readonly KeyRow[] = [
  row(
    "admin.enableServer",
    flag,
    "true if admin.serverPort is set",
    "run the AdminServer",
    (d, v) => (d.adminEnabled = v),
  ),
  admin("serverPort", "tcpPort", tcpPort, "port of the AdminServer"),
  admin("serverAddress", "host", listenHost, "bind address of the AdminServer"),
  row(
    "admin.allowedHosts",
    hostNames,
    "none",
    "names of reverse proxies, accepted in Host and Origin with any port; also turns those checks on for a port that is not on loopback; a proxy on this machine must send X-Forwarded-For, or its callers see paths (not in Apache)",
    (d, v) => (d.admin.allowedHosts = v),
  ),
  row(
    "admin.memberPages",
    pagesById,
    "none",
    "addresses of the members' status pages, so that a page can show another member while its own server is down; open the page under one of these names, use no IPv6 addresses, and give all members the same admin.commandURL (not in Apache)",
    (d, v) => (d.admin.memberPages = v),
  ),
  admin("commandURL", "commandUrl", urlPath, "prefix of the AdminServer's commands"),
  admin("idleTimeout", "idleTimeout", milliseconds(30_000, 1), "idle HTTP connections are closed"),
  admin("forceHttps", "forceHttps", flag, "HTTPS only, with the ssl.quorum stores"),
  admin("portUnification", "portUnification", flag, "HTTP and HTTPS on one port"),
  admin(
    "needClientAuth",
    "needClientAuth",
    flag,
    "HTTPS clients must present a certificate; plain HTTP stays open without admin.forceHttps",
  ),
  admin("snapshot.enabled", "snapshot", flag, "enable the snapshot command"),
  admin("restore.enabled", "restore", flag, "enable the restore command"),
  admin("rateLimiterIntervalInMS", "restoreInterval", milliseconds(300_000), "minimum time between restores"),
  admin(
    "restore.maxBytes",
    "restoreMaxBytes",
    integer("bytes", 1024 ** 3, 1, 2 ** 40),
    "largest upload (not in Apache)",
  ),
  ignored("admin.*", "not a setting of this AdminServer"),
  ...METRICS_KEYS,
  row("audit.enable", flag, false, "write the audit log", (d, v) => (d.audit = v)),
  row(
    "log.dir",
    text("/var/log/zookeeper"),
    "ZOO_LOG_DIR, else standard output",
    "directory of zookeeper_audit.log",
    (d, v) => (d.logDir = v),
  ),
  ignored("audit.*", "Java classes cannot be loaded"),
  only("jvm.pause.monitor", ["false"], "the metric event_loop_lag_ms reports pauses"),
];
