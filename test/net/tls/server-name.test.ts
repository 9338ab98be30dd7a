/** Proxies route TLS by the server name in the handshake. */
import { once } from "node:events";
import fs from "node:fs";
import type { LookupFunction } from "node:net";
import tls from "node:tls";
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { Addresses } from "../../../core/client/addresses.ts";
import { clientDialling } from "../../../net/client/dialling.ts";
import { quorumTls } from "../../../net/tls/quorum.ts";
import { serverName } from "../../../net/tls/server-name.ts";
import { certificate } from "../site.ts";
import { listen } from "../loopback.ts";

const lookup: LookupFunction = (_name, _options, done) =>
  setImmediate(done, null, [{ address: "127.0.0.1", family: 4 }]);

/** The name that arrives when `dial` connects to the port that it is given. */
async function nameFrom(dial: (port: number) => tls.TLSSocket): Promise<unknown> {
  const pem = fs.readFileSync(certificate("server.pem"));
  const server = tls.createServer({ key: pem, cert: pem });
  const socket = dial(await listen(server)).on("error", () => {});
  const [accepted] = (await once(server, "secureConnection")) as [tls.TLSSocket];
  for (const each of [accepted, socket]) each.destroy();
  return accepted.servername;
}

test("a member sends the name that it dials, and no address", async () => {
  const stores = { keyStore: certificate("server.pem"), trustStore: certificate("ca.pem") };
  const { dialler } = quorumTls(stores, false, [], String);
  expect(await nameFrom((port) => dialler.connect("zk2.example", port, lookup))).toBe("zk2.example");
  expect(await nameFrom((port) => dialler.connect("127.0.0.1", port))).toBe(false);
});

test.each([
  [{}, "zk2.example"],
  [{ servername: "front.example" }, "front.example"],
])("a client with an SRV record and the options %j sends %s", async (options, sent) => {
  const dial = (port: number): tls.TLSSocket => {
    const resolveSrv = async () => [{ name: "zk2.example", port, priority: 0, weight: 0 }];
    const secure = () => ({ rejectUnauthorized: false, ...options });
    const { tls: dialler } = clientDialling({ tls: secure, lookup, resolveSrv }, new Addresses(new Prng(1)));
    return dialler!.connect("_zk._tcp.example", 0);
  };
  expect(await nameFrom(dial)).toBe(sent);
});

test("a name that a Java server would refuse is corrected or left out", () => {
  const hosts = ["zoo1", "zoo1.example.", "zoo_1", "-zoo.example", `${"z".repeat(64)}.example`, "::1", "10.0.0.1"];
  expect(hosts.map(serverName).filter(Boolean)).toEqual(["zoo1", "zoo1.example"]);
});
