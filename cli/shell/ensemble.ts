/** The shell's commands about credentials, the ensemble's configuration, and versions (Java: org.apache.zookeeper.cli). */
import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import { escapeLine } from "../../core/base/printable.ts";
import { parseZxidHex } from "../../core/base/zxid.ts";
import { decodeText } from "../../net/system/decode.ts";
import { CommandError, DONE, withStat } from "./types.ts";
import type { Command, CommandContext, Result } from "./types.ts";
import { dataJson, formatStat, statJson } from "./format.ts";
import { UsageError } from "./parse.ts";
import type { Arguments } from "./parse.ts";
import { SMALL_BYTES_MAX } from "../../net/system/read-file.ts";

export const ENSEMBLE_COMMANDS: readonly Command[] = [
  { name: "addauth", usage: "scheme auth", options: {}, words: [1, 2], run: addAuth },
  {
    name: "config",
    usage: "[-c] [-w] [-s]",
    options: { c: "flag", w: "flag", s: "flag" },
    words: [0, 0],
    run: config,
  },
  {
    name: "reconfig",
    usage:
      "[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | " +
      "[-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
    options: { s: "flag", v: "value", file: "value", members: "value", add: "value", remove: "value" },
    words: [0, 0],
    run: reconfig,
  },
  { name: "whoami", usage: "", options: {}, words: [0, 0], run: whoAmI },
];

async function addAuth({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  await zk.addAuth(call.words[0]!, call.words[1] ?? null, { signal });
  return DONE;
}

async function config({ zk, watch, signal }: CommandContext, call: Arguments): Promise<Result> {
  const { data, stat } = await zk.getConfig({ watch: call.flags.has("w") ? watch : undefined, signal });
  const text = Buffer.from(data ?? "").toString();
  const shown = call.flags.has("c") ? clientConfig(text) : text;
  const wantsStat = call.flags.has("s");
  return {
    text: withStat(shown, wantsStat ? formatStat(stat) : undefined),
    json: { config: shown, ...(wantsStat ? { stat: statJson(stat) } : {}) },
  };
}

/** The version and where clients connect (Java: ConfigUtils.getClientConfigStr). */
export function clientConfig(text: string): string {
  let version = "";
  const servers: string[] = [];
  for (const line of text.split("\n")) {
    const equals = line.indexOf("=");
    const key = line.slice(0, equals).trim();
    const value = line.slice(equals + 1).trim();
    if (key === "version") version = value;
    if (!key.startsWith("server.")) continue;
    const client = value.split(";")[1]?.trim();
    // A client port without a host listens on every address.
    if (client !== undefined && client !== "") servers.push(client.includes(":") ? client : `0.0.0.0:${client}`);
  }
  return `${version} ${servers.join(",")}`;
}

async function reconfig({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const { values } = call;
  const incremental = values.has("add") || values.has("remove");
  const whole = values.has("file") || values.has("members");
  if (incremental === whole || (values.has("file") && values.has("members"))) {
    throw new UsageError("either new members, or servers to add and to remove");
  }
  const version = values.get("v");
  if (version !== undefined && parseZxidHex(version) === undefined) {
    throw new UsageError("a configuration's version is a hexadecimal number");
  }
  const list = (name: string): string[] | undefined => values.get(name)?.split(",");
  const file = values.get("file");
  const { data, stat } = await zk.reconfig({
    joining: list("add"),
    leaving: list("remove"),
    members: file === undefined ? list("members") : membersOf(await readMembers(file, signal)),
    version: version === undefined ? undefined : Number.parseInt(version, 16),
    signal,
  });
  const text = Buffer.from(data ?? "").toString();
  const wantsStat = call.flags.has("s");
  return {
    text: withStat(`Committed new configuration:\n${text}`, wantsStat ? formatStat(stat) : undefined),
    json: { ...dataJson(data), ...(wantsStat ? { stat: statJson(stat) } : {}) },
  };
}

/** The lines of a dynamic configuration file that make up a membership. */
export function membersOf(text: string): string[] {
  return text
    .split(/\r?\n/)
    .map((line) => line.trim())
    .filter((line) => /^(server\.|group\.|weight\.)/.test(line));
}

async function whoAmI({ zk, signal }: CommandContext): Promise<Result> {
  const identities = await zk.whoAmI({ signal });
  const lines = identities.map(({ scheme, user }) => escapeLine(`${scheme}: ${user}`));
  return { text: ["Auth scheme: User", ...lines].join("\n"), json: { identities } };
}

/** Does not block, because the file may be a pipe, and the session must stay alive meanwhile. */
async function readMembers(file: string, signal: AbortSignal | undefined): Promise<string> {
  const bytes = await buffer(createReadStream(file, { end: SMALL_BYTES_MAX, signal }));
  if (bytes.length > SMALL_BYTES_MAX) throw new CommandError(`${file}: cannot be read: it is larger than 4 MiB`);
  return decodeText(bytes);
}
