/** The ZooKeeper model: its rules, its partitioning of histories, and that Vivarium's server conforms to it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { TransactionError, ZooKeeperError } from "../../../core/client/index.ts";
import type { CreateMode, WriteOperation, ZooKeeper } from "../../../core/client/index.ts";
import type { NodeWrite, Operation, ZooKeeperInput, ZooKeeperOutput } from "../../../check/index.ts";
import { findOrder, verifyOrder, zookeeper } from "../../../check/index.ts";
import { connect } from "../../../net/client/client.ts";
import { startServer } from "../../../net/server.ts";
import { drawNodeOperation } from "../../campaigns/agreement/workloads.ts";

type NodeOperation = Operation<ZooKeeperInput, ZooKeeperOutput>;
type Step = readonly [ZooKeeperInput, ZooKeeperOutput];

/** Applies the operations in order, and returns whether each result is valid. */
function judge(...steps: readonly Step[]): string {
  const operations = steps.map(([input, output], i) => ({
    process: "ann",
    called: 2 * i,
    returned: 2 * i + 1,
    input,
    output,
  }));
  const verdict = findOrder({ operations }, zookeeper);
  return verdict.kind === "violation" ? `step ${operations.indexOf(verdict.operation as never)}` : verdict.kind;
}

const create = (path: string, more: Partial<NodeWrite> = {}): ZooKeeperInput =>
  ({ f: "create", path, ...more }) as ZooKeeperInput;

test("ZooKeeper model: creates, versioned writes and deletes give ZooKeeper's results", () => {
  const right: readonly Step[] = [
    [create("/a/b"), { error: "NONODE" }],
    [create("/a", { data: "x" }), { path: "/a" }],
    [create("/a"), { error: "NODEEXISTS" }],
    [
      { f: "getData", path: "/a" },
      { data: "x", version: 0 },
    ],
    [{ f: "setData", path: "/a", data: "y", version: 0 }, { version: 1 }],
    [{ f: "setData", path: "/a", data: "z", version: 0 }, { error: "BADVERSION" }],
    [create("/a/b"), { path: "/a/b" }],
    // The version is checked before the children.
    [{ f: "delete", path: "/a", version: 7 }, { error: "BADVERSION" }],
    [{ f: "delete", path: "/a" }, { error: "NOTEMPTY" }],
    [{ f: "delete", path: "/a/b" }, {}],
    [{ f: "delete", path: "/a", version: 1 }, {}],
    [{ f: "exists", path: "/a" }, { error: "NONODE" }],
  ];
  expect(judge(...right)).toBe("linearizable");
  expect(judge(...right.with(4, [right[4]![0], { version: 2 }]))).toBe("step 4");
  expect(judge(...right.with(8, [right[8]![0], {}]))).toBe("step 8");
});

test("ZooKeeper model: a sequence number counts every create under the parent, and no delete", () => {
  const numbered = create("/q/n-", { sequential: true });
  const right: readonly Step[] = [
    [create("/q"), { path: "/q" }],
    [numbered, { path: "/q/n-0000000000" }],
    [create("/q/other"), { path: "/q/other" }],
    [{ f: "delete", path: "/q/n-0000000000" }, {}],
    [numbered, { path: "/q/n-0000000002" }],
  ];
  expect(judge(...right)).toBe("linearizable");
  expect(judge(...right.with(4, [numbered, { path: "/q/n-0000000001" }]))).toBe("step 4");
});

test("ZooKeeper model: a multi does all or nothing, and its operations see each other", () => {
  const operations: NodeWrite[] = [
    { f: "create", path: "/a" },
    { f: "setData", path: "/a", version: 0 },
    { f: "check", path: "/a", version: 1 },
  ];
  const done = { results: [{ path: "/a" }, { version: 1 }, {}] };
  expect(judge([{ f: "multi", operations }, done], [{ f: "exists", path: "/a" }, { version: 1 }])).toBe("linearizable");
  const failing: ZooKeeperInput = { f: "multi", operations: [...operations, { f: "delete", path: "/b" }] };
  expect(judge([failing, { error: "NONODE", failed: 3 }], [create("/a"), { path: "/a" }])).toBe("linearizable");
  expect(judge([failing, { error: "NONODE", failed: 0 }])).toBe("step 0");
});

test("ZooKeeper model: ephemeral nodes are deleted with their session, and cannot have children", () => {
  const right: readonly Step[] = [
    [create("/e", { session: "s" }), { path: "/e" }],
    [create("/e/child"), { error: "NOCHILDRENFOREPHEMERALS" }],
    [{ f: "closeSession", session: "s" }, {}],
    [{ f: "exists", path: "/e" }, { error: "NONODE" }],
    [create("/late", { session: "s" }), { error: "SESSIONEXPIRED" }],
  ];
  expect(judge(...right)).toBe("linearizable");
  expect(judge(...right.with(4, [right[4]![0], { path: "/late" }]))).toBe("step 4");
});

test("an error code outside the model is accepted without a check", () => {
  expect(judge([create("/a"), { error: "NOAUTH" }], [create("/a"), { path: "/a" }])).toBe("linearizable");
});

