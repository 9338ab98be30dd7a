/** The shell's commands against our own server in this process: what is printed, and with which exit code. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { complete } from "../../../cli/shell/complete.ts";
import { Shell } from "../../../cli/shell/session.ts";
import { open } from "../../../net/client/client.ts";
import { TestServer } from "../../recipes/server.ts";

const server = new TestServer();
let shell: Shell;
let out: string[];
let err: string[];
let events: string[];

function newShell(json = false, hosts = server.hosts): Shell {
  return new Shell({
    server: hosts,
    client: { sessionTimeout: 4000 },
    json,
    version: "test",
    open,
    print: (text) => out.push(text),
    printError: (text) => err.push(text),
    printEvent: (text) =>
      events.push(
        text
          .trim()
          .replace(/^WATCHER::\s+WatchedEvent /, "")
          .replace(/ zxid: .*/, ""),
      ),
  });
}

/** What each line printed, errors marked with `!`, and its exit code where it is not 0. */
async function told(...lines: readonly string[]): Promise<string[]> {
  const all: string[] = [];
  for (const line of lines) {
    [out.length, err.length] = [0, 0];
    await shell.runLine(line);
    all.push(...out, ...err.map((text) => `! ${text}`));
    if (shell.exitCode !== 0) all.push(`exit ${shell.exitCode}`);
  }
  return all;
}

beforeEach(async () => {
  [out, err, events] = [[], [], []];
  shell = newShell();
  await shell.connect().connected();
  for (const name of await shell.zk!.getChildren("/")) {
    if (name !== "zookeeper") await shell.run(["deleteall", `/${name}`]);
  }
  events.length = 0;
});
afterEach(() => shell.close());

test("nodes are created, listed, read, changed and deleted as zkCli does it", async () => {
  expect(
    await told(
      "create /a 'hello world'",
      "create /a",
      "create -s /a/s- x",
      "create -e /a/e",
      "create /none/x",
      "ls /",
      "ls /a",
      "get /a",
      "get /a/e",
      "get -b /a",
      "set /a new",
      "set /a newer -v 7",
      "get /a",
      "set -b /a aGk=",
      "get /a",
      "getEphemerals /a",
      "getAllChildrenNumber /a",
      "delete /a",
      "delete -v 9 /a/e",
      "deleteall /a -b 2",
      "ls /a",
    ),
  ).toEqual([
    "! Created /a",
    "! Node already exists: /a",
    "exit 1",
    "! Created /a/s-0000000000",
    "! Created /a/e",
    "! Node does not exist: /none/x",
    "exit 1",
    "[a, zookeeper]",
    "[e, s-0000000000]",
    "hello world",
    "null",
    "aGVsbG8gd29ybGQ=",
    "! version No is not valid : /a",
    "exit 1",
    "new",
    "hi",
    "[/a/e]",
    "2",
    "! Node not empty: /a",
    "exit 1",
    "! version No is not valid : /a/e",
    "exit 1",
    "! Node does not exist: /a",
    "exit 1",
  ]);
});

test("the shell prints a Stat as eleven lines, with zxids and owners in hexadecimal", async () => {
  const [created, ...shown] = await told("create /a hello", "get -s /a");
  expect(created).toBe("! Created /a");
  const lines = shown.join("\n").split("\n");
  expect(lines[0]).toBe("hello");
  expect(lines.slice(1).map((line) => line.split(" = ")[0])).toEqual(
    "cZxid ctime mZxid mtime pZxid cversion dataVersion aclVersion ephemeralOwner dataLength numChildren".split(" "),
  );
  expect(lines[1]).toMatch(/^cZxid = 0x[0-9a-f]+$/);
  expect(lines[2]).toMatch(/^ctime = \w{3} \w{3} \d\d \d\d:\d\d:\d\d \S+ \d{4}$/);
  expect(lines[9]).toBe("ephemeralOwner = 0x0");
});

