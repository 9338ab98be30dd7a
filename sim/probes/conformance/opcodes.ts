/** Sends every opcode to a server in each role and mode, and checks each reply. */
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { pick } from "../../base/random.ts";
import type { ProbeConnection } from "../connection.ts";
import { ProbeFailure, expectBytes, expectEqual } from "../expect.ts";
import type { Field } from "../jute.ts";
import { MULTI_END, OPEN_ACL, jute, multiPart, restOf, sized } from "../jute.ts";
import type { Testbed } from "./testbed.ts";
import { SETTLING } from "./testbed.ts";

interface Case {
  readonly body?: Field;
  readonly code?: number;
  /** Undefined if another probe checks it. */
  readonly reply?: Field;
  /** The reply ends with the stat of this node. */
  readonly stat?: string;
  /** A read-only server refuses it. */
  readonly needsLeader?: true;
  readonly closes?: true;
}

const NOT_A_REQUEST: Case = { code: Code.UNIMPLEMENTED, reply: [], closes: true };
const node = (path: string, flags: number): Field => [path, "v", OPEN_ACL, flags];
const write = (body: Field, reply: Field, more?: Case): Case => ({ body, reply, needsLeader: true, ...more });
const result = (type: number): Field => [type, false, Code.OK];
const CHILDREN = ["/w/a", "/w/b", "/w/c"];

/** In the order of sending. Reads use /r and its child. The writes create /w and delete it again. */
export const OPCODE_CASES: Readonly<Record<keyof typeof OpCode, Case>> = {
  create: write(node("/w", 0), "/w"),
  create2: write(node("/w/a", 0), "/w/a", { stat: "/w/a" }),
  createContainer: write(node("/w/b", 4), "/w/b", { stat: "/w/b" }),
  createTTL: write([node("/w/c", 5), 60_000n], "/w/c", { stat: "/w/c" }),
  setData: write(["/w", null, 0], [], { stat: "/w" }),
  setACL: write(["/w", OPEN_ACL, 0], [], { stat: "/w" }),
  deleteContainer: write("/w/b", [], { code: Code.BADARGUMENTS }),
  multi: write(
    [CHILDREN.map((path) => multiPart(OpCode.delete, path, 0)), MULTI_END],
    [CHILDREN.map(() => result(OpCode.delete)), MULTI_END],
  ),
  delete: write(["/w", 1], []),
  reconfig: write([null, "1", null, -1n], [], { code: Code.RECONFIGDISABLED }),
  sync: write("/r", "/r"),
  exists: { body: ["/r", true], reply: [], stat: "/r" },
  getData: { body: ["/r", true], reply: "v", stat: "/r" },
  getACL: { body: "/r", reply: OPEN_ACL, stat: "/r" },
  getChildren: { body: ["/r", true], reply: [1, "c"] },
  getChildren2: { body: ["/r", true], reply: [1, "c"], stat: "/r" },
  getAllChildrenNumber: { body: "/", reply: 5 },
  getEphemerals: { body: "/", reply: 0 },
  multiRead: {
    body: [multiPart(OpCode.getChildren, "/r", false), MULTI_END],
    reply: [result(OpCode.getChildren), 1, "c", MULTI_END],
  },
  setWatches: { body: [0n, 0, [1, "/x"], 0], reply: [] },
  checkWatches: { body: ["/x", 2], reply: [] },
  setWatches2: { body: [0n, 0, 0, 0, 0, [1, "/y"]], reply: [] },
  removeWatches: { body: ["/y", 5], reply: [] },
  addWatch: { body: ["/r", 0], reply: 0 },
  ping: { reply: [] },
  auth: { body: [0, "digest", "a:b"], reply: [] },
  whoAmI: {},
  sasl: { body: "" },
  closeSession: { reply: [], closes: true },
  check: { ...NOT_A_REQUEST, body: ["/r", 0] },
  createSession: { ...NOT_A_REQUEST, body: 1000 },
  notification: NOT_A_REQUEST,
  error: { ...NOT_A_REQUEST, body: 0 },
};

