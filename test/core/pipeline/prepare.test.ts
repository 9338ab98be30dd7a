import { beforeEach, expect, test } from "vitest";
import type { Context } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import { SESSION_NONE } from "../../../core/base/ids.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Reader } from "../../../core/jute/reader.ts";
import type { Writer } from "../../../core/jute/writer.ts";
import { ApplyStage } from "../../../core/pipeline/apply.ts";
import { PrepareStage } from "../../../core/pipeline/prepare.ts";
import { Replies } from "../../../core/pipeline/replies.ts";
import type { Origin } from "../../../core/pipeline/request.ts";
import { LOCAL_OWNER, Request } from "../../../core/pipeline/request.ts";
import type { ReconfigGate, ServerState } from "../../../core/pipeline/state.ts";
import { Code } from "../../../core/protocol/codes.ts";
import type { Acl } from "../../../core/protocol/data.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { writeMultiRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import {
  writeCheckVersionRequest,
  writeCreateRequest,
  writeCreateTtlRequest,
  writeDeleteRequest,
  writePathRequest,
  writeReconfigRequest,
  writeSetAclRequest,
  writeSetDataRequest,
} from "../../../core/protocol/requests.ts";
import type { CloseSessionTxn, Txn } from "../../../core/protocol/txns.ts";
import { readTxnEntry } from "../../../core/protocol/txns.ts";
import { CONFIG_PATH } from "../../../core/tree/paths.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { stateOf } from "../../support/scripted-server.ts";
import { secondsOf } from "../../support/seconds-of.ts";
import type { Body } from "../../support/raw-client.ts";
import { bytesFrom, createOp, setDataBody } from "../../support/raw-client.ts";

const LEARNER = { learner: 2 };
const SESSION = 0x0200_0000_0000_0001n as SessionId;
const SUPER = [{ scheme: "super", id: "" }];

interface Sender {
  readonly origin?: Origin;
  readonly ids?: Request["ids"];
}

let state: ServerState;
let prepare: PrepareStage;
let apply: ApplyStage;
let outstanding: Request[];
let disk: MemoryDisk;

/** A new leader, on which LEARNER is opening SESSION. */
function begin(config: Partial<ServerConfig> = {}, reconfig?: ReconfigGate): void {
  const base = stateOf({ ...DEFAULT_SERVER_CONFIG, ensemble: DEFAULT_ENSEMBLE_CONFIG, ...config });
  state = reconfig === undefined ? base : { ...base, reconfig };
  state.sessions.beginRole("leader", 0);
  outstanding = [];
  disk = new MemoryDisk();
  prepare = new PrepareStage(state, {
    logTxn: (_cx, request, payload) => {
      const entry = readTxnEntry(new Reader(payload));
      expect(entry).toBeDefined();
      outstanding.push(request);
    },
  });
  apply = new ApplyStage(state, prepare.pending, new Replies(state.stats));
  openSession(LEARNER);
}
beforeEach(() => begin());

function on<T>(body: (cx: Context) => T): T {
  return disk.event(body);
}
function from(owner: unknown, type: number, body: Body, session = SESSION, { origin, ids }: Sender = {}): Request {
  const request = new Request(origin, session, 1, type, 0);
  request.owner = owner;
  if (ids !== undefined) request.ids = ids;
  request.body = bytesFrom(body);
  on((cx) => prepare.prepare(cx, request, new Reader(request.body!)));
  return request;
}
function openSession(owner: unknown, session: SessionId = SESSION): Request {
  const request = new Request(undefined, session, 0, OpCode.createSession, 0);
  request.owner = owner;
  on((cx) => prepare.prepareCreateSession(cx, request, 10_000));
  return request;
}
function create(path: string, flags = 0, owner: unknown = LEARNER, session: SessionId = SESSION): Request {
  const acl: readonly Acl[] = OPEN_ACL_UNSAFE;
  return from(owner, OpCode.create, (w) => writeCreateRequest(w, { path, data: null, acl, flags }), session);
}
function applyAll(): void {
  on((cx) => {
    for (let next = outstanding.shift(); next !== undefined; next = outstanding.shift()) apply.apply(cx, next);
  });
}
function errorOf(request: Request): number {
  return request.txn?.type === OpCode.error ? request.txn.err : Code.OK;
}