test("ls -R lists the children of a node, then the children of each child", async () => {
  await told("create /r", "create /r/b", "create /r/a", "create /r/a/x", "create /r/b/y");
  expect((await told("ls -R /r")).join().split("\n")).toEqual(["/r", "/r/a", "/r/b", "/r/a/x", "/r/b/y"]);
});

test("the shell gets and sets ACLs, and reports an invalid entry", async () => {
  expect(
    await told(
      "create /a x world:anyone:rwa",
      "getAcl /a",
      "setAcl /a world:anyone:cdrwa,digest:bob:x=:r",
      "getAcl /a",
      "setAcl /a bogus",
      "setAcl -v 9 /a world:anyone:r",
    ),
  ).toEqual([
    "! Created /a",
    "'world,'anyone\n: rwa",
    "'world,'anyone\n: cdrwa\n'digest,'bob:x=\n: r",
    "! bogus does not have the form scheme:id:perm",
    "! Acl is not valid : /a",
    "exit 1",
    "! version No is not valid : /a",
    "exit 1",
  ]);
});

test("getAcl and whoami escape control characters, so that a user's name cannot forge an entry", async () => {
  const user = "a\n'world,'anyone\r\t\x1b[2K\x9b\u202e";
  const shown = String.raw`a\u000a'world,'anyone\u000d\u0009\u001b[2K\u009b\u202e`;
  const acl = [
    { scheme: "world", id: "anyone", perms: 31 },
    { scheme: "digest", id: `${user}:x=`, perms: 1 },
  ];
  await shell.zk!.create("/a", "", { acl });
  await shell.zk!.addAuth("digest", `${user}:secret`);
  expect(await told("getAcl /a")).toEqual([`'world,'anyone\n: cdrwa\n'digest,'${shown}:x=\n: r`]);
  expect((await told("whoami"))[0]!.split("\n")).toContain(`digest: ${shown}`);
  await shell.close();
  shell = newShell(true);
  await shell.connect().connected();
  const [json = ""] = await told("getAcl /a");
  expect([/^[ -~]+$/.test(json), JSON.parse(json).acl[1].id]).toEqual([true, `${user}:x=`]);
});

test("the shell prints a watch event once, however many commands set the watch, unless printing is off", async () => {
  await told("create /w", "get -w /w", "stat -w /w", "ls -w /w", "set /w 1", "create /w/c", "addWatch /p", "create /p");
  await told("removewatches /p", "printwatches off", "get -w /w", "set /w 2");
  expect(events).toEqual([
    "state:SyncConnected type:NodeDataChanged path:/w",
    "state:SyncConnected type:NodeChildrenChanged path:/w",
    "state:SyncConnected type:NodeCreated path:/p",
    "state:SyncConnected type:PersistentWatchRemoved path:/p",
  ]);
  expect(await told("printwatches", "removewatches /nowhere")).toEqual([
    "printwatches is off",
    "! KeeperErrorCode = No such watcher for /nowhere",
    "exit 1",
  ]);
});

test("the shell accepts zkCli's legacy watch syntax, and lower-case watch modes", async () => {
  expect(await told("create /w x", "get /w true", "ls /w watch", "stat /w 1", "addWatch -m persistent /p")).toEqual([
    "! Created /w",
    "x",
    '! "true" is taken for -w, a watch on /w; write -w instead',
    "[]",
    '! "watch" is taken for -w, a watch on /w; write -w instead',
    expect.stringMatching(/^cZxid/),
    '! "1" is taken for -w, a watch on /w; write -w instead',
  ]);
  await told("create /w/c", "set /w y", "create /p");
  expect(events.map((event) => event.replace(/.* type:/, ""))).toEqual([
    "NodeChildrenChanged path:/w",
    "NodeDataChanged path:/w",
    "NodeCreated path:/p",
  ]);
});

