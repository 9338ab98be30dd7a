/** Explains a hang: the watches that each hanging client waits on, and who owns those nodes. */
import { formatSession } from "../../core/base/ids.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { printable } from "../../core/base/printable.ts";
import type { Session } from "../control/sessions.ts";
import type { Watch } from "./watches.ts";
import { fourLetterWord } from "../servers/four-letter-word.ts";

/** The session of each ephemeral node, as `0x…`. */
export type Owners = ReadonlyMap<string, string>;

const SHOWN_MAX = 10;
const DUMP_MS = 5000;

/** Asks a server with `dump`, which needs no session and no permission. Undefined if it does not serve. */
export async function readOwners(port: number): Promise<Owners | undefined> {
  const dump = (await fourLetterWord(port, "dump", DUMP_MS)) ?? "";
  const listed = /^Sessions with Ephemerals.*\n([^]*?)^Connections dump:/m.exec(dump)?.[1];
  if (listed === undefined) return undefined;
  const owners = new Map<string, string>();
  let session = "";
  for (const line of listed.split("\n")) {
    if (line.startsWith("\t")) owners.set(line.slice(1), session);
    else session = line.slice(0, -1);
  }
  return owners;
}

/** One line for each watch of the client, with the owner of the node. */
export function describeWaiting(
  client: string,
  watches: readonly Watch[],
  owners: Owners | undefined,
  sessions: readonly Session[],
): string[] {
  const ownerOf = (path: string): string => {
    const id = owners!.get(path)!;
    const owner = sessions.find((one) => formatSession(one.id as SessionId) === id)?.client;
    return `${owner === undefined ? "no connected client" : owner === client ? `${owner} itself` : owner} (session ${id})`;
  };
  const lines = watches.slice(0, SHOWN_MAX).flatMap(({ kind, path }) => {
    const what = `${client} ${{ data: "watches", children: "watches the children of", persistent: "has a persistent watch on" }[kind]} ${path}`;
    if (owners === undefined) return [`${what}; no server could say who owns it`];
    if (owners.has(path)) return [`${what}, which is owned by ${ownerOf(path)}`];
    if (kind === "data") return [`${what}, which no session owns`];
    const below = [...owners.keys()].filter((node) => node.startsWith(path === "/" ? path : `${path}/`)).sort();
    return [
      what,
      ...andMore(
        below.slice(0, SHOWN_MAX).map((node) => `  ${node} is owned by ${ownerOf(node)}`),
        below.length,
      ),
    ];
  });
  if (watches.length > SHOWN_MAX) lines.push(`${client} has ${watches.length - SHOWN_MAX} more watches`);
  return lines.length === 0 ? [`${client} has no watch`] : lines.map(printable);
}

function andMore(shown: readonly string[], all: number): readonly string[] {
  return all > shown.length ? [...shown, `  and ${all - shown.length} more`] : shown;
}
