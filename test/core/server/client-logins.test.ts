import { expect, test } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { SASL_TOKEN_MAX, STEP_PENDING } from "../../../core/protocol/sasl.ts";
import { ask, bytesOf, RawClient } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

/** The token is the user's name. The login of "slow" takes some polls, and that of "bad" fails. */
function* sasl(token: Uint8Array) {
  const user = new TextDecoder().decode(token);
  for (let polls = user === "slow" ? 20 : 0; polls > 0; polls--) yield STEP_PENDING;
  return user === "bad" ? { ok: false, reason: "wrong password" } : { ok: true, user };
}
function connect(more = {}): RawClient {
  const auth = { ...DEFAULT_SERVER_CONFIG.auth, extraSchemes: ["sasl", "ensemble"], sasl, ...more };
  return new RawClient(new ServerBench({ auth, fourLetterWords: ["*"] }));
}
const login = (client: RawClient, user: string) => client.send(OpCode.sasl, (w) => w.buffer(bytesOf(user)));
const errors = (client: RawClient) => client.take().map(({ err }) => err);
const [REQUIRED, LENIENT] = [{ enforcedSchemes: ["sasl"] }, { allowSaslFailedClients: true }];

test.each([
  ["a wrong password", {}, ["bad"], [Code.AUTHFAILED]],
  ["a wrong password, if SASL is required", { ...REQUIRED, ...LENIENT }, ["bad"], [Code.SESSIONCLOSEDREQUIRESASLAUTH]],
  ["a wrong password, with allowSaslFailedClients", LENIENT, ["bad"], [Code.OK]],
  ["a token above the limit", {}, ["x".repeat(SASL_TOKEN_MAX + 1)], [Code.AUTHFAILED]],
  ["a second login", {}, ["ann", "bob"], [Code.OK, Code.AUTHFAILED]],
])("client SASL: the answer to %s", (_, settings, users, codes) => {
  const client = connect(settings);
  for (const user of users) login(client, user);
  expect([errors(client), client.closed]).toEqual([codes, codes.at(-1) !== Code.OK]);
});

test.each([
  ["root", Code.OK],
  ["ann", Code.NOAUTH],
])("client SASL: only a super user passes every ACL (%s)", (user, err) => {
  const client = connect({ saslSuperUsers: ["root"] });
  client.created("/secret", "", 0, [{ perms: 31, scheme: "sasl", id: "bob" }]);
  login(client, user);
  client.take();
  expect(client.getData("/secret").err).toBe(err);
});

test("client SASL: a request behind a slow login waits for it, also if another client has left during its own", () => {
  const client = connect(REQUIRED);
  const gone = new RawClient(client.bench);
  for (const user of ["slow", "ann"]) login(gone, user);
  gone.peer.cut();
  login(client, "slow");
  const xid = client.send(OpCode.whoAmI);
  expect(client.take()).toEqual([]);
  client.bench.pass(500);
  const [, reply] = client.take();
  expect([reply.xid, new TextDecoder().decode(reply.body)]).toEqual([xid, expect.stringContaining("slow")]);
});

test.each([
  ["its name", ["ours"], "ours", "success"],
  ["another name", ["ours"], "theirs", "fail"],
  ["no name", ["ours"], "", "skip"],
  ["a name, to a server that has none", [], "ours", "skip"],
])("the ensemble check of a client that sends %s is counted", (_, ensembleNames, name, counter) => {
  const client = connect({ ensembleNames });
  client.auth("digest", "ann:secret");
  client.send(OpCode.auth, (w) => (w.int(0), w.string("ensemble"), w.buffer(bytesOf(name))), -4);
  expect(ask(client.bench, "mntr")!.match(/ensemble_auth_\w+\t[^0]/g)).toEqual([`ensemble_auth_${counter}\t1`]);
  expect([errors(client), client.closed]).toEqual(counter === "fail" ? [[], true] : [[Code.OK], false]);
});

test("an auth packet that is cut short fails", () => {
  const client = connect();
  client.send(OpCode.auth, (w) => (w.int(0), w.string("digest"), w.int(9)), -4);
  expect([errors(client), client.closed]).toEqual([[Code.AUTHFAILED], true]);
});