test("the shell sets, lists and deletes quotas, and allows at most one per branch of the tree", async () => {
  await told("create /q", "create /q/a abc");
  expect(
    await told(
      "listquota /q",
      "setquota -n 5 /q",
      "setquota -B 100 /q",
      "listquota /q",
      "setquota -n 1 /q/a",
      "setquota -n 1 /zookeeper/quota/q",
      "setquota -n 1 /none",
      "setquota -n x /q",
      "setquota -N 0 /q",
      "setquota -b -1 /q",
      "delquota -n /q",
      "delquota /q",
      "delquota /q",
      "ls /zookeeper/quota",
    ),
  ).toEqual([
    "! absolute path is /zookeeper/quota/q/zookeeper_limits\nquota for /q does not exist.",
    "exit 1",
    "Output quota for /q count=5,bytes=-1=;byteHardLimit=100;countHardLimit=-1\nOutput stat for /q count=2,bytes=3",
    "! absolute path is /zookeeper/quota/q/zookeeper_limits",
    "! /q/a has a parent /q which has a quota",
    "exit 1",
    "! cannot set a quota under the path: /zookeeper/quota",
    "exit 1",
    "! /none does not exist.",
    "exit 1",
    "! NumberFormatException happens when parsing the option value",
    "exit 1",
    "! the quota must be at least 1; use delquota to remove it",
    "exit 1",
    "! the quota must be at least 0; use delquota to remove it",
    "exit 1",
    "! quota for /q does not exist.",
    "exit 1",
    "[]",
  ]);
});

test("an invalid shell command prints the error and the usage; an unknown one exits with 127", async () => {
  expect(
    await told("get", "get -z /", "get / / /", "create -c -e /x", "delete -v x /a", "addWatch -m SOME /a"),
  ).toEqual([
    "! too few arguments\nget [-s] [-w] [-b] [-x] path",
    "exit 1",
    "! Unrecognized option: -z\nget [-s] [-w] [-b] [-x] path",
    "exit 1",
    "! too many arguments\nget [-s] [-w] [-b] [-x] path",
    "exit 1",
    "! -c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.\n" +
      "create [-s] [-e] [-c] [-t ttl] path [data] [acl]",
    "exit 1",
    "! version is not a number: x\ndelete [-v version] path",
    "exit 1",
    expect.stringMatching(/^! no such mode: SOME\naddWatch /),
    "exit 1",
  ]);
  const [unknown, code] = await told("frobnicate");
  expect(unknown).toMatch(/Command not found: Command not found frobnicate$/);
  expect(code).toBe("exit 127");
  expect(await told("get nowhere")).toEqual(["! a path begins with /: nowhere", "exit 1"]);
});

test("the shell's history is numbered, and its commands can be repeated", async () => {
  expect(await told("create /h", "ls /", "", "# a comment", "history", "redo 1", "redo 99", "redo 4")).toEqual([
    "! Created /h",
    "[h, zookeeper]",
    "0 - create /h\n1 - ls /\n2 - history",
    "[h, zookeeper]",
    "! Command index out of range",
    "exit 1",
    "! Command index out of range",
    "exit 1",
  ]);
});

test("after close the shell reports that it is not connected, can reconnect, and its prompt says which", async () => {
  expect(shell.prompt).toBe(`[zk: ${server.hosts}(CONNECTED) 0] `);
  expect(await told("close", "ls /")).toEqual(["! Not connected", "exit 1"]);
  expect(shell.prompt).toMatch(/\(CLOSED\) 2\] $/);
  expect(await told(`connect ${server.hosts}`, "ls /", "quit")).toEqual(["[zookeeper]"]);
  expect(shell.finished).toBe(true);
  expect(events).toEqual([
    "state:Closed type:None path:null",
    "state:SyncConnected type:None path:null",
    "state:Closed type:None path:null",
  ]);
});

test("the shell's whoami, config and version commands print their information", async () => {
  expect(await told("whoami", "addauth digest bob:pw", "whoami", "config", "config -c", "sync /", "version")).toEqual([
    "Auth scheme: User\nip: 127.0.0.1",
    expect.stringContaining("digest: bob"),
    "",
    " ",
    "Sync is OK",
    "ZooKeeper CLI version: test",
  ]);
  expect(await told("reconfig -remove 2", "reconfig")).toEqual([
    "! KeeperErrorCode = Reconfig is disabled",
    "exit 1",
    expect.stringMatching(/^! either new members/),
    "exit 1",
  ]);
});