test("prepare: a session opened through a learner is valid at once and owned by that learner", () => {
  expect(state.sessions.get(SESSION)).toMatchObject({ committed: false, owner: LEARNER, timeout: 10_000 });
  expect(errorOf(create("/a"))).toBe(Code.OK);
  expect(errorOf(create("/b", 0, LOCAL_OWNER))).toBe(Code.SESSIONMOVED);
  applyAll();
  expect([...state.sessions.committed()]).toEqual([[SESSION, 10_000]]);
  expect([state.tree.find("/a") >= 0, state.tree.find("/b")]).toEqual([true, -1]);
});

test("prepare: writes are refused with an unknown session, a closing session or no session", () => {
  for (const id of [UNKNOWN, SESSION_NONE]) expect(errorOf(create("/a", 0, LEARNER, id))).toBe(Code.SESSIONEXPIRED);
  from(LEARNER, OpCode.closeSession, () => {});
  expect(errorOf(create("/a"))).toBe(Code.SESSIONEXPIRED);
});

test("prepare: a refused write still consumes a zxid", () => {
  const first = create("/no/a");
  expect(create("/a").zxid).toBe(first.zxid + 1);
});

test("prepare: under a new leader, the first server to use a session becomes its owner", () => {
  applyAll();
  state.sessions.beginRole("leader", 0);
  expect(errorOf(create("/a", 0, "another"))).toBe(Code.OK);
  expect(errorOf(create("/b"))).toBe(Code.SESSIONMOVED);
});

test("prepare: closeSession includes pending ephemeral creates and excludes pending deletes", () => {
  create("/kept", 1);
  create("/gone", 1);
  applyAll();
  from(LEARNER, OpCode.delete, (w) => writeDeleteRequest(w, { path: "/gone", version: -1 }));
  create("/coming", 1);
  const closing = from(LEARNER, OpCode.closeSession, () => {});
  expect(closing.txn).toEqual({ type: OpCode.closeSession, paths: ["/kept", "/coming"] });
  expect(state.sessions.isClosing(SESSION)).toBe(true);
  applyAll();
  expect([state.tree.ephemeralCount, state.sessions.get(SESSION)]).toEqual([0, undefined]);
});

test("prepare: an oversized closeSession txn lists one ephemeral per parent, and still deletes them all", () => {
  begin({ juteMaxBuffer: 100 });
  for (const parent of ["/a", "/b"]) create(parent);
  applyAll();
  const before = state.tree.nodeCount;
  for (let i = 0; i < 9; i++) {
    create(`/${i % 2 === 0 ? "a" : "b"}/${"long".repeat(5)}${i}`, 1);
    if (i === 4) applyAll();
  }
  const closing = from(LEARNER, OpCode.closeSession, () => {});
  expect((closing.txn as CloseSessionTxn).paths).toEqual([`/a/${"long".repeat(5)}0`, `/b/${"long".repeat(5)}1`]);
  applyAll();
  expect(state.tree.nodeCount).toBe(before);
  expect(state.tree.treeDigest.equals(prepare.pending.digest)).toBe(true);
});

test("prepare: later requests do not see the ephemerals of a session whose closeSession is pending", () => {
  const other = (SESSION + 1n) as SessionId;
  openSession(LEARNER, other);
  for (const parent of ["/a", "/b"]) create(parent);
  for (const path of ["/a/1", "/a/2", "/b/1"]) create(path, 1);
  applyAll();
  const changes = state.stats.totals.changesQueued;
  for (let i = 0; i < 2; i++) from(LEARNER, OpCode.closeSession, () => {});
  expect(state.stats.totals.changesQueued - changes).toBe(2);
  const remove = (path: string) =>
    from(LEARNER, OpCode.delete, (w) => writeDeleteRequest(w, { path, version: -1 }), other);
  expect([remove("/a/1"), remove("/a"), create("/b/1", 1, LEARNER, other), remove("/b")].map(errorOf)).toEqual([
    Code.NONODE,
    Code.OK,
    Code.OK,
    Code.NOTEMPTY,
  ]);
  applyAll();
  expect(state.tree.ephemeralsOf(other)).toEqual(["/b/1"]);
  expect(state.stats.counters.get("digest_mismatches_count")).toBeUndefined();
});

test("prepare: closing many sessions at once does not scan all pending changes for each", () => {
  const ops = Array.from({ length: 20_000 }, (_, i) => createOp(`/${i}`, 1));
  expect(errorOf(from(LEARNER, OpCode.multi, (w) => writeMultiRequest(w, ops)))).toBe(Code.OK);
  const end = (count: number): void => {
    for (let i = 1n; i <= count; i++) from(LEARNER, OpCode.closeSession, () => {}, (SESSION + i) as SessionId);
  };
  expect(secondsOf(() => end(6000))).toBeLessThan(10);
});