test("subtrees under a pre-existing parent are checked independently, unless one operation touches both", () => {
  const partsOf = (...inputs: ZooKeeperInput[]): string[] => {
    const setup = { process: "setup", called: 0, returned: 1, input: create("/d"), output: { path: "/d" } };
    const rest = inputs.map((input, i): NodeOperation => ({ process: i, called: 2, returned: 9, input, output: {} }));
    return zookeeper.partition!([setup, ...rest]).map(({ name, operations }) => `${name} ${operations.length}`);
  };
  const [a, b]: ZooKeeperInput[] = [create("/d/a"), { f: "setData", path: "/d/b" }];
  expect(partsOf(a!, b!)).toEqual(["/d 1", "/d/a 1", "/d/b 1"]);
  expect(partsOf(a!, b!, { f: "delete", path: "/d" })).toEqual(["/d 4"]);
  expect(partsOf(a!, b!, create("/d/n", { sequential: true }))).toEqual(["/d 4"]);
  expect(
    partsOf(a!, b!, {
      f: "multi",
      operations: [
        { f: "check", path: "/d/a" },
        { f: "check", path: "/d/b" },
      ],
    }),
  ).toHaveLength(2);
  expect(partsOf(create("/d/a", { session: "s" }), b!, { f: "closeSession", session: "s" })).toHaveLength(3);
});

test("if an operation touches two nodes, a node on the path between them is checked together with them", () => {
  const steps: readonly Step[] = [
    [create("/d"), { path: "/d" }],
    [create("/d/n"), { path: "/d/n" }],
    [
      {
        f: "multi",
        operations: [
          { f: "create", path: "/d/n/x" },
          { f: "setData", path: "/d" },
        ],
      },
      { results: [{ path: "/d/n/x" }, { version: 1 }] },
    ],
  ];
  expect(judge(...steps)).toBe("linearizable");
});

test("the results of Vivarium's server are linearizable in zxid order", async () => {
  const directory = mkdtempSync(path.join(tmpdir(), "vivarium-check-"));
  const server = await startServer({
    clientPort: 0,
    clientPortAddress: "127.0.0.1",
    dataDir: directory,
    forceSync: "no",
  });
  const operations: NodeOperation[] = [];
  const clients = await Promise.all(Array.from({ length: 5 }, () => connect(`127.0.0.1:${server.clientPort}`)));
  await Promise.all(clients.map((zk, client) => useServer(zk, `client ${client}`, new Prng(client), operations)));
  await Promise.all(clients.map((zk) => zk.close()));
  await server.stop();
  rmSync(directory, { recursive: true });
  expect(operations.length).toBe(1000);
  expect(findOrder({ operations }, zookeeper)).toMatchObject({ kind: "linearizable" });
  expect(verifyOrder({ operations }, zookeeper)).toMatchObject({ kind: "linearizable" });
  // The check is not vacuous: it detects a lost write.
  const writes = operations.filter(({ input, output }) => input.f === "setData" && output?.error === undefined);
  const lost = operations.toSpliced(operations.indexOf(writes[5]!), 1);
  expect(findOrder({ operations: lost }, zookeeper)).toMatchObject({ kind: "violation" });
});

async function useServer(zk: ZooKeeper, process: string, prng: Prng, into: NodeOperation[]): Promise<void> {
  for (let i = 0; i < 200; i++) {
    const drawn = ownedBy(process, drawNodeOperation(prng));
    // Apache's server refuses a check outside a multi, and a closeSession would end this client's session.
    const input: ZooKeeperInput =
      drawn.f === "check" || drawn.f === "closeSession" ? { f: "multi", operations: [] } : drawn;
    const called = performance.now();
    const output = await ask(zk, input);
    into.push({ process, called, returned: performance.now(), input, output, order: zk.lastZxidSeen });
  }
}

function ownedBy(session: string, input: ZooKeeperInput): ZooKeeperInput {
  const own = (write: NodeWrite): NodeWrite => ("session" in write ? { ...write, session } : write);
  if (input.f === "multi") return { f: "multi", operations: input.operations.map(own) };
  return input.f === "create" ? own(input) : input;
}

async function ask(zk: ZooKeeper, input: ZooKeeperInput): Promise<ZooKeeperOutput> {
  try {
    if (input.f === "getData") {
      const { data, stat } = await zk.getData(input.path);
      return { data: new TextDecoder().decode(data ?? undefined), version: stat.version };
    }
    const writes = input.f === "multi" ? input.operations : [input as NodeWrite];
    if (input.f === "create") return { path: await zk.create(input.path, input.data ?? "", { mode: modeOf(input) }) };
    if (input.f === "delete") await zk.delete(input.path, { version: input.version });
    else if (input.f === "setData") {
      return { version: (await zk.setData(input.path, input.data ?? "", { version: input.version })).version };
    } else {
      const results = await zk.multi(writes.map(toClient));
      return {
        results: results.map((one) =>
          "path" in one ? { path: one.path } : "stat" in one ? { version: one.stat.version } : {},
        ),
      };
    }
    return {};
  } catch (error) {
    if (error instanceof TransactionError) return { error: error.code, failed: error.index };
    if (error instanceof ZooKeeperError) return { error: error.code };
    throw error;
  }
}

function toClient(write: NodeWrite): WriteOperation {
  const { f, path } = write;
  if (f === "create") return { type: f, path, data: write.data ?? "", mode: modeOf(write) };
  return f === "setData"
    ? { type: f, path, data: write.data ?? "", version: write.version }
    : { type: f, path, version: write.version };
}

function modeOf({ sequential, session }: NodeWrite & { readonly f: "create" }): CreateMode {
  const mode = session === undefined ? "persistent" : "ephemeral";
  return sequential === true ? `${mode}_sequential` : mode;
}