test("shell --json prints one JSON value per result or error, with exact 64-bit ids and binary data", async () => {
  await shell.close();
  shell = newShell(true);
  await shell.connect().connected();
  const lines = await told(
    "create /j é",
    "get -s /j",
    "set -b /j /w==",
    "get /j",
    "ls /",
    "get /none",
    "nonsense",
    "get",
  );
  const values = lines
    .filter((line) => !line.startsWith("exit"))
    .map((line): unknown => JSON.parse(line.replace(/^! /, "")));
  expect(values).toEqual([
    { path: "/j" },
    { data: "é", stat: expect.objectContaining({ ephemeralOwner: "0x0", czxid: expect.stringMatching(/^0x/) }) },
    { stat: expect.objectContaining({ version: 1 }) },
    { data: "/w==", encoding: "base64" },
    { children: ["j", "zookeeper"] },
    expect.objectContaining({ error: "NONODE", errno: -101, path: "/none", outcomeUnknown: false }),
    { error: "COMMANDNOTFOUND", command: "nonsense" },
    { error: "USAGE", message: "too few arguments", usage: "get [-s] [-w] [-b] [-x] path" },
  ]);
});

test("Tab in the shell completes commands, options and paths", async () => {
  await told("create /tab", "create /tab/one", "create /tab/other", "create /tab/two");
  const { zk } = shell;
  expect(await complete(zk, "getA")).toEqual([["getAcl ", "getAllChildrenNumber "], "getA"]);
  expect(await complete(zk, "ls -")).toEqual([["-s ", "-w ", "-R "], "-"]);
  expect(await complete(zk, "ls /ta")).toEqual([["/tab"], "/ta"]);
  expect(await complete(zk, "ls -s /tab/o")).toEqual([["/tab/one", "/tab/other"], "/tab/o"]);
  expect(await complete(zk, "ls /none/x")).toEqual([[], "/none/x"]);
  expect(await complete(undefined, "ls /")).toEqual([[], "/"]);
});

test("a shell command without a server fails with the reason", async () => {
  await shell.close();
  shell = newShell(false, "127.0.0.1:1");
  shell.connect();
  expect(await told("ls /")).toEqual([
    "! KeeperErrorCode = ConnectionLoss for / (the server refused the connection: connect ECONNREFUSED 127.0.0.1:1)",
    "exit 1",
  ]);
});

test("Tab in the shell quotes a path with blanks, goes on below it, and offers no control characters", async () => {
  await told("create '/a b'", "create '/a b/c'", "create '/a b/d e'", `create '/q "x"'`, "create /z\u202e");
  const { zk } = shell;
  expect(await complete(zk, "get /a")).toEqual([['"/a b"'], "/a"]);
  expect(await complete(zk, "get '/a ")).toEqual([["'/a b'"], "'/a "]);
  expect(await complete(zk, 'get "/a b"/')).toEqual([['"/a b/c"', '"/a b/d e"'], '"/a b"/']);
  expect(await complete(zk, "get /q")).toEqual([[`'/q "x"'`], "/q"]);
  expect(await complete(zk, "get /")).toEqual([["/a b", '/q "x"', "/zookeeper"], "/"]);
});

