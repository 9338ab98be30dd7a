/** `node:dns` for simulated processes. Simulated hosts have A records; there are no others. */
import dns from "node:dns";
import { promisify } from "node:util";
import type { AnyFunction, Simulated } from "./patch.ts";
import { patch, put } from "./patch.ts";
import type { ProcessActor } from "./process-actor.ts";
import { systemError } from "./system-error.ts";

type DnsCallback = (error: Error | null, answer?: unknown, family?: number) => void;
/** The last argument is the callback. */
type DnsFunction = (process: ProcessActor, name: string, ...rest: readonly unknown[]) => void;

/** Record types, by the function that queries them. */
const RECORDS = {
  resolve4: "A",
  resolve6: "Aaaa",
  resolveAny: "Any",
  resolveCaa: "Caa",
  resolveCname: "Cname",
  resolveMx: "Mx",
  resolveNaptr: "Naptr",
  resolveNs: "Ns",
  resolvePtr: "Ptr",
  resolveSoa: "Soa",
  resolveSrv: "Srv",
  resolveTlsa: "Tlsa",
  resolveTxt: "Txt",
  reverse: "HostByAddr",
} as const;

export function installDns(): void {
  patch(dns, "lookup", lookup as Simulated<AnyFunction>);
  patch(dns.promises, "lookup", async (process: ProcessActor, name: string, options?: unknown) => {
    const address = await promised(lookup)(process, name, options);
    return typeof address === "string" ? { address, family: 4 } : address;
  });
  // The promise form resolves with `{ address, family }`, as Node's does.
  put(dns.lookup, promisify.custom, (...args: Parameters<typeof dns.promises.lookup>) => dns.promises.lookup(...args));
  const queries = Object.entries(RECORDS)
    .filter(([name]) => name in dns)
    .map(([name, type]) => [name as "resolve4", query(type)] as const);
  for (const [name, dnsFunction] of [["resolve", resolve] as const, ...queries]) {
    for (const owner of [dns, dns.Resolver.prototype]) patch(owner, name, dnsFunction as Simulated<AnyFunction>);
    for (const owner of [dns.promises, dns.promises.Resolver.prototype]) patch(owner, name, promised(dnsFunction));
  }
}

const lookup: DnsFunction = (process, name, ...rest) => {
  const options = rest.find((one) => typeof one === "object") as { readonly all?: boolean } | undefined;
  const callback = rest.at(-1) as DnsCallback;
  const ip = process.names.ipOf(name);
  process.later(() => {
    if (ip === undefined) return callback(systemError("ENOTFOUND", "getaddrinfo", { hostname: name }));
    if (options?.all === true) return callback(null, [{ address: ip, family: 4 }]);
    callback(null, ip, 4);
  });
};

const resolve: DnsFunction = (process, name, ...rest) => {
  query(typeof rest[0] === "string" ? rest[0] : RECORDS.resolve4)(process, name, ...rest);
};

function query(type: string): DnsFunction {
  return (process, name, ...rest) => {
    const callback = rest.at(-1) as DnsCallback;
    const ip = process.names.ipOf(name);
    process.later(() => {
      if (ip !== undefined && type === RECORDS.resolve4) return callback(null, [ip]);
      callback(systemError(ip === undefined ? "ENOTFOUND" : "ENODATA", `query${type}`, { hostname: name }));
    });
  };
}

function promised(dnsFunction: DnsFunction) {
  return (process: ProcessActor, name: string, ...rest: readonly unknown[]): Promise<unknown> =>
    new Promise((settle, reject) => {
      const callback: DnsCallback = (error, answer) => (error === null ? settle(answer) : reject(error));
      dnsFunction(process, name, ...rest, callback);
    });
}