test("prepare: closeSession of an unknown session is still a txn, which deletes orphaned ephemerals", () => {
  create("/orphan", 1);
  applyAll();
  state.sessions.replaceAll([], 0);
  expect(state.sessions.orphans(state.tree)).toEqual([SESSION]);
  on((cx) => {
    prepare.prepare(cx, Request.internal(OpCode.closeSession, 0, SESSION), new Reader(new Uint8Array(0)));
  });
  applyAll();
  expect([state.tree.find("/orphan"), state.sessions.orphans(state.tree)]).toEqual([-1, []]);
});

test("prepare: a check outside a multi is refused, since its txn could not be decoded", () => {
  const request = from(LEARNER, OpCode.check, (w) => writeCheckVersionRequest(w, { path: "/", version: -1 }));
  expect(request.txn).toEqual({ type: OpCode.error, err: Code.UNIMPLEMENTED });
});

test("prepare: a request that is not a write is turned into an error txn", () => {
  for (const type of [OpCode.getData, OpCode.ping, OpCode.setWatches, 77, -5]) {
    expect(errorOf(from(LEARNER, type, (w) => writePathRequest(w, { path: "/" })))).toBe(Code.BADARGUMENTS);
  }
});

test("prepare: deleteContainer is accepted only from the server itself", () => {
  const container = { path: "/c", data: null, acl: OPEN_ACL_UNSAFE, flags: 4 };
  from(LEARNER, OpCode.createContainer, (w) => writeCreateRequest(w, container));
  create("/c/x");
  from(LEARNER, OpCode.delete, (w) => writeDeleteRequest(w, { path: "/c/x", version: -1 }));
  applyAll();
  const body = (w: Writer): void => writePathRequest(w, { path: "/c" });
  expect(errorOf(from(LEARNER, OpCode.deleteContainer, body))).toBe(Code.BADARGUMENTS);
  expect(from(LOCAL_OWNER, OpCode.deleteContainer, body, SESSION_NONE).txn).toMatchObject({ path: "/c" });
  // A persistent node that has taken the container's name stays.
  for (const path of ["/c", "/c/x"]) create(path);
  from(LEARNER, OpCode.delete, (w) => writeDeleteRequest(w, { path: "/c/x", version: -1 }));
  expect(errorOf(from(LOCAL_OWNER, OpCode.deleteContainer, body, SESSION_NONE))).toBe(Code.BADVERSION);
});

test("prepare: a forwarded request is authorized with the ids that the learner sends", () => {
  const [type, body] = creating({ acl: [{ perms: 31, scheme: "auth", id: "" }] });
  const ask = (ids: Request["ids"]): Txn => from(LEARNER, type, body, SESSION, { ids }).txn!;
  expect(ask([])).toEqual({ type: OpCode.error, err: Code.INVALIDACL });
  expect(ask([{ scheme: "digest", id: "u:h" }])).toMatchObject({ acl: [{ perms: 31, scheme: "digest", id: "u:h" }] });
});

test("prepare: proposal sizes are recorded for monitoring", () => {
  const first = state.stats.proposalSizeLast;
  create("/a");
  expect(state.stats.proposalSizeMin).toBe(first);
  expect(state.stats.proposalSizeMax).toBe(state.stats.proposalSizeLast);
  expect(first).toBeGreaterThan(32);
});

const RECONFIG = { type: OpCode.reconfig, path: CONFIG_PATH, data: encodeUtf8("server.1=…"), version: -1 } as const;

function reconfig(ids: Request["ids"] = [], session = SESSION): Request {
  const request = { joiningServers: null, leavingServers: null, newMembers: null, curConfigId: -1 as Request["zxid"] };
  return from(LEARNER, OpCode.reconfig, (w) => writeReconfigRequest(w, request), session, { ids });
}

test("prepare: reconfig checks reconfigEnabled, then the session, then the new configuration, then the ACL", () => {
  const gate: ReconfigGate = { prepare: () => Code.NEWCONFIGNOQUORUM };
  begin({}, gate);
  expect(errorOf(reconfig())).toBe(Code.RECONFIGDISABLED);
  begin({ reconfigEnabled: true }, gate);
  expect(errorOf(reconfig([], UNKNOWN))).toBe(Code.SESSIONEXPIRED);
  expect(errorOf(reconfig())).toBe(Code.NEWCONFIGNOQUORUM);
  begin({ reconfigEnabled: true }, { prepare: () => RECONFIG });
  expect(errorOf(reconfig())).toBe(Code.NOAUTH);
  expect(reconfig(SUPER).txn).toBe(RECONFIG);
  begin({ reconfigEnabled: true });
  expect(errorOf(reconfig(SUPER))).toBe(Code.UNIMPLEMENTED);
});

