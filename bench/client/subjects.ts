/**
 * The clients that are compared, each through its cheapest API: Vivarium's with promises, the others with callbacks.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { connect } from "../../net/client/client.ts";
import { zookeeper } from "../../test/support/node-zookeeper-client.ts";

/** `failed` when there was no answer, whatever the reason. */
export type Answered = (failed: boolean) => void;
export interface Subject {
  readonly read: (path: string, answered: Answered) => void;
  readonly write: (path: string, data: Buffer, answered: Answered) => void;
}

const SESSION_TIMEOUT = 20_000;

async function ours(open: typeof connect, hosts: string): Promise<Subject> {
  const zk = await open(hosts, { sessionTimeout: SESSION_TIMEOUT });
  return {
    read: (path, answered) =>
      void zk.getData(path).then(
        () => answered(false),
        () => answered(true),
      ),
    write: (path, data, answered) =>
      void zk.setData(path, data).then(
        () => answered(false),
        () => answered(true),
      ),
  };
}

/** `directory` has the client, if this project does not. */
export const SUBJECTS: Readonly<Record<string, (hosts: string, directory: string) => Promise<Subject>>> = {
  vivarium: (hosts) => ours(connect, hosts),

  beside: async (hosts, checkout) => {
    const other = (await import(pathToFileURL(join(checkout, "net/connect.ts")).href)) as { connect: typeof connect };
    return ours(other.connect, hosts);
  },

  "node-zookeeper-client": async (hosts) => {
    const client = zookeeper.createClient(hosts, { sessionTimeout: SESSION_TIMEOUT });
    await new Promise<void>((resolve) => {
      client.once("connected", resolve);
      client.connect();
    });
    return {
      read: (path, answered) => client.getData(path, null, (error) => answered(Boolean(error))),
      write: (path, data, answered) => client.setData(path, data, -1, (error) => answered(Boolean(error))),
    };
  },

  zookeeper: async (hosts, directory) => {
    const Native = createRequire(join(directory, "package.json"))("zookeeper") as new (options: object) => NativeClient;
    const client = new Native({ connect: hosts, timeout: SESSION_TIMEOUT, debug_level: 1 });
    await new Promise<void>((resolve) => {
      client.once("connect", resolve);
      client.init({});
    });
    return {
      read: (path, answered) => client.a_get(path, false, (code) => answered(code !== 0)),
      write: (path, data, answered) => client.a_set(path, data, -1, (code) => answered(code !== 0)),
    };
  },
};

/** The part of the C client's binding that is used. */
interface NativeClient {
  once(event: "connect", listener: () => void): void;
  init(options: object): void;
  a_get(path: string, watch: boolean, done: (code: number) => void): void;
  a_set(path: string, data: Buffer, version: number, done: (code: number) => void): void;
}
