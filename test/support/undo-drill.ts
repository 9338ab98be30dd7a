/** The three commands of docs/runbooks/undo.md, after a `deleteall` under load. */
import path from "node:path";
import { expect } from "vitest";
import { formatSession } from "../../core/base/ids.ts";
import { connect } from "../../net/client/client.ts";
import { runVivarium } from "./launch.ts";

const NODES = 3000;

/** Runs the history, and the export that it prints for `session`. Returns the words of the import which that prints. */
export function printedImport(source: string, root: string, session: bigint, cwd: string): string[] {
  const history = runVivarium(["data", "history", source, root], { cwd }).stderr;
  const flags = new RegExp(`--\\S+ ${formatSession(session)} .*`).exec(history)![0].split(" ");
  const advice = runVivarium(["data", "export", source, root, ...flags], { cwd }).stderr;
  const words = /vivarium shell (import .*)/.exec(advice)![1]!.split(" ");
  return words.with(-1, path.join(cwd, words.at(-1)!));
}

/** `source` is the zoo.cfg of a running server at `hosts`, and `directory` takes the export. */
export async function undoDrill(hosts: string, source: string, directory: string): Promise<void> {
  const [app, operator] = [await connect(hosts), await connect(hosts)];
  const values = new Map<string, string>();
  await app.create("/app");
  await app.create("/other");
  const paths = Array.from({ length: NODES }, (_, i) => `/app/n${i}`);
  await Promise.all(paths.map((node) => app.create(node, "0").then(() => values.set(node, "0"))));
  await app.create("/app/n0/binary", Uint8Array.of(0xff, 0), { acl: [{ scheme: "world", id: "anyone", perms: 9 }] });

  const load = { goesOn: true, writes: 0 };
  const write = async (): Promise<void> => {
    while (load.goesOn) {
      const value = String(++load.writes);
      const node = paths[(load.writes * 7919) % NODES]!;
      await app.setData(node, value).then(
        () => values.set(node, value),
        (error) => expect(error.code).toBe("NONODE"),
      );
    }
  };
  const writers = Promise.all([write(), write(), write()]);
  await operator.exists("/");
  const before = new Map(values);
  await operator.delete("/app", { recursive: true });
  expect(values, "writes during the deletion").not.toEqual(before);
  load.goesOn = false;
  await writers;
  await app.create("/app");
  await app.create("/app/n1", "written after");
  values.set("/app/n1", "written after");
  const session = `0x${BigInt.asUintN(64, operator.session.id).toString(16)}`;
  // The commands block this thread, so no session may depend on it.
  await Promise.all([app.close(), operator.close()]);

  const history = runVivarium(["data", "history", source, "/app", "--since", "10 minutes ago"], { maxBuffer: 1e8 });
  expect(history.stderr).toContain(`The session ${session} deleted 3,002 nodes, among them /app, from 0x`);
  const [, ...flags] = /(--deleted-by) (\S+) (--since) (\S+) (--until) (\S+)/.exec(history.stderr)!;
  const file = path.join(directory, "deleted.jsonl");
  expect(runVivarium(["data", "export", source, "/app", ...flags, "--out", file])).toMatchObject({ status: 0 });
  expect(runVivarium(["shell", "-server", hosts, "import", "-y", file])).toMatchObject({ status: 0 });

  const zk = await connect(hosts);
  await zk.sync("/");
  const read = async (node: string) => [node, (await zk.getData(node, { encoding: "utf8" })).data] as const;
  expect(new Map(await Promise.all(paths.map(read)))).toEqual(values);
  expect([...(await zk.getData("/app/n0/binary")).data!]).toEqual([0xff, 0]);
  expect((await zk.getACL("/app/n0/binary")).acl).toEqual([{ scheme: "world", id: "anyone", perms: 9 }]);
  await zk.close();
}