test("prepare: requests after a pending reconfig see the new text of the config node", () => {
  begin({ reconfigEnabled: true }, { prepare: () => RECONFIG });
  const { zxid } = reconfig(SUPER);
  expect(prepare.pending.get(CONFIG_PATH)).toMatchObject({ version: -1, mzxid: zxid });
  applyAll();
  const { tree } = state;
  const node = tree.find(CONFIG_PATH);
  expect([tree.data(node), tree.version(node), tree.mzxid(node)]).toEqual([RECONFIG.data, -1, zxid]);
  expect(prepare.pending.digest.to53()).toBe(tree.treeDigest.to53());
});

type Write = readonly [type: number, body: (w: Writer) => void];
const NODE = { path: "/a", data: null, acl: OPEN_ACL_UNSAFE, flags: 0, version: -1 };
const TTL_NODE = { ...NODE, flags: 5, ttl: 9 };
const creating = (more = {}): Write => [OpCode.create, (w) => writeCreateRequest(w, { ...NODE, ...more })];
const withTtl = (ttl: number, flags = 5): Write => [
  OpCode.createTTL,
  (w) => writeCreateTtlRequest(w, { ...NODE, flags, ttl }),
];
const settingAcl = (more = {}): Write => [OpCode.setACL, (w) => writeSetAclRequest(w, { ...NODE, path: "/", ...more })];
const multi = (...ops: object[]): Write => [OpCode.multi, (w) => writeMultiRequest(w, ops as never)];
const checking = (path: string | null) => ({ type: OpCode.check, request: { path, version: -1 } });
const UNKNOWN = 0x0200_0000_0000_0002n as SessionId;

test.each<[string, Write, keyof typeof Code, SessionId?]>([
  ["an unknown create mode", creating({ flags: 7 }), "BADARGUMENTS"],
  ["a TTL of 0", withTtl(0), "BADARGUMENTS"],
  ["a TTL beyond the maximum", withTtl(2 ** 40), "BADARGUMENTS"],
  ["a create that is cut short", [OpCode.create, (w) => w.string("/a")], "MARSHALLINGERROR"],
  ["a delete that is cut short", [OpCode.delete, (w) => w.string("/a")], "MARSHALLINGERROR"],
  ["a setData without a path", [OpCode.setData, setDataBody(null, "")], "BADARGUMENTS"],
  ["a setData without a session", [OpCode.setData, setDataBody("/", "")], "SESSIONEXPIRED", SESSION_NONE],
  ["a long ACL", creating({ acl: [{ perms: 1, scheme: "digest", id: `${"u".repeat(600_000)}:h` }] }), "OK"],
  ["a setACL without a path", settingAcl({ path: null }), "BADARGUMENTS"],
  ["a setACL of the present version", settingAcl({ version: 0 }), "OK"],
  ["a TTL create in a multi", multi({ type: OpCode.createTTL, request: TTL_NODE }), "OK"],
  ["one without an ACL", multi({ type: OpCode.createTTL, request: { ...TTL_NODE, acl: null } }), "INVALIDACL"],
  ["a check without a path", multi(checking(null)), "MARSHALLINGERROR"],
  ["a local session's persistent node", creating(), "OK", UNKNOWN],
  ["a local session's sequential ephemeral", creating({ flags: 3 }), "SESSIONEXPIRED", UNKNOWN],
  ["a setACL without a session", settingAcl(), "SESSIONEXPIRED", SESSION_NONE],
  ["a check of a session that has ended", multi(checking("/")), "SESSIONEXPIRED", (UNKNOWN + 1n) as SessionId],
])("prepare: the result of %s", (_, [type, body], code, session) => {
  begin({ extendedTypesEnabled: true, ensemble: { ...DEFAULT_ENSEMBLE_CONFIG, localSessionsEnabled: true } });
  state.sessions.ended.turn();
  state.sessions.ended.add((UNKNOWN + 1n) as SessionId);
  const { txn } = from(LEARNER, type, body, session);
  const first = txn?.type === OpCode.multi ? txn.txns[0] : txn;
  expect(first?.type === OpCode.error ? first.err : Code.OK).toBe(Code[code]);
});