export function probeOpcodes(bed: Testbed): void {
  const { ensemble } = bed;
  const writer = bed.session();
  for (const path of ["/r", "/r/c"]) writer.callRaw(OpCode.create, node(path, 0));
  const inEachRole = (mode: string, more?: () => void): void => {
    for (const server of [bed.leader, ...bed.followers.slice(0, 1), ...ensemble.names.slice(ensemble.voters.length)]) {
      bed.server = server;
      sendAll(bed, `${bed.mode} with ${mode}`);
      more?.();
    }
  };
  inEachRole("global sessions");
  if (bed.mode === "standalone") {
    const free = bed.disk.fill(0);
    writer.send({ op: "create", path: "/full" }).expectClosed("a write to a full disk");
    sendAll(bed, "server with a full disk", (type) => type !== OpCode.sync);
    return free();
  }
  for (const upgrades of [false, true]) {
    bed.restart(
      { readOnlyModeEnabled: true, requestThrottleLimit: Number(upgrades) },
      { localSessionsEnabled: true, localSessionsUpgradingEnabled: upgrades },
    );
    inEachRole(`local sessions${upgrades ? " and a throttle" : ""}`, () => createEphemerals(bed, upgrades));
  }
  if (ensemble.voters.length < 2) return;
  bed.server = pick(bed.prng, ensemble.names);
  bed.host.wait(SETTLING);
  bed.stop(...ensemble.names);
  ensemble.start(bed.server);
  bed.host.wait(SETTLING);
  for (const [name, type] of Object.entries(OpCode)) {
    const client = bed.connect().sendConnect({ readOnly: true });
    client.sendBytes(sized(1, type, OPCODE_CASES[name as keyof typeof OpCode].body ?? []));
    client.expectClosed(`${name} at a server without a leader`);
  }
  bed.host.wait(2000);
  sendAll(bed, "read-only server", () => true);
}

/** `refuses` says which of the requests that need a leader get NOTREADONLY. */
function sendAll(bed: Testbed, mode: string, refuses?: (type: number) => boolean): void {
  let client: ProbeConnection | undefined;
  try {
    for (const [name, { body = [], code, reply, stat, needsLeader, closes }] of Object.entries(OPCODE_CASES)) {
      const type = OpCode[name as keyof typeof OpCode];
      client ??= bed.connect().handshake({ readOnly: true });
      if (needsLeader && refuses?.(type) === true) {
        client.callRaw(type, body, Code.NOTREADONLY);
        continue;
      }
      const found = restOf(type === OpCode.ping ? client.ping() : client.callRaw(type, body, code));
      const end = stat === undefined ? [] : restOf(client.call({ op: "exists", path: stat }));
      if (reply !== undefined) expectBytes(`the reply to ${name}`, found, jute(reply, end));
      if (!closes) continue;
      client.expectClosed(name);
      client = undefined;
    }
  } catch (error) {
    throw error instanceof ProbeFailure ? new ProbeFailure(`as a ${mode}: ${error.message}`) : error;
  }
}

/** Each request that creates an ephemeral node upgrades a local session, or is refused. */
function createEphemerals(bed: Testbed, upgrades: boolean): void {
  for (const mode of ["ephemeral", "ephemeralSequential"] as const) {
    const creates = [false, true].map((stat) => ({ op: "create", path: "/e", mode, stat }) as const);
    const multis = creates.map((create) => ({ op: "multi", ops: [{ op: "check", path: "/r" }, create] }) as const);
    for (const request of [...creates, ...multis]) {
      const client = bed.session();
      client.call(request, upgrades ? Code.OK : Code.EPHEMERALONLOCALSESSION);
      expectEqual("its ephemeral nodes", client.call({ op: "getEphemerals", path: "/" }).int(), Number(upgrades));
      client.closeSession();
    }
  }
}
