/** The client's own SRV look-ups, against a name server on loopback. */
import dgram from "node:dgram";
import dns from "node:dns";
import { once } from "node:events";
import { expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../../net/client/client.ts";
import { SrvRecords } from "../../../net/client/srv-records.ts";

const NO_SUCH_NAME = 0x8183;

async function useNameServer({ answers }) {
  const server = dgram.createSocket("udp4", (query, from) => {
    query.writeUInt16BE(NO_SUCH_NAME, 2);
    if (answers) server.send(query, from.port, from.address);
  });
  await once(server.bind(0, "127.0.0.1"), "listening");
  // The testing kit, in an earlier file of this process, may have wrapped Node's functions, which setServers binds anew.
  const functions = { ...dns.promises };
  const servers = dns.promises.getServers();
  dns.promises.setServers([`127.0.0.1:${server.address().port}`]);
  onTestFinished(() => {
    vi.restoreAllMocks();
    dns.promises.setServers(servers);
    Object.assign(dns.promises, functions);
    server.close();
  });
}

test("the error for a short name says that search domains do not apply", async () => {
  await useNameServer({ answers: true });
  const records = new SrvRecords(undefined);
  await expect(records.of("_client._tcp.zk")).rejects.toThrow(/ENOTFOUND.*search domains do not apply/);
  await expect(records.of("_client._tcp.zk.example.")).rejects.toThrow(/ENOTFOUND \S+$/);
});

test("a look-up ends with its client", async () => {
  await useNameServer({ answers: false });
  const query = vi.spyOn(dns.promises.Resolver.prototype, "resolveSrv");
  await expect(connect("_zk._tcp.example", { connectTimeout: 300 })).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
  await expect(query.mock.results[0].value).rejects.toMatchObject({ code: "ECANCELLED" });
});

const RECORDS = [{ name: "zk1", port: 2181, priority: 0, weight: 0 }];
const answer = () => Promise.resolve(RECORDS);

test.each([
  ["a function", () => answer],
  ["a bound method", () => answer.bind({})],
  ["a proxy, as node:test makes,", (own) => new Proxy(own, { apply: answer })],
  ["a wrapper with the same name", (own) => Object.defineProperty(() => answer(), "name", { value: own.name })],
])("%s in place of Node's resolveSrv is used", async (_, replace) => {
  await useNameServer({ answers: true });
  dns.promises.resolveSrv = replace(dns.promises.resolveSrv);
  expect(await new SrvRecords(undefined).of("_zk._tcp.example")).toEqual(RECORDS);
});

test("another resolver's method in place of Node's resolveSrv is used", async () => {
  await useNameServer({ answers: false });
  const resolver = new dns.promises.Resolver();
  resolver.setServers(dns.promises.getServers());
  dns.promises.resolveSrv = resolver.resolveSrv.bind(resolver);
  const lookUp = new SrvRecords(undefined).of("_zk._tcp.example");
  resolver.cancel();
  await expect(lookUp).rejects.toMatchObject({ code: "ECANCELLED" });
});