test.each([
  [`set /a '{`, "the quote ' is never closed"],
  [`set /a "x\nset /b "-s`, "closed on a later line"],
  ["set /a [1,", "the data ends after [1,"],
  ["set /a [[1.5],true", "the data ends after"],
  ["set /a {a: -s", "the data ends after {a:"],
  [`create /b {"a":"\\"}"`, "the data ends after"],
  [`create /b ["a b"]`, "the data ends after"],
  ["set /a {", "the data ends after {"],
  [`set /a [{"a":1,`, "put single quotes around"],
  ["set /a \\", "does not continue a line"],
  ["create /b\\ c", "does not escape a blank"],
  [`create "/b c"/d`, "/d follows a closing quote"],
  ["create /b --json", "--json is an option of the shell"],
  ["set /a --server=h:1", "comes before the command"],
  ["set /a Z\udc80rich", "not UTF-8"],
  ["set -b /a QUJDR", "not base64"],
  ["setAcl /a world:anyone:CDRWA", "perms from cdrwa"],
  ["setAcl -R /a world:anyone:r,digest:bob", "perms from cdrwa"],
  ["create /b x world:anyone:cdrwq", "perms from cdrwa"],
])("the shell refuses %j, also in a redo, and writes nothing", async (line, reason) => {
  await told("create /a old");
  const before = [await shell.zk!.exists("/"), await shell.zk!.exists("/a")];
  for (const each of [line, "redo 1"])
    expect((await told(each)).slice(-2)).toEqual([expect.stringContaining(reason), "exit 1"]);
  expect([await shell.zk!.exists("/"), await shell.zk!.exists("/a")]).toEqual(before);
});

test.each([
  ["C:\\dir\\", "C:\\dir\\"],
  ["'\\'", "\\"],
  ["'{'", "{"],
  ["[1,5)", "[1,5)"],
  ["[draft", "[draft"],
  [`["[",1]`, `["[",1]`],
  ["{}", "{}"],
  [`{"a":[1,2]}`, `{"a":[1,2]}`],
  ["[::1]:", "[::1]:"],
  ["--verbose", "--verbose"],
  ["'--json'", "--json"],
  ["-- --json", "--json"],
  ["#fff", "#fff"],
  ["5'11\"", "5'11\""],
  ["'a\n\n# b'", "a\n\n# b"],
  ["\ufffd", "\ufffd"],
  [`"x"world:anyone:cdrwa`, "x"],
  ["x world:anyone:rwx", "x"],
])("the shell takes %j, which only resembles a mistake, as the data %j", async (written, data) => {
  await told(`create /a ${written}`);
  expect(await told("get /a")).toEqual([data]);
});

test.each([
  "create /b",
  "set /a x",
  "delete /a/c",
  "deleteall /a",
  "setAcl /a world:anyone:r",
  "setAcl -R /a world:anyone:r",
  "setquota -n 1 /a",
  "delquota /a",
  "listquota /a",
  "ls /a",
  "ls -R /a",
  "get /a",
  "getAcl /a",
  "stat /a",
  "sync /a",
  "getEphemerals",
  "getAllChildrenNumber /a",
  "addWatch /a",
  "addauth digest a:b",
  "config",
  "reconfig -remove 2",
  "whoami",
  "redo 1",
])("an interrupt ends %s while the shell connects, and nothing is written later", async (line) => {
  await told("create /a", "create /a/c");
  const state = () => Promise.all(["/", "/a", "/zookeeper/quota"].map((path) => shell.zk!.exists(path)));
  const before = await state();
  await told("connect");
  const interrupt = new AbortController();
  const running = shell.runLine(line, { signal: interrupt.signal });
  interrupt.abort();
  await running;
  expect([shell.exitCode, ...err]).toEqual([130, expect.stringMatching(/^Interrupted/)]);
  await shell.zk!.sync("/");
  expect(await state()).toEqual(before);
});

test("an interrupt during deleteall lets only the requests in flight take effect", async () => {
  const zk = shell.zk!;
  await zk.create("/a");
  await zk.multi(Array.from({ length: 2500 }, (_, i) => ({ type: "create", path: `/a/${i}`, data: null })));
  const interrupt = new AbortController();
  await zk.getChildren("/a", { watch: () => interrupt.abort() });
  await shell.runLine("deleteall /a", { signal: interrupt.signal });
  expect(shell.exitCode).toBe(130);
  expect(await zk.getAllChildrenNumber("/a")).toBe(1500);
});