const SECRETS = [
  { scheme: "world", id: "anyone", perms: 17 },
  { scheme: "auth", id: "ann:password", perms: 2 },
];
const NEW_NODE = { type: OpCode.create, request: { ...NODE, flags: 2 } };
const SET_DATA = { type: OpCode.setData, request: { ...NODE, path: "/" } };

test.each<[Write, ...string[]]>([
  [withTtl(1, 6), "create znode=/a0000000001 znode_type=persistent_sequential_with_ttl result=success"],
  [creating({ path: "/x/y" }), "create znode=/x/y znode_type=persistent result=failure"],
  [settingAcl({ acl: SECRETS }), "setAcl znode=/ acl=world:anyone:raauth::w result=failure"],
  [
    multi(checking("/"), NEW_NODE, SET_DATA),
    "create znode=/a0000000001 znode_type=persistent_sequential result=success",
    "setData znode=/ result=success",
  ],
  [multi(checking("/x"), NEW_NODE), "multiOperation result=failure"],
  [[OpCode.reconfig, (w) => w.string("server.4=d:1:2")], "reconfig result=failure"],
  [[OpCode.closeSession, () => {}], "ephemeralZNodeDeletionOnSessionCloseOrExpire znode=/e result=success"],
])("audit: a write of this server's own client is logged (%#)", ([type, body], ...expected) => {
  const lines: string[] = [];
  begin({ extendedTypesEnabled: true, audit: { user: "", write: (line) => void lines.push(line) } });
  create("/e", 1);
  from(LEARNER, type, body, SESSION, { origin: { closed: true, ids: [] } as never });
  applyAll();
  const prefix = "session=0x200000000000001 operation=";
  expect(lines).toEqual(expected.map((line) => `${prefix}${line}`.replaceAll(" ", "\t")));
});

test.each([true, false])("prepare: txns have digests, and closeSession its paths, only if enabled (%s)", (isOn) => {
  begin({ digestEnabled: isOn, closeSessionTxnEnabled: isOn });
  const [created, refused, closed] = [create("/e", 1), create("/e"), from(LEARNER, OpCode.closeSession, () => {})];
  expect([created.digest >= 0, refused.digest >= 0, closed.txn]).toMatchObject([
    isOn,
    false,
    { paths: isOn ? ["/e"] : undefined },
  ]);
  expect([created.txn?.type, created.failedPath, refused.failedPath]).toEqual([OpCode.create, undefined, "/e"]);
  applyAll();
  if (isOn) expect(closed.digest).toBe(state.tree.treeDigest.to53());
});

test("prepare: a request sees every pending change, while earlier ones are applied and others are rolled back", () => {
  openSession(LEARNER, UNKNOWN);
  create("/mine", 1);
  create("/theirs", 1, LEARNER, UNKNOWN);
  applyAll();
  const write = (version: number): Request =>
    from(LEARNER, OpCode.setData, (w) => writeSetDataRequest(w, { ...NODE, path: "/", version }), UNKNOWN);
  write(0);
  write(1);
  from(LEARNER, ...multi(SET_DATA, { ...NEW_NODE, request: { ...NODE, flags: 1 } }, checking("/none")));
  const closed = from(LEARNER, OpCode.closeSession, () => {});
  on((cx) => apply.apply(cx, outstanding.shift()!));
  const later = [write(2), create("/theirs", 0, LEARNER, UNKNOWN), create("/mine", 0, LEARNER, UNKNOWN)];
  expect(later.map(errorOf)).toEqual([Code.OK, Code.NODEEXISTS, Code.OK]);
  expect(closed.txn).toMatchObject({ paths: ["/mine"] });
  applyAll();
  expect(later[2]!.digest).toBe(state.tree.treeDigest.to53());
});

test.each([true, false])("prepare: a hard quota refuses a write only with enforceQuota (%s)", (enforceQuota) => {
  begin({ enforceQuota });
  const limits = {
    path: "/zookeeper/quota/a/zookeeper_limits",
    data: encodeUtf8("count=-1,bytes=-1=;countHardLimit=1"),
  };
  for (const node of [{}, { path: "/zookeeper/quota/a" }, limits, { path: "/zookeeper/quota/a/zookeeper_stats" }])
    from(LEARNER, ...creating(node));
  applyAll();
  expect(errorOf(create("/a/b"))).toBe(enforceQuota ? Code.QUOTAEXCEEDED : Code.OK);
  const counter = `a_quota_exceeded_${enforceQuota ? "error" : "warning"}_per_namespace`;
  expect(state.stats.counters.get(counter)).toBe(1);
});
