/**
 * Collects the JSON of a built package: the AdminServer's replies, and what commands print with `--json`. The servers
 * get sessions, watches and an observer, so that no list is empty. A release's json-fields.json has the result of
 * {@link jsonFieldsOf}, so a change here may add places and fields, but must keep those.
 */
import { execFile, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import { onTestFinished } from "vitest";
import { connect } from "../../net/client/client.ts";
import type { ConnectOptions } from "../../net/client/client.ts";
import { COMMANDS } from "../../net/http/commands.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { certificate, eventually, Site } from "../net/site.ts";
import type { FieldsByPlace } from "./fields.ts";
import { fieldsOf } from "./fields.ts";
import { Release, SETTINGS } from "./release.ts";

type Json = Record<string, unknown>;
type Add = (place: string, ...values: unknown[]) => void;

const SUPER = "super:secret";
const SUPER_DIGEST = `super:${createHash("sha1").update(SUPER).digest("base64")}`;
const QUERIES: Readonly<Record<string, string>> = {
  set_trace_mask: "?traceMask=306",
  snapshot: "?streaming=false",
  top: "?seconds=0",
};
const release = new Release("0.3.0");

/** `program` is the path of the package's command. */
export async function jsonFieldsOf(program: string): Promise<FieldsByPlace> {
  const found = new Map<string, unknown[]>();
  const add: Add = (place, ...values) => void found.set(place, [...(found.get(place) ?? []), ...values]);
  await fromStandalone(program, add);
  await fromEnsemble(program, add);
  await fromFiles(program, add);
  await fromBackupsAndHistory(program, add);
  await fromReplays(program, add);
  await fromRepeatedImport(program, add);
  return Object.fromEntries(Array.from(found, ([place, values]) => [place, fieldsOf(values)]));
}

async function fromStandalone(program: string, add: Add) {
  const securePort = await freePort();
  const server = await serve(program, await freePort(), undefined, [
    `secureClientPort=${securePort}`,
    "secureClientPortAddress=127.0.0.1",
    `ssl.keyStore.location=${certificate("server.pem")}`,
    "ssl.clientAuth=none",
  ]);
  await server.awaitMode();
  await openSession(securePort, { tls: { ca: fs.readFileSync(certificate("ca.pem")) } });
  await openSession(server.port);
  await addReplies(server, "standalone", add);
  add("admin, unknown command", await server.json("unknown"));
  add("admin, refused command", await server.json("top?limit=0"));
  await addShell(program, server.port, SHELL_LINES, add);
  const exported = new Site().path("export.jsonl");
  for (const words of [
    ["export", "/app", exported],
    ["import", "-y", exported, "/copy"],
  ]) {
    const { out } = await run(program, ["shell", "-server", `127.0.0.1:${server.port}`, "--json", ...words]);
    add(`$ vivarium shell, ${words[0]}`, ...parseLines(out));
  }
  const save = ["backup", "save", server.url, new Site().path("backup"), "--json"];
  add("$ vivarium backup save", JSON.parse((await run(program, save)).out));
  const body = await (await server.http("snapshot")).arrayBuffer();
  add("admin restore, standalone", await server.json("restore", { method: "POST", body }));
}

async function fromEnsemble(program: string, add: Add) {
  const [ports, members] = [[await freePort(), await freePort(), await freePort()], ["reconfigEnabled=true"]];
  for (const [i, role] of ["participant", "participant", "observer"].entries())
    members.push(`server.${i + 1}=127.0.0.1:${await freePort()}:${await freePort()}:${role};127.0.0.1:${ports[i]}`);
  const pages = `admin.memberPages=${ports.map((_, i) => `${i + 1}=http://127.0.0.1:${8081 + i}/`).join(",")}`;
  const servers = await Promise.all(ports.map((port, i) => serve(program, port, i + 1, [...members, pages])));
  const modes = await Promise.all(servers.map((server) => server.awaitMode()));
  const [leader, follower] = ["leader", "follower"].map((mode) => servers[modes.indexOf(mode)]!);
  await leader!.awaitReply("observers", (reply) => reply["synced_observers"] === 1);
  const sessions = await Promise.all(ports.map((port) => openSession(port)));
  for (const [i, server] of servers.entries()) await addReplies(server, modes[i]!, add);
  await Promise.all(sessions.map((zk) => zk.close()));
  await addShell(program, leader!.port, [`addauth digest ${SUPER}`, "reconfig -s -remove 3"], add);

  leader!.child.kill("SIGKILL");
  add("admin status, waiting", await follower!.awaitReply("status", (reply) => Boolean(reply["waiting"])));
  for (const name of ["monitor", "zabstate"]) add(`admin ${name}, waiting`, await follower!.json(name));
}

async function addReplies(server: Awaited<ReturnType<typeof serve>>, mode: string, add: Add) {
  // This gauge appears after its first measurement.
  await server.awaitReply("monitor", (reply) => "kept_files_bytes" in reply);
  const names = ["status", "top", "snapshot", ...COMMANDS.map((command) => command.names[0]!)];
  // A reset would empty the replies after it.
  const [resets, others] = [true, false].map((is) => names.filter((name) => name.endsWith("_reset") === is));
  for (const name of [...others!, ...resets!])
    add(`admin ${name}, ${mode}`, await server.json(`${name}${QUERIES[name] ?? ""}`));
}

const SHELL_LINES = [
  "addauth digest ann:secret",
  "whoami",
  "create /shell one",
  "create -e /shell/mine",
  "addWatch /shell",
  "set /shell two",
  "removewatches /shell -a",
  "get -s /shell",
  "get -b /shell",
  "get /shell/mine",
  "stat /shell",
  "ls -s /shell",
  "ls -R /shell",
  "getAcl -s /shell",
  "setAcl /shell world:anyone:cdrwa",
  "setAcl -R /shell world:anyone:cdrwa",
  "getAllChildrenNumber /shell",
  "getEphemerals",
  "listquota /shell",
  "setquota -n 10 /shell",
  "listquota /shell",
  "delquota /shell",
  "sync /shell",
  "config -s",
  "delete /shell/mine",
  "deleteall /shell",
  "history",
  "printwatches",
  "version",
  "help",
  // Errors: of the server, of the arguments, of the shell, and an unknown command.
  "get /missing",
  "get",
  "redo 999",
  "unknown",
];

/** Runs the lines in one shell. The result of `printwatches` separates their results. */
async function addShell(program: string, port: number, lines: readonly string[], add: Add) {
  const script = lines.map((line) => `${line}\n${line === "printwatches" ? "" : "printwatches\n"}`).join("");
  const { out, err } = await run(program, ["shell", "-server", `127.0.0.1:${port}`, "--json"], script);
  let at = 0;
  for (const value of parseLines(out + err)) {
    if ("event" in value) add(`$ vivarium shell, event ${String(value["event"])}`, value);
    else if (at >= lines.length) add(`$ vivarium shell, error ${String(value["error"])}`, value);
    else if (!("printwatches" in value) || lines[at] === "printwatches") add(`$ vivarium shell, ${lines[at]}`, value);
    if ("printwatches" in value) at++;
  }
}

async function fromFiles(program: string, add: Add) {
  const json = async (...args: string[]) => JSON.parse((await run(program, [...args, "--json"])).out);
  add("$ vivarium scenarios", await json("scenarios"));
  add("$ vivarium doctor", await json("doctor", new Site("unknownKey=1").file));

  for (const name of ["member-with-kept", "member-repaired", "standalone-with-kept"])
    for (const kept of (await json("data", "kept", release.fill(name).file)).kept)
      add(`$ vivarium data kept, ${kept.type}`, { kept: [kept] });
  add("$ vivarium data verify, intact", await json("data", "verify", release.fill("standalone").file));
  add("$ vivarium data verify, interrupted", await json("data", "verify", release.fill("member-in-trunc").file));

  const damaged = release.fill("standalone");
  const [log, snapshot] = ["log/version-2/log.1", "data/version-2/snapshot.8"];
  const last = parseLines((await run(program, ["data", "print", "--json", damaged.path(log)])).out).at(-2)!;
  for (const [file, offset] of [
    [log, Number(last["offset"]) + 20],
    [snapshot, 100],
  ] as const) {
    const bytes = fs.readFileSync(damaged.path(file));
    damaged.write(file, bytes.fill(bytes[offset]! ^ 1, offset, offset + 1));
  }
  add("$ vivarium data verify, damaged", await json("data", "verify", damaged.file));
  for (const file of [release.path(`standalone/${log}`), release.path(`standalone/${snapshot}`), damaged.path(log)])
    for (const record of parseLines((await run(program, ["data", "print", "--json", "--data", file])).out))
      add(`$ vivarium data print, ${String(record["type"])}`, record);
}

async function fromBackupsAndHistory(program: string, add: Add) {
  const site = new Release("0.5.0").fill("standalone");
  const truncated = site.write("truncated", fs.readFileSync(release.path("backup")).subarray(0, 500));
  for (const [state, file] of Object.entries({ intact: release.path("backup"), damaged: truncated }))
    add(
      `$ vivarium backup status, ${state}`,
      JSON.parse((await run(program, ["backup", "status", file, "--json"])).out),
    );
  for (const change of parseLines((await run(program, ["data", "history", site.file, "/", "--json", "--data"])).out))
    add(`$ vivarium data history, ${String(change["type"])}`, change);
}

async function fromReplays(program: string, add: Add) {
  const stored = new Release("0.6.0");
  const files = {
    passed: stored.path("scenario.json"),
    failed: stored.path("commit-without-quorum-seed-1.shrunk.json"),
    invalid: new Site().write("invalid.json", "{"),
  };
  for (const [state, file] of Object.entries(files))
    add(`$ vivarium replay, ${state}`, JSON.parse((await run(program, ["replay", file, "--json"])).out));
}

async function fromRepeatedImport(program: string, add: Add) {
  const site = await new Release("0.6.0").fill("standalone-in-import").start();
  const shell = ["shell", "-server", `127.0.0.1:${site.server.clientPort}`, "--json"];
  const words = ["import", "-y", "-list", "-counters", "-renumber", "-append", "-doubtful", site.path("deleted.jsonl")];
  add("$ vivarium shell, import -list", ...parseLines((await run(program, [...shell, ...words])).out));
}

/** Starts a server process, which ends with the test. */
async function serve(program: string, port: number, id: number | undefined, lines: readonly string[]) {
  const adminPort = await freePort();
  const site = new Site(...SETTINGS, `clientPort=${port}`, ...lines).add(
    `admin.serverPort=${adminPort}`,
    "admin.serverAddress=127.0.0.1",
    `DigestAuthenticationProvider.superDigest=${SUPER_DIGEST}`,
  );
  if (id !== undefined) site.write("data/myid", String(id));
  const child = spawn(process.execPath, [program, "serve", site.file], { stdio: "ignore" });
  const exited = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  const url = `http://127.0.0.1:${adminPort}`;
  const http = (command: string, init?: RequestInit) =>
    fetch(`${url}/commands/${command}`, {
      ...init,
      headers: { authorization: `digest ${SUPER}` },
    });
  const json = async (command: string, init?: RequestInit) => (await (await http(command, init)).json()) as Json;
  const awaitReply = (command: string, isReady: (reply: Json) => boolean) =>
    eventually(async () => {
      const reply = await json(command);
      if (!isReady(reply)) throw new Error(`${command} still answers ${JSON.stringify(reply)}`);
      return reply;
    });
  const awaitMode = async () =>
    String((await awaitReply("status", (reply) => reply["server_state"] !== "not serving"))["server_state"]);
  return { port, url, child, http, json, awaitReply, awaitMode };
}

/** A session with an ephemeral node and a watch. It writes enough for `hash`, which has every 128th digest. */
async function openSession(port: number, options?: ConnectOptions) {
  const zk = await connect(`127.0.0.1:${port}`, options);
  onTestFinished(() => zk.close());
  await zk.create("/app/mine-", null, { mode: "ephemeral_sequential", recursive: true });
  await Promise.all(Array.from({ length: 128 }, () => zk.setData("/app", "x")));
  // A server has the metrics of a namespace only after a read or write in it.
  for (const node of ["/app", "/zookeeper"]) await zk.getData(node);
  await zk.exists("/zookeeper", { watch: () => {} });
  return zk;
}

function run(program: string, args: readonly string[], input = "") {
  return new Promise<{ out: string; err: string }>((resolve) => {
    execFile(process.execPath, [program, ...args], { timeout: 60_000 }, (_, out, err) =>
      resolve({ out, err }),
    ).stdin!.end(input);
  });
}

function parseLines(text: string): Json[] {
  return text.split("\n").flatMap((line) => (line.startsWith("{") ? [JSON.parse(line)] : []));
}
