/** A server, a client and a shell in this process, for the tests of imports. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { onTestFinished, vi } from "vitest";
import { Shell } from "../../../cli/shell/session.ts";
import { connect, open, startServer } from "../../../net/index.ts";

const OPEN = [{ scheme: "world", id: "anyone", perms: "cdrwa" }];
export const node = (path, fields = {}) => ({ type: "node", path, data: "old", acl: OPEN, ...fields });
export const linesOf = (...nodes) =>
  [{ type: "export", version: 1, path: nodes[0].path }, ...nodes, { type: "end", nodes: nodes.length }].map((one) =>
    JSON.stringify(one),
  );

export async function setUp({ json = false, ...more } = {}) {
  const directory = fs.mkdtempSync(path.join(tmpdir(), "vivarium-import-"));
  const settings = {
    clientPort: 0,
    clientPortAddress: "127.0.0.1",
    dataDir: directory,
    preAllocSize: 4,
    forceSync: "no",
    ...more,
  };
  const server = await startServer(settings);
  const hosts = `127.0.0.1:${server.clientPort}`;
  const zk = await connect(hosts);
  let output: string[] = [];
  const print = (text) => void output.push(text);
  const shell = new Shell({
    server: hosts,
    client: {},
    json,
    version: "",
    open,
    print,
    printError: print,
    printEvent() {},
  });
  await shell.connect().connected();
  onTestFinished(async () => {
    await Promise.all([zk.close(), shell.close()]);
    await server.stop();
    fs.rmSync(directory, { recursive: true });
  });
  const file = path.join(directory, "export.jsonl");
  const run = async (...words: string[]) => {
    output = [];
    await shell.run(words);
    return { code: shell.exitCode, text: output.join("\n") };
  };
  const text = async (path) => (await zk.getData(path, { encoding: "utf8" })).data;
  return {
    directory,
    port: server.clientPort,
    hosts,
    zk,
    shell,
    run,
    file,
    text,
    write: (...nodes) => fs.writeFileSync(file, linesOf(...nodes).join("\n")),
  };
}

/**
 * Runs `act`, in which only the shell's first `writes` writes succeed. The next `unanswered` ones take effect without a
 * reply. Returns whether it tried to send more than `writes`.
 */
export async function interrupted(
  shell: Shell,
  writes: number,
  act: () => Promise<unknown>,
  unanswered = 0,
): Promise<boolean> {
  const zk = shell.zk!;
  let left = writes;
  const spies = (["create", "multi", "setData", "setACL"] as const).map((name) => {
    const send = zk[name].bind(zk);
    return vi.spyOn(zk, name).mockImplementation(async (...args) => {
      if (left-- > 0) return send(...args);
      if (left >= -unanswered) await send(...args);
      throw new Error("killed");
    });
  });
  await act();
  for (const spy of spies) spy.mockRestore();
  return left < 0;
}
